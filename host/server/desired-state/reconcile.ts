/**
 * The reconciliation loop for a desired state. It reads the members, requests the next change, and repeats until nothing is missing. So a
 * change of leader, a lost response, or the repetition of an interrupted command does no harm.
 */

import { sleep } from "../../base/runtime.js";
import { sentence, UsageError } from "../../base/usage-error.js";
import { addressesIn } from "../../client/addresses.js";
import type { ChangedBody, MembersBody } from "../../client/admin-body.js";
import { type ClusterClient, type ClusterRequest, MIN_WRITE_MS } from "../../client/cluster-client.js";
import { failureOf, type Reply } from "../../client/replies.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";

/** The minimum and maximum pause between two checks, in ms. The pause doubles each time. */
const PAUSE_MIN_MS = 10;
const PAUSE_MAX_MS = 500;
/** The time before a progress message is repeated with only its numbers changed, in ms. */
const NEWS_MS = 10_000;
/** For this many ms after a request, the usual wait for its effect is not reported. */
const QUIET_MS = 2000;

/** The temporary errors, after which the loop checks the members and tries again. */
const PASSING = [
  ...["change pending", "not ready", "transferring", "busy", "unknown node"],
  ...["no leader", "not leader", "unreachable leader", "shutting down", "outcome unknown"],
];

export type Step =
  | { readonly kind: "done" }
  /** There is nothing to request at the moment. */
  | { readonly kind: "wait"; readonly why: string; readonly isUsualAtFirst?: boolean }
  | {
      readonly kind: "ask";
      readonly what: string;
      readonly request: ClusterRequest;
      /** The members after this last step, if the node that is asked may be unable to list them then. */
      readonly result?: MembersBody["members"] | undefined;
    };

/**
 * The next step, given the current members.
 * @throws {UsageError} if it is impossible.
 */
export type DesiredState = (members: MembersBody) => Step;

export interface Reconciled {
  readonly members: MembersBody;
  /** Changes that were requested and accepted. */
  readonly changes: number;
}

/**
 * The current members.
 * @throws {UsageError} if no leader lists them while the attempts last.
 */
export async function readMembers(client: ClusterClient, attempts: Retrier): Promise<MembersBody> {
  for (;;) {
    const found = await look(client, attempts.remaining());
    if (typeof found !== "string") return found;
    await attempts.failed(found);
  }
}

/**
 * Requests changes until the goal is reached.
 * @throws {UsageError} if it cannot be reached, or was not while the attempts lasted
 */
export async function reconcile(client: ClusterClient, desired: DesiredState, attempts: Retrier): Promise<Reconciled> {
  for (let changes = 0; ; ) {
    const found = await look(client, attempts.remaining());
    if (typeof found === "string") {
      await attempts.failed(found);
      continue;
    }
    const step = desired(found);
    if (step.kind === "wait")
      await attempts.wait(step.why, step.isUsualAtFirst === true && attempts.hasJustBegun ? "" : step.why);
    else if (step.kind === "ask") {
      const left = attempts.remaining(MIN_WRITE_MS);
      attempts.begins(step.what);
      // Without its base, a delayed request could undo a later change.
      const reply = await client.send({ ...step.request, base: found.index }, Math.max(1, left));
      if (reply.kind !== "done") await attempts.failed(obstacleOf(reply));
      else if (step.result === undefined) changes += 1;
      else return { members: after(found, step.result, reply.body), changes: changes + 1 };
    } else if (found.committed && !found.joint) return { members: found, changes };
    else await attempts.wait("waiting for a majority to accept the change");
  }
}

export interface RetrierOptions {
  /** Receives progress messages. */
  readonly report?: (what: string) => void;
  /** Ends the attempts early, with a rejection. */
  readonly signal?: AbortSignal | undefined;
  readonly runtime?: Pick<ServerRuntime, "after" | "now">;
}

