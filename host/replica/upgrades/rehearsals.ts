/**
 * Each member tries a migration on its own state, with its own program, before the leader activates the version.
 *
 *   untried    the next request runs the migration
 *   passed     on the state as of one index. When the state changes, it is untried again
 *   failed     requests fail at once until a time, because commands may repair the data
 *   given up   the migration has passed, and then failed at its activation. This program rehearses no more
 */

import { reasonOf } from "../../base/fs-errors.js";
import { invariant } from "../../base/invariant.js";
import { sleep } from "../../base/runtime.js";
import type { Undo } from "../../machine/machine.js";
import { ask, serve } from "../../member/context.js";
import type { NodeId } from "../../traits/transport.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
import type { ProgramContext } from "../context.js";
import { MigrationError } from "../state/versions.js";
import type { SchemaGuard } from "./schema-guard.js";

/** A failed migration is tried again after this many election timeouts, or this many times its duration. */
const RETRY_TIMEOUTS = 5;
const IDLE_PER_COST = 100;
/** Election timeouts for which a rehearsal stays {@link Rehearsals.isFresh}. */
const FRESH_TIMEOUTS = 5;
const MAX_ALLOWANCE = 16;

interface Request {
  readonly version: number;
  /** The end of the leader's log. */
  readonly index: number;
}

type Verdict = "passed" | "failed" | "behind";

interface Passed {
  readonly name: "passed";
  readonly version: number;
  /** See `Interpreter.changedAt`. */
  readonly changedAt: number;
  /** Brings back the state that the rehearsal had. */
  readonly undo: Undo | undefined;
  readonly freshUntil: number;
}

type State =
  | { readonly name: "untried" }
  | Passed
  | { readonly name: "failed"; readonly until: number }
  | { readonly name: "given up" };

export interface RehearsalsOptions {
  /** Compares this member with its peers once more, and resolves with whether it knows of no difference. */
  agrees(): Promise<boolean>;
  readonly schema: Pick<SchemaGuard, "rehearse">;
  /** The migration has failed, in its rehearsal or at its activation. */
  onFailure(message: string): void;
}

export class Rehearsals {
  readonly #context: ProgramContext;
  #state: State = { name: "untried" };
  #lastProblem = "";
  /** The ms that the last rehearsal took. */
  #cost = 0;
  /** Peers get this many times the cost and an election timeout. It doubles while that is too little. */
  #allowance = 1;
  /** As the leader, this member has waited for peers in vain, and lets commands run until then. Its own pass stays valid. */
  #pausedUntil = Number.NEGATIVE_INFINITY;

  constructor(
    context: ProgramContext,
    private readonly options: RehearsalsOptions,
  ) {
    this.#context = context;
    serve<Request, Verdict>(context, RequestKind.REHEARSE, (request) => this.#rehearse(request));
  }

  get isBackingOff(): boolean {
    const [state, now] = [this.#state, this.#context.runtime.now()];
    return state.name === "given up" || (state.name === "failed" && now < state.until) || now < this.#pausedUntil;
  }

  /**
   * Whether a rehearsal has just passed. A long one blocks all members and causes an election. The next leader then takes no commands before it
   * has tried to activate, because they would make another rehearsal necessary.
   */
  get isFresh(): boolean {
    const passed = this.#validPass();
    return passed !== undefined && this.#context.runtime.now() < passed.freshUntil;
  }

  expire(): void {
    if (this.#state.name === "passed") this.#enter({ ...this.#state, freshUntil: Number.NEGATIVE_INFINITY });
  }

  /** Frees the copy of a state that has changed since. */
  forgetStale(): void {
    if (this.#state.name === "passed" && this.#validPass() === undefined) this.#enter({ name: "untried" });
  }

  /**
   * After a failure at the activation: brings back the state that the rehearsal had.
   * @returns false if this process has not rehearsed on that state
   */
  async restoreState(): Promise<boolean> {
    const undo = this.#validPass()?.undo;
    this.#enter({ name: "given up" });
    await undo?.();
    return undo !== undefined;
  }

  /** Whether the migration works on all members. The log must not grow meanwhile. */
  async passEverywhere(request: Request, signal: AbortSignal): Promise<boolean> {
    const { electionTimeout, heartbeat, id, peers, runtime } = this.#context;
    const begun = runtime.now();
    const hasTime = () => runtime.now() < begun + this.#cost + this.#allowance * (this.#cost + 2 * electionTimeout);
    const verdictOf = async (member: NodeId): Promise<Verdict> => {
      while (!signal.aborted && hasTime()) {
        const verdict = await (member === id
          ? this.#rehearse(request)
          : ask<Verdict>(this.#context, member, RequestKind.REHEARSE, request));
        if (verdict === "passed" || verdict === "failed") return verdict;
        await sleep(runtime, heartbeat / 4, signal);
      }
      return "behind";
    };
    const verdicts = await Promise.all([...peers(), id].map(verdictOf));
    if (verdicts.includes("behind") && !signal.aborted) {
      this.#allowance = Math.min(2 * this.#allowance, MAX_ALLOWANCE);
      // Commands get at least as much time as they have waited.
      this.#pausedUntil = Math.max(this.#pausedUntil, 2 * runtime.now() - begun);
    }
    return verdicts.every((verdict) => verdict === "passed");
  }

  reportFailure(message: string): void {
    this.#context.notice({ kind: "migration-failed", message });
    this.options.onFailure(message);
  }

  #enter(next: State): void {
    invariant(
      this.#state.name !== "given up" || next.name === "given up",
      "a program that has given up rehearses no more",
    );
    this.#state = next;
  }

  #validPass(): Passed | undefined {
    const state = this.#state;
    return state.name === "passed" && state.changedAt === this.#context.interpreter.changedAt ? state : undefined;
  }

  async #rehearse({ index, version }: Request): Promise<Verdict> {
    const { node, queue, store } = this.#context;
    let verdict: Verdict = "behind";
    if (node.status.applied < index) return verdict;
    if (!(await this.options.agrees())) return "failed";
    await queue.exclusively(async () => {
      // Such a store is restored afterwards, which would end a stream.
      if (queue.isStreaming && store.durability !== undefined && store.durability.isolation === undefined) return;
      verdict = await this.#migrate(version);
    });
    return verdict;
  }

  async #migrate(version: number): Promise<Verdict> {
    const { electionTimeout, id, interpreter, runtime } = this.#context;
    const { changedAt, versions } = interpreter;
    if (this.#validPass()?.version === version) return "passed";
    if (this.isBackingOff) return "failed";
    const begun = runtime.now();
    const result = await this.options.schema.rehearse(version).catch(problemOf);
    this.#cost = runtime.now() - begun;
    if (typeof result !== "string") {
      const freshUntil = runtime.now() + FRESH_TIMEOUTS * electionTimeout;
      this.#enter({ name: "passed", version, changedAt, undo: result, freshUntil });
      return "passed";
    }
    const until = runtime.now() + Math.max(RETRY_TIMEOUTS * electionTimeout, IDLE_PER_COST * this.#cost);
    this.#enter({ name: "failed", until });
    const message = `on member ${id}, ${result}. The cluster stays at version ${versions.version}: correct migrate or the data, or go back to the earlier program`;
    if (result !== this.#lastProblem) this.reportFailure(message);
    this.#lastProblem = result;
    return "failed";
  }
}

/** Any other error is a failure of this member's store, and stops it. */
function problemOf(error: unknown): string {
  if (error instanceof MigrationError) return reasonOf(error);
  throw error;
}
