/** Compares two executions of the same step. */

import { describeError } from "../../../host/base/fs-errors.js";
import { isError } from "../../../host/base/realms.js";
import type { Machine } from "../../../host/machine/machine.js";
import { decodeOutcome, encodeError, type Outcome } from "../../../host/replica/state/outcome.js";
import { type Difference, findStateDifference, show } from "./difference.js";
import type { Finding } from "./finding.js";
import { withVariables } from "./wasm-state.js";

/** A copy of the machine: a member's process, or the model. */
export interface Runner {
  /** The runner's name in messages: "member 2", or "the model". */
  readonly name: string;
  /** How the runner got its state, such as "restored a snapshot"; undefined if it has applied every command. */
  readonly origin: string | undefined;
  /** The end of a sentence that explains why the runner differs, if its origin suggests a cause. */
  readonly diagnosis?: string;
}

export interface Execution {
  readonly runner: Runner;
  readonly code: Machine;
  readonly outcome: Outcome;
  /** The state after the call; undefined if it is not compared. */
  readonly state?: unknown;
  /** The checksum of a command's writes, as replicas compare it; undefined if it is not compared. */
  readonly writes?: number | undefined;
}

const VERSIONS_DIFFER = "the two versions treat it differently, so the new one needs the old one as previous";
const NEEDS_VERSION = "raise the version, and give the old machine as previous";

export const RESTORED_IN_MEMORY = {
  origin: "restored a snapshot",
  diagnosis:
    "does not go on like one that applied every command: put indexes and caches into the state, and compare constants by value",
};

/** The runner for a member that has applied every command itself. */
export function runnerOf(id: number): Runner {
  return { name: `member ${id}`, origin: undefined };
}

/** Checks that two executions of a call have the same outcome and state. `subject` is such as `command "push"`. */
export function checkAgreement(subject: string, first: Execution, second: Execution): Finding | undefined {
  const inBytes = first.state === undefined ? undefined : findStateDifference(first.state, second.state);
  const named = ({ code, state }: Execution) => withVariables(code, state);
  const inState = inBytes && (findStateDifference(named(first), named(second)) ?? inBytes);
  const difference = inState ?? differenceOfOutcomes(first.outcome, second.outcome);
  if (difference === undefined) return checkWrites(subject, first, second);
  const effect = inState === undefined ? "gives different results" : "leaves different states";
  const edited =
    first.code.version === second.code.version
      ? `the edited code treats it differently, so ${NEEDS_VERSION}`
      : VERSIONS_DIFFER;
  const cause = first.code === second.code ? causeOf(first.runner, second.runner) : edited;
  const details = line(inState === undefined ? "" : "state", difference, first.runner, second.runner);
  return { rule: "agreement", text: `${subject} ${effect}: ${cause}.${details}` };
}

/** Two runners have reached the same state. If their checksums differ, one of them has written without a view. */
function checkWrites(subject: string, first: Execution, second: Execution): Finding | undefined {
  if (first.writes === undefined || second.writes === undefined || first.writes === second.writes) return undefined;
  const lines = [
    `${subject} writes through a reference from outside the state, such as an index: put the index into the state.`,
    `${describe(second.runner)} notes other writes than ${first.runner.name}, so real members would report that they differ.`,
  ];
  return { rule: "agreement", text: lines.join("\n  ") };
}

/**
 * Compares the whole contents of durable stores, by member. Equal stores may differ in their bytes, so a difference counts only if the
 * control has none.
 * @param control a member with the environment of member 1
 */
export function checkContents(contents: ReadonlyMap<number, unknown>, control: number): Finding | undefined {
  const differenceOf = (id: number) => findStateDifference(contents.get(1), contents.get(id));
  if (!contents.has(1) || differenceOf(control) !== undefined) return undefined;
  for (const id of contents.keys()) {
    const difference = differenceOf(id);
    if (difference !== undefined)
      return {
        rule: "agreement",
        text: `the calls leave different stores.${line("store", difference, runnerOf(1), runnerOf(id))}`,
      };
  }
  return undefined;
}

export function lacksCommand(name: string): Finding {
  return {
    rule: "agreement",
    text: `the old log has the command "${name}", which the new code lacks: keep it, or ${NEEDS_VERSION}.`,
  };
}

/** The first difference between two outcomes. An error is compared by its name, its message and its fields. */
export function differenceOfOutcomes(one: Outcome, other: Outcome): Difference | undefined {
  if ("result" in one && "result" in other && Object.is(one.result, other.result)) return undefined;
  if ("result" in one !== "result" in other)
    return { path: "outcome", one: showOutcome(one), other: showOutcome(other) };
  const difference = findStateDifference(comparable(one), comparable(other));
  return difference && { ...difference, path: difference.path.slice(".".length) };
}

/** An outcome as plain data that can be compared, even if it is an error. */
export function comparable(outcome: Outcome): Outcome {
  if ("result" in outcome) return outcome;
  const { error } = decodeOutcome(encodeError(outcome.error)) as { error: unknown };
  return { error: isError(error) ? { ...error, name: error.name, message: error.message } : error };
}

export function showOutcome(outcome: Outcome): string {
  if ("result" in outcome) return show(outcome.result);
  const { error } = outcome;
  if (!isError(error)) return `throws ${show(error)}`;
  return `throws ${describeError({ message: String(error), cause: error.cause })}`;
}

/** The line of a difference, such as `state.jobs[3].token: 0.12 on member 1, 0.77 on member 2`. */
export function line(root: string, { one, other, path }: Difference, first: Runner, second: Runner): string {
  const again = first.name === second.name ? " later" : "";
  const note = /\.keys\(\)\[\d+\]$/.test(path) ? " (the order of a Map or a Set counts)" : "";
  return `\n  ${root}${path}: ${one} on ${first.name}, ${other} on ${second.name}${again}${note}`;
}

export function describe({ name, origin }: Runner): string {
  return origin === undefined ? name : `${name}, which ${origin},`;
}

/** The likely cause of a difference between two runners. */
export function causeOf(first: Runner, second: Runner): string {
  const restored = [second, first].find(({ origin }) => origin !== undefined);
  if (restored === undefined)
    return "it depends on something outside the state, such as a variable of the module: move that into the state";
  return `${describe(restored)} ${restored.diagnosis ?? "does not go on like one that applied every command"}`;
}
