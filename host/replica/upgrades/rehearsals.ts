/**
 * Each member tries a migration on its own state, with its own program, before the leader activates the version.
 *
 *   untried    the next request runs the migration
 *   passed     later commands do not void that, or members that differ in speed would never have passed at the same time
 *   failed     requests fail at once until a time, because commands may repair the data
 *   given up   the migration passes its rehearsal, and fails at its activation. This program rehearses no more,
 *              unless the version becomes active because the migration has passed on a peer
 *
 * The leader compares the hashes of the migrated states. Those are comparable only if they come from one index. So
 * after a failure on any member, the others rehearse again with it.
 */

import { invariant } from "../../base/invariant.js";
import { sleep } from "../../base/runtime.js";
import { RollbackError } from "../../machine/durable-store.js";
import type { Undo } from "../../machine/machine.js";
import { ask, serve } from "../../member/context.js";
import type { NodeId } from "../../traits/transport.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
import type { PeerSubscriber } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import type { ProgramContext } from "../context.js";
import { type Activation, MigrationError } from "../state/versions.js";
import type { SchemaGuard } from "./schema-guard.js";

/** A failed migration is tried again after at least this many election timeouts. */
const RETRY_TIMEOUTS = 5;
const IDLE_PER_COST = 100;
/** Election timeouts for which such a retry at first waits for a backup or a copy that it would interrupt. */
const FIRST_PATIENCE = 150;
/** Election timeouts for which one attempt of the leader waits for the other members. */
const ATTEMPT_TIMEOUTS = 2;
/** The most failed activations before this program gives up, because each stays in the members' records. */
const MAX_FAILED_ACTIVATIONS = 3;

interface Request {
  readonly version: number;
  /** The index of an entry that the state must include before the migration's dry run. */
  readonly index: number;
}

type RehearsalOutcome = "passed" | "failed" | "behind";

/** The response of a member that has passed, and has hashed the migrated state. */
interface Result {
  /** Names the state before the migration, and the method of the hash. Only results with one basis are comparable. */
  readonly basis: string;
  readonly hash: string;
}

interface Passed {
  readonly name: "passed";
  readonly version: number;
  /** The value of `Interpreter.changedAt` at the migration's dry run. */
  readonly changedAt: number;
  readonly result: Result | undefined;
  /** Set if a peer will rehearse again, so that `result` will not be comparable with the peer's. */
  readonly isOutdated?: true;
}

type State =
  | { readonly name: "untried" }
  | Passed
  | { readonly name: "failed"; readonly until: number }
  | { readonly name: "given up"; readonly version: number };

export interface RehearsalsOptions {
  /** Compares this member with its peers once more, and resolves with whether it knows of no difference. */
  agrees(): Promise<boolean>;
  /** Whether the members are known to be equal, and compare their states. Only then do their results count. */
  comparesResults(): boolean;
  readonly schema: SchemaGuard;
  /** Called when the migration has failed, in its dry run or at its activation. */
  onFailure(message: string): void;
}

export class Rehearsals implements PeerSubscriber {
  /** Why the migration has failed on this member; undefined once a rehearsal has passed. */
  failure: { readonly message: string; readonly summary: string } | undefined;
  readonly #context: ProgramContext;
  #state: State = { name: "untried" };
  /** The ms that the last rehearsal took. */
  #cost = 0;
  #failedActivations = 0;
  /** It doubles when it runs out, so a slow backup ends at last, and a stalled one holds no release for ever. */
  #patience = FIRST_PATIENCE;
  /** The function that brings back the state as of one {@link #position}, with that position. */
  #savepoint: { readonly position: string; readonly undo: Undo | undefined } | undefined;

  constructor(
    context: ProgramContext,
    private readonly options: RehearsalsOptions,
  ) {
    this.#context = context;
  }

  open(): void {
    serve<Request, RehearsalOutcome | Result>(this.#context, RequestKind.REHEARSE, (request) =>
      this.#rehearse(request),
    );
  }

