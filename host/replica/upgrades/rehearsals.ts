/**
 * Each member tries a migration on its own state, with its own program, before the leader activates the version.
 *
 *   untried    the next request runs the migration
 *   passed     later commands do not void that, or members that differ in speed would never have passed at the same time
 *   failed     requests fail at once until a time, because commands may repair the data
 *   given up   the migration passes its rehearsal, and fails at its activation. This program rehearses no more,
 *              unless the version becomes active because the migration has passed on a peer
 */

import { invariant } from "../../base/invariant.js";
import { sleep } from "../../base/runtime.js";
import { RollbackError } from "../../machine/durable-store.js";
import type { Undo } from "../../machine/machine.js";
import { ask, serve } from "../../member/context.js";
import type { NodeId } from "../../traits/transport.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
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

type Verdict = "passed" | "failed" | "behind";

interface Passed {
  readonly name: "passed";
  readonly version: number;
  /** The value of `Interpreter.changedAt` at the migration's dry run. */
  readonly changedAt: number;
}

type State =
  | { readonly name: "untried" }
  | Passed
  | { readonly name: "failed"; readonly until: number }
  | { readonly name: "given up"; readonly version: number };

export interface RehearsalsOptions {
  /** Compares this member with its peers once more, and resolves with whether it knows of no difference. */
  agrees(): Promise<boolean>;
  readonly schema: SchemaGuard;
  /** Called when the migration has failed, in its dry run or at its activation. */
  onFailure(message: string): void;
}

export class Rehearsals {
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
    serve<Request, Verdict>(this.#context, RequestKind.REHEARSE, (request) => this.#rehearse(request));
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
  async attempt(request: Request, signal: AbortSignal): Promise<Verdict> {
    const { electionTimeout, heartbeat, id, peers, runtime } = this.#context;
    const end = runtime.now() + ATTEMPT_TIMEOUTS * electionTimeout;
    const verdictOf = async (member: NodeId): Promise<Verdict> => {
      while (!signal.aborted && runtime.now() < end) {
        const verdict = await (member === id
          ? this.#rehearse(request)
          : ask<Verdict>(this.#context, member, RequestKind.REHEARSE, request));
        if (verdict === "passed" || verdict === "failed") return verdict;
        await sleep(runtime, heartbeat / 4, signal);
      }
      return "behind";
    };
    const verdicts = await Promise.all([...peers(), id].map(verdictOf));
    if (verdicts.every((verdict) => verdict === "passed")) return "passed";
    return verdicts.includes("failed") ? "failed" : "behind";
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

  async #rehearse({ index, version }: Request): Promise<Verdict> {
    const { node, queue } = this.#context;
    let verdict: Verdict = "behind";
    if (node.status.applied < index) return verdict;
    if (!(await this.options.agrees())) return "failed";
    if (this.hasPassed(version)) return "passed";
    await queue.exclusively(async () => {
      if (!(queue.isStreaming && this.#endsStreams)) verdict = await this.#migrate(version);
    });
    return verdict;
  }

  /** Whether the store is restored after a rehearsal, which would end a stream. */
  get #endsStreams(): boolean {
    const { durability } = this.#context.store;
    return durability !== undefined && durability.isolation === undefined;
  }

  async #migrate(version: number): Promise<Verdict> {
    const { id, interpreter, runtime } = this.#context;
    const { changedAt, versions } = interpreter;
    // A late request for a version that is active by now must not replace the result for the next one.
    if (this.hasPassed(version) || version === versions.version) return "passed";
    if (this.isBackingOff) return "failed";
    if (this.#interruptsStream && this.#state.name === "failed") this.#patience *= 2;
    const begun = runtime.now();
    const result = await this.options.schema.rehearse(version).catch(problemOf);
    this.#cost = runtime.now() - begun;
    if (!(result instanceof MigrationError)) {
      this.#enter({ name: "passed", version, changedAt });
      this.#savepoint = { position: this.#position, undo: result };
      this.failure = undefined;
      return "passed";
    }
    this.#backOff();
    const message = `on member ${id}, ${result.message}. The cluster stays at version ${versions.version}: correct the migration or the data, or go back to the earlier program`;
    this.reportFailure(message, result);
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
