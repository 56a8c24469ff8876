/**
 * The history that all members must share: the commands in the order of the log, each with its outcome and the state after it. The
 * first member to apply a command writes it down. Every later one is compared with that, also after a restart or a snapshot.
 */

import type { Outcome } from "../../../host/replica/state/outcome.js";
import { type Difference, findDifference, show } from "../checks/difference.js";
import type { Call } from "./plan.js";

/** A broken rule. */
export interface Finding {
  readonly rule: string;
  /** One sentence that names the command, then a line with the difference if there is one. */
  readonly text: string;
}

/** Somebody who runs the machine: a member's process, or the model. */
export interface Runner {
  /** "member 2", or "the model". */
  readonly name: string;
  /** How it came by its state, unless it has applied every command: "restored a snapshot". */
  readonly origin: string | undefined;
}

export interface Applied {
  readonly call: Call;
  readonly index: number;
  /** `context.now`. */
  readonly now: number;
  /** The version of the code that ran. */
  readonly version: number;
  /** A copy. */
  readonly outcome: Outcome;
  /** The clock or source of randomness that it read. */
  readonly read: string | undefined;
  readonly runner: Runner;
}

/** A query, as a runner ran it. */
export interface Completion {
  readonly call: Call;
  readonly position: number;
  readonly version: number;
  readonly outcome: Outcome;
  readonly runner: Runner;
}

/** A state at a position. The state is a copy, and undefined if the machine's states cannot be compared. */
export interface Checkpoint {
  readonly state: unknown;
  readonly runner: Runner;
}

const CONTEXT_HINT = "use context.now and context.random(), or pass the value in the input";
const VERSIONS_DIFFER = "the two versions treat it differently, so the new one needs the old one as previous";

export class History {
  /** A position is a number of commands: position n comes after `commands[n - 1]`. */
  readonly commands: Applied[] = [];
  readonly #positions = new Map<number, number>();
  /** By position and version. */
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

  /** A runner has applied a command at a position. */
  apply(from: number, applied: Applied, state: unknown): void {
    const { call, index, runner, version } = applied;
    const first = this.commands[from];
    const what = `command "${call.name}"`;
    if (first === undefined ? this.#positions.has(call.id) : first.call !== call || first.index !== index) {
      this.report({
        rule: "exactly once",
        text: `${describe(runner)} applies ${what} at index ${index}, which the log has elsewhere.`,
      });
    } else if (first === undefined) this.#positions.set(call.id, this.commands.push(applied));
    const known = this.checkpoint(from + 1, version);
    const inState = known && findDifference(known.state, state);
    if (first === undefined) return;
    const inOutcome = differenceOfOutcomes(first.outcome, applied.outcome);
    const difference =
      inState === undefined
        ? inOutcome && line("", inOutcome, first.runner, runner)
        : line("state", inState, known?.runner ?? runner, runner);
    const read = first.read ?? applied.read;
    if (read !== undefined) {
      const text = `${what} reads ${read}, which differs from member to member: ${CONTEXT_HINT}.`;
      this.report({ rule: "determinism", text: `${text}${difference ?? ""}` });
    } else if (difference !== undefined) {
      const effect = inState === undefined ? "gives different results" : "leaves different states";
      const cause = version === first.version ? causeOf(first.runner, runner) : VERSIONS_DIFFER;
      this.report({ rule: "agreement", text: `${what} ${effect}: ${cause}.${difference}` });
    }
    // The model follows the oldest code.
    if (version < first.version) this.commands[from] = applied;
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

/** An error is compared by its name, its message and its fields. */
export function differenceOfOutcomes(one: Outcome, other: Outcome): Difference | undefined {
  if ("result" in one !== "result" in other)
    return { path: "outcome", one: showOutcome(one), other: showOutcome(other) };
  const difference = findDifference(comparable(one), comparable(other));
  return difference && { ...difference, path: difference.path.slice(".".length) };
}

function comparable(outcome: Outcome): Outcome {
  if ("result" in outcome || !(outcome.error instanceof Error)) return outcome;
  return { error: { ...outcome.error, name: outcome.error.name, message: outcome.error.message } };
}

export function showOutcome(outcome: Outcome): string {
  if ("result" in outcome) return show(outcome.result);
  return `throws ${outcome.error instanceof Error ? String(outcome.error) : show(outcome.error)}`;
}

/** The line of a difference, such as `state.jobs[3].token: 0.12 on member 1, 0.77 on member 2`. */
export function line(root: string, { one, other, path }: Difference, first: Runner, second: Runner): string {
  const again = first.name === second.name ? " later" : "";
  return `\n  ${root}${path}: ${one} on ${first.name}, ${other} on ${second.name}${again}`;
}

export function describe({ name, origin }: Runner): string {
  return origin === undefined ? name : `${name}, which ${origin},`;
}

/** The likely cause of a difference between two runners. */
export function causeOf(first: Runner, second: Runner): string {
  const restored = [second, first].find(({ origin }) => origin !== undefined);
  if (restored === undefined) return "it depends on something outside the state, such as a variable of the module";
  return `${describe(restored)} does not go on like one that applied every command`;
}