/** Reports progress, waits between attempts, and ends them when their time is over. */
export class Retrier {
  readonly #runtime: Pick<ServerRuntime, "after" | "now">;
  readonly #deadline: number;
  #obstacle = "no node was asked";
  #begun = "";
  #begunAt = Number.NEGATIVE_INFINITY;
  /** The last progress message of each kind, and its time. */
  readonly #told = new Map<string, { readonly what: string; readonly at: number }>();
  #pause = PAUSE_MIN_MS;

  /** @param timeout in seconds */
  constructor(
    private readonly timeout: number,
    private readonly options: RetrierOptions = {},
  ) {
    this.#runtime = options.runtime ?? SYSTEM_RUNTIME;
    this.#deadline = this.#runtime.now() + timeout * 1000;
  }

  /**
   * The time that is left, in ms.
   * @throws {UsageError} if there are no more than `min`.
   */
  remaining(min = 0): number {
    this.options.signal?.throwIfAborted();
    const left = this.#deadline - this.#runtime.now();
    if (left > min) return left;
    const obstacle = `not done after ${this.timeout} s: ${this.#obstacle}`;
    const next = "What was started may still happen: check `metalraft members`, and repeat the command to continue";
    throw new UsageError(this.#begun === "" ? obstacle : `${sentence(obstacle)} ${next}`, "not done");
  }

  /** Reports that a change is being requested, unless it is a retry of the previous one. */
  begins(what: string): void {
    if (what === this.#begun) return;
    this.#begun = what;
    this.#begunAt = this.#runtime.now();
    this.#pause = PAUSE_MIN_MS;
    this.#tell(what);
  }

  /** Whether the last change was first requested a moment ago. */
  get hasJustBegun(): boolean {
    return this.#runtime.now() - this.#begunAt < QUIET_MS;
  }

  /** Reports a failed attempt, and resolves when it is time for another. */
  async failed(obstacle: string): Promise<void> {
    await this.wait(obstacle, `${sentence(obstacle)} Trying again for up to ${this.timeout} s`);
  }

  /** Reports a wait with the text `told`, unless that is empty, and resolves when it is time to check again. */
  async wait(obstacle: string, told = obstacle): Promise<void> {
    this.#obstacle = obstacle;
    if (told !== "") this.#tell(told, told.replace(/\d+/g, "0"));
    await sleep(this.#runtime, this.#pause, this.options.signal);
    this.#pause = Math.min(2 * this.#pause, PAUSE_MAX_MS);
  }

  /** Reports progress. A message is not repeated, and another one of its kind comes only after a while. */
  #tell(what: string, kind = what): void {
    const now = this.#runtime.now();
    const last = this.#told.get(kind);
    if (last?.what === what || (last !== undefined && now - last.at < NEWS_MS)) return;
    this.#told.set(kind, { what, at: now });
    this.options.report?.(what);
  }
}

/** The members, or why they are unknown at the moment. */
async function look(client: ClusterClient, timeoutMs: number): Promise<MembersBody | string> {
  const found = await client.members(timeoutMs);
  // A node that was removed or cut off knows no leader, but the members that it knows may.
  const known = "kind" in found && found.kind === "refused" ? await client.members(timeoutMs, "local") : found;
  if (!("kind" in known)) client.learn(addressesIn(known));
  if (!("kind" in found)) return found;
  const isNew = !("kind" in known) && known.members.length === 0;
  return isNew
    ? "the node that was asked has not been added to a cluster yet: name a member with --node"
    : obstacleOf(found);
}

function after(before: MembersBody, members: MembersBody["members"], response: unknown): MembersBody {
  const leader = members.some(({ id }) => id === before.leader) ? before.leader : 0;
  return { ...before, index: (response as ChangedBody).index, leader, members };
}

/**
 * Why a request failed for now.
 * @throws {UsageError} for a permanent error.
 */
export function obstacleOf(reply: Exclude<Reply, { kind: "done" }>): string {
  if (reply.kind === "silent") return reply.reason;
  const { error, message } = reply.body;
  // The node says what to do about it, and this command is doing that.
  if (error === "not caught up") return "the new voter has not caught up yet";
  if (PASSING.includes(error)) return message;
  throw failureOf(reply);
}
