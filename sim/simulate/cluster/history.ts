/**
 * The history that all members must share: the commands in the order of the log, each with its outcome and the state after it. The
 * first member to apply a command writes it down. Every later one is compared with that, also after a restart or a snapshot.
 */

import { type Arguments, type Call, subjectOf } from "../calls.js";
import { checkAgreement, describe, type Execution, type Runner } from "../checks/agreement.js";
import type { Finding } from "../checks/finding.js";

/** A call as one member or the model ran it. The outcome is a copy. */
export interface Executed extends Execution {
  readonly call: Call;
  /** The call's arguments, as the machine's schemas returned them. */
  readonly given: Arguments;
}

/** A command as one member or the model applied it. */
export interface Applied extends Executed {
  readonly index: number;
  /** The command's `context.now`. */
  readonly now: number;
}

/** A query as one member or the model ran it. */
export interface Completion extends Executed {
  readonly position: number;
}

/** The state at a position in the history. It is a copy, and undefined if the machine's states cannot be compared. */
export interface Checkpoint {
  readonly state: unknown;
  readonly code: Execution["code"];
  readonly runner: Runner;
}

export class History {
  /** The commands in the order of the log. A position counts commands: position n comes after `commands[n - 1]`. */
  readonly commands: Applied[] = [];
  readonly #positions = new Map<number, number>();
  /** The recorded states, by position and version. */
  readonly #checkpoints = new Map<string, Checkpoint>();

  constructor(private readonly report: (finding: Finding) => void) {}

  /** The position after a call; undefined if no member has applied it. */
  positionOf({ id }: Call): number | undefined {
    return this.#positions.get(id);
  }

  /** The position of a state that has all entries up to an index of the log. */
  positionAt(index: number): number {
    return this.commands.findLastIndex((applied) => applied.index <= index) + 1;
  }

  checkpoint(position: number, version: number): Checkpoint | undefined {
    return this.#checkpoints.get(`${position} ${version}`);
  }

  /** Records a command that a runner has applied at a position, or compares it with the first execution there. */
  apply(from: number, applied: Applied, state: unknown): void {
    const { call, code, index, runner } = applied;
    const first = this.commands[from];
    const what = subjectOf(call);
    if (first === undefined ? this.#positions.has(call.id) : first.call !== call || first.index !== index) {
      this.report({
        rule: "exactly once",
        text: `${describe(runner)} applies ${what} at index ${index}, which the log has elsewhere.`,
      });
    } else if (first === undefined) this.#positions.set(call.id, this.commands.push(applied));
    if (first === undefined) return;
    const known = this.checkpoint(from + 1, code.version);
    const finding = checkAgreement(what, { ...first, ...known }, { ...applied, state });
    if (finding !== undefined) this.report(finding);
    // The model follows the oldest code.
    if (code.version < first.code.version) this.commands[from] = applied;
  }

  /**
   * Keeps a state, unless there is one for its position.
   * @returns whether it is the first
   */
  keep(position: number, version: number, checkpoint: () => Checkpoint): boolean {
    if (this.checkpoint(position, version) !== undefined) return false;
    this.#checkpoints.set(`${position} ${version}`, checkpoint());
    return true;
  }
}