  learn(_: NodeId, { cannotMigrate }: ProgramStatus): void {
    const state = this.#state;
    if (cannotMigrate && state.name === "passed" && state.result) this.#enter({ ...state, isOutdated: true });
  }

  get isBackingOff(): boolean {
    const [state, now] = [this.#state, this.#context.runtime.now()];
    const delay = this.#interruptsStream ? this.#patience * this.#context.electionTimeout : 0;
    return this.#hasGivenUp || (state.name === "failed" && now < state.until + delay);
  }

  /** Whether a rehearsal may now end a stream: it reopens the store for another bundle, or for several scripts. */
  get #interruptsStream(): boolean {
    const { interpreter, machine, queue, store } = this.#context;
    const { hasBundles, version } = interpreter.versions;
    return (
      queue.isStreaming && store.durability !== undefined && (hasBundles || machine.needsSteps?.(version) === true)
    );
  }

  get #hasGivenUp(): boolean {
    return this.#state.name === "given up" && this.#state.version > this.#context.interpreter.versions.version;
  }

  /** Frees the copy of a state that has changed since. */
  forgetStale(): void {
    if (this.#savepoint?.position !== this.#position) this.#savepoint = undefined;
  }

  /** A text that changes with the state, even if a resync loads another one at the same index. */
  get #position(): string {
    const { changedAt, resumedAt } = this.#context.interpreter;
    return `${changedAt} ${resumedAt}`;
  }

  /**
   * After a failure at the activation: brings back the state from before the migration.
   * @returns false if the store cannot go back
   */
  async restoreState(): Promise<boolean> {
    this.forgetStale();
    const [state, undo] = [this.#state, this.#savepoint?.undo];
    // The next rehearsal can find the cause only if it lies in the commands since the last one.
    const hasOtherData = state.name === "passed" && state.changedAt !== this.#context.interpreter.changedAt;
    if (hasOtherData && ++this.#failedActivations < MAX_FAILED_ACTIVATIONS) this.#backOff();
    // Without a rehearsal, the failure may be that of an earlier bundle, which this program corrects.
    else if (state.name === "passed") this.#enter({ name: "given up", version: state.version });
    this.#savepoint = undefined;
    // Each failed activation is news, even with the same error.
    this.#context.notices.clear("migration");
    await undo?.();
    return undo !== undefined;
  }

  /** Asks all members to rehearse. One that is "behind" may still be at it, and keeps its result for the next attempt. */
  async attempt(request: Request, signal: AbortSignal): Promise<RehearsalOutcome> {
    const { electionTimeout, heartbeat, id, peers, runtime } = this.#context;
    const end = runtime.now() + ATTEMPT_TIMEOUTS * electionTimeout;
    const verdictOf = async (member: NodeId): Promise<RehearsalOutcome | Result> => {
      while (!signal.aborted && runtime.now() < end) {
        const verdict = await (member === id
          ? this.#rehearse(request)
          : ask<RehearsalOutcome | Result>(this.#context, member, RequestKind.REHEARSE, request));
        if (verdict !== undefined && verdict !== "behind") return verdict;
        await sleep(runtime, heartbeat / 4, signal);
      }
      return "behind";
    };
    const verdicts = await Promise.all([...peers(), id].map(verdictOf));
    const results = verdicts.filter((verdict) => typeof verdict === "object");
    if (results.some((one) => results.some(({ basis, hash }) => basis === one.basis && hash !== one.hash))) {
      const cause = new Error("it gives the members different states, so it reads something that is each member's own");
      return this.#fail(new MigrationError(this.#context.machine.name, request.version, cause));
    }
    if (verdicts.includes("failed")) return "failed";
    return verdicts.includes("behind") ? "behind" : "passed";
  }

  reportFailure(message: string, { summary }: MigrationError): void {
    this.failure = { message, summary };
    this.#context.notices.onChange("migration", { kind: "migration-failed", message });
    this.options.onFailure(message);
  }

  #enter(next: State): void {
    invariant(!this.#hasGivenUp || next.name === "given up", "a program that has given up rehearses no more");
    this.#state = next;
  }

  hasPassed(version: number): boolean {
    return this.#state.name === "passed" && this.#state.version === version;
  }

  #backOff(): void {
    const { electionTimeout, runtime } = this.#context;
    const until = runtime.now() + Math.max(RETRY_TIMEOUTS * electionTimeout, IDLE_PER_COST * this.#cost);
    this.#enter({ name: "failed", until });
  }

  async #rehearse({ index, version }: Request): Promise<RehearsalOutcome | Result> {
    const { node, queue } = this.#context;
    if (node.status.applied < index) return "behind";
    if (!(await this.options.agrees())) return "failed";
    let verdict: RehearsalOutcome | Result | undefined = this.#earlierPass(version);
    if (verdict !== undefined) return verdict;
    await queue.exclusively(async () => {
      if (!(queue.isStreaming && this.#endsStreams)) verdict = await this.#migrate(version);
    });
    return verdict ?? "behind";
  }

  /** The response from an earlier rehearsal, if that still counts. */
  #earlierPass(version: number): "passed" | Result | undefined {
    const state = this.#state;
    if (state.name !== "passed" || state.version !== version || state.isOutdated) return undefined;
    return state.result ?? "passed";
  }

  /** Whether the store is restored after a rehearsal, which would end a stream. */
  get #endsStreams(): boolean {
    const { durability } = this.#context.store;
    return durability !== undefined && durability.isolation === undefined;
  }

  async #migrate(version: number): Promise<RehearsalOutcome | Result> {
    const { interpreter, machine, runtime } = this.#context;
    const { changedAt, index, versions } = interpreter;
    // A late request for a version that is active by now must not replace the result for the next one.
    const earlier = version === versions.version ? "passed" : this.#earlierPass(version);
    if (earlier !== undefined) return earlier;
    if (this.isBackingOff) return "failed";
    if (this.#interruptsStream && this.#state.name === "failed") this.#patience *= 2;
    const begun = runtime.now();
    const rehearsed = await this.options.schema.rehearse(version, this.options.comparesResults()).catch(problemOf);
    this.#cost = runtime.now() - begun;
    if (rehearsed instanceof MigrationError) return this.#fail(rehearsed);
    const { hash, undo } = rehearsed;
    const result = hash === undefined ? undefined : { basis: `${index} ${machine.digest?.method}`, hash };
    this.#enter({ name: "passed", version, changedAt, result });
    this.#savepoint = { position: this.#position, undo };
    this.failure = undefined;
    return result ?? "passed";
  }

  #fail(error: MigrationError): "failed" {
    const { id, interpreter } = this.#context;
    if (!this.#hasGivenUp) this.#backOff();
    const message = `on member ${id}, ${error.message}. The cluster stays at version ${interpreter.versions.version}: correct the migration or the data, or go back to the earlier program`;
    this.reportFailure(message, error);
    return "failed";
  }

  /** Saves the state before an activation, whose migration may fail on data that came after its dry run. */
  async renewSavepoint(activation: Activation): Promise<void> {
    const { heartbeat, interpreter, queue, runtime, signal, store } = this.#context;
    const { versions } = interpreter;
    await versions.loadCode(activation);
    if (!versions.migratesTo(activation.version, activation)) return;
    this.forgetStale();
    if (this.#savepoint !== undefined) return;
    if (store.durability?.isolation !== undefined) {
      // Its transaction undoes a migration that fails.
      this.#savepoint = { position: this.#position, undo: async () => undefined };
      return;
    }
    while (this.#endsStreams && queue.isReading && !signal.aborted) await sleep(runtime, heartbeat, signal);
    if (signal.aborted) return;
    try {
      this.#savepoint = { position: this.#position, undo: await store.rehearse?.(() => undefined) };
    } catch (error) {
      // The migration will probably pass. If it does not, this member stops once.
      if (error instanceof RollbackError) throw error;
    }
  }
}

/** Returns the error if it is a MigrationError. Any other is a failure of this member's store, and is rethrown. */
function problemOf(error: unknown): MigrationError {
  if (error instanceof MigrationError) return error;
  throw error;
}
