/**
 * A replica that is alone has no peer to stay equal to, and applies its whole log before its start resolves. So that start may do two things
 * that a cluster forbids: migrate a durable store without `previous` and, with `development`, replay commands with edited code.
 * The log cannot reproduce the resulting state, so both end with a snapshot.
 */

import { sleep } from "../../base/runtime.js";
import { nameCommands, type ProgramContext } from "../context.js";

export function notAloneError(): TypeError {
  return new TypeError("development is only for a replica that is alone, and this one has other members: leave it out");
}

export class LoneStart {
  /** The names of the logged commands that ran again in this start. */
  readonly #replayed = new Set<string>();
  readonly #skipped = new Set<string>();
  #migrationFailure: string | undefined;

  constructor(
    private readonly context: ProgramContext,
    private readonly options: { readonly joins: boolean; readonly isDevelopment: boolean },
  ) {}

  /** Whether a replayed command may differ in development. See `InterpreterOptions.acceptsEdit`. */
  acceptsEdit(name: string, index: number, hasCode: boolean): boolean {
    if (index > this.context.phases.logEnd || !this.isAlone) return false;
    (hasCode ? this.#replayed : this.#skipped).add(name);
    return true;
  }

  get isAlone(): boolean {
    return !this.options.joins && this.context.peers().length === 0;
  }

  /** Refuses what only a lone replica may do, if this one has peers. Call this once the node knows its members. */
  check(): void {
    if (this.isAlone) return;
    if (this.options.isDevelopment) throw notAloneError();
    this.context.interpreter.versions.expectCode();
  }

  /** Notes that the migration or its activation has failed. */
  upgradeFailed(message: string): void {
    this.#migrationFailure = message;
  }

  /** Ends the start once the replica leads. Without the old version's code, a failed migration fails the start. */
  async finish(): Promise<void> {
    const { heartbeat, interpreter, node, notice, runtime, signal } = this.context;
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
    const hasOldLog = this.options.isDevelopment && changedAt > node.status.snapshotIndex;
    // The node emits a notice if the snapshot fails.
    if (hasReplayed || hasOldLog || versions.hasPassedUnknownVersion) await node.snapshot().catch(() => undefined);
  }

  #describeReplay(): string {
    const effects = [];
    if (this.#replayed.size > 0) effects.push(`ran ${nameCommands([...this.#replayed])} again with the present code`);
    if (this.#skipped.size > 0) effects.push(`skipped ${nameCommands([...this.#skipped])}, whose code is gone`);
    return `the last run did not save its state, so this start ${effects.join(", and ")}. If you have edited the machine, its history may have changed`;
  }
}
