/**
 * A replica that is alone has no peer to stay equal to, and applies its whole log before its start resolves. So that start may do two things
 * that a cluster forbids: migrate a durable store without `previous` and, with `development`, replay commands with edited code.
 * The log cannot reproduce the resulting state, so both end with a snapshot. So does a new state whose `initial` varies.
 */

import { sleep } from "../../base/runtime.js";
import { hasVaryingInitial } from "../../machine/varying-initial.js";
import { nameCommands, type ProgramContext } from "../context.js";
import type { ReplicaParts } from "../parts.js";

export function notAloneError(): TypeError {
  return new TypeError("development is only for a replica that is alone, and this one has other members: leave it out");
}

export class LoneStart {
  /** The names of the logged commands that ran again in this start. */
  readonly #replayed = new Set<string>();
  readonly #skipped = new Set<string>();
  #migrationFailure: string | undefined;
  /** Whether this start has made or migrated the state, before any command ran on the result. */
  #hasNewState = false;

  constructor(
    private readonly context: ProgramContext,
    private readonly parts: Pick<ReplicaParts, "development" | "disk" | "join">,
  ) {}

  /** Whether a replayed command may differ in development. See `InterpreterOptions.acceptsEdit`. */
  acceptsEdit(name: string, index: number, hasCode: boolean): boolean {
    if (index > this.context.phases.logEnd || !this.isAlone) return false;
    (hasCode ? this.#replayed : this.#skipped).add(name);
    return true;
  }

  get isAlone(): boolean {
    return this.parts.join === undefined && this.context.peers().length === 0;
  }

  /** Refuses what only a lone replica may do, if this one has peers. Call this once the node knows its members. */
  check(): void {
    if (this.isAlone) return;
    if (this.parts.development === true) throw notAloneError();
    this.context.interpreter.versions.expectCode();
  }

  activated(versionBefore: number, index: number): void {
    const { journal, versions } = this.context.interpreter;
    this.#hasNewState ||= versionBefore < versions.version && index > journal.lastAtStart;
  }

  /** Notes that the migration or its activation has failed. */
  upgradeFailed(message: string): void {
    this.#migrationFailure = message;
  }

  /** Ends the start once the replica leads. Without the old version's code, a failed migration fails the start. */
  async finish(): Promise<void> {
    const { heartbeat, interpreter, node, notice, queue, runtime, signal } = this.context;
    const { versions } = interpreter;
    while (versions.lacksCode && this.isAlone && !signal.aborted) {
      if (this.#migrationFailure !== undefined) throw new Error(this.#migrationFailure);
      await sleep(runtime, heartbeat, signal);
    }
    if (signal.aborted) return;
    versions.expectCode();
    const hasReplayed = this.#replayed.size + this.#skipped.size > 0;
    if (hasReplayed) notice({ kind: "history-replayed", message: this.#describeReplay() });
    // Any start in development may bring an edit, or drop `previous`.
    const changedAt = Math.max(interpreter.changedAt, interpreter.journal.last);
    const hasOldLog = this.parts.development === true && changedAt > node.status.snapshotIndex;
    // Any other state waits for its snapshot, so that a first program's `initial` can still gain a field after a Ctrl-C.
    const isUnique = () => this.#hasNewState && this.parts.disk !== undefined && hasVaryingInitial(versions.machine);
    // The node emits a notice if the snapshot fails.
    if (hasReplayed || hasOldLog || versions.hasPassedUnknownVersion || isUnique())
      await node.snapshot().catch(() => undefined);
    // A member of a cluster checks its indexes at its first comparison.
    if (this.isAlone) queue.verifyIndexes();
  }

  #describeReplay(): string {
    const effects = [];
    if (this.#replayed.size > 0) effects.push(`ran ${nameCommands([...this.#replayed])} again with the present code`);
    if (this.#skipped.size > 0) effects.push(`skipped ${nameCommands([...this.#skipped])}, whose code is gone`);
    return `the last run did not save its state, so this start ${effects.join(", and ")}. If you have edited the machine, its history may have changed`;
  }
}
