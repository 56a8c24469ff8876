/** The explanation of a failing run: the message of its error, and its file for the explorer. */

import { inspect } from "node:util";
import type { Outcome } from "../../host/replica/state/outcome.js";
import type { Call } from "./calls.js";
import { showOutcome } from "./checks/agreement.js";
import { changeLine, differencesOf, show } from "./checks/difference.js";
import type { Finding } from "./checks/finding.js";
import { type FailureFile, formatDuration } from "./failure-file.js";

/** A call or a fault, as the report of a failing run lists it. */
export type Listed = FailureFile["steps"][number];

/** A state of a member, for the explorer. */
export interface Moment {
  /** When the member had this state, in ms of virtual time. */
  readonly at: number;
  /** The member's id; 0 for the model. */
  readonly member: number;
  /** The number of commands applied. Members at the same position should have the same state. */
  readonly position: number;
  readonly text: string;
  /** The state as a failure shows it; undefined if it is not known. */
  shown(): unknown;
}

/** The description of a failing solo run or cluster run. */
export interface Description {
  readonly counts: Readonly<Record<"command" | "query" | "fault" | "upgrade", number>>;
  /** The run's setup in words, such as "3 members". */
  readonly setting: string;
  readonly timeline: readonly (Listed | Moment)[];
  /** The states around the last change, as a failure shows them; undefined if they are not known. */
  readonly change: { readonly subject: string; readonly before: unknown; readonly after: unknown };
  /** An entry for the option `examples`, as JavaScript. */
  readonly example: string;
}

export interface FailedRun extends Description {
  readonly finding: Finding;
  /** Whether the budget of shrinking has run out, so that a smaller run may exist. */
  readonly isCutShort: boolean;
  /** The failure that the search has found, if shrinking has arrived at another. */
  readonly original?: Finding | undefined;
}

/** How many steps a report shows from the start and from the end of a long run. */
const [FIRST_LISTED, LAST_LISTED] = [10, 40];
const MAX_CHANGES = 8;
/** The failure's file has the states of this many last steps. */
const MAX_STATES = 400;
/** The format of a state in the explorer: one value a line, so that the lines that differ can be marked. */
const STATE_FORMAT = { depth: null, compact: false, maxArrayLength: 16_384 };
/** Matches the bytes of a Uint8Array, as `inspect` lists them with {@link STATE_FORMAT}. */
const LISTED_BYTES = /(?<=Uint8Array\(\d+\) \[\n)( +)[\d,\s]*\d(?=\n *\])/g;

/** Matches what tells two findings of one rule apart, whatever their inputs: the call's name and the frames. */
const MARKS = /(?<=^.*)(?:command|query) "[^"]*"|(?<=\n +)at .*:\d+:\d+\)?(?=\n|$)/g;

/** Adds to a shrunk run the finding that shrinking began with, unless that is the same failure. */
export function withOriginal(run: FailedRun, original: Finding): FailedRun {
  const { rule, text } = run.finding;
  const isSame = rule === original.rule && (original.text.match(MARKS) ?? []).every((mark) => text.includes(mark));
  return isSame ? run : { ...run, original };
}

/** The text that explains a failure, with the steps that lead to it. */
export function explain(machine: string, run: FailedRun): string {
  const { command, fault, query, upgrade } = run.counts;
  const counts = [
    plural(command, "command"),
    ...(query > 0 ? [plural(query, "query", "queries")] : []),
    plural(fault, "fault"),
    ...(upgrade > 0 ? [plural(upgrade, "upgrade")] : []),
  ];
  const lines = run.timeline
    .filter((entry) => "kind" in entry)
    .map(
      ({ at, member, text }) =>
        `  ${formatDuration(at).padStart(8)}  ${member === null ? "" : `member ${member}: `}${text}`,
    );
  const hidden = lines.length - FIRST_LISTED - LAST_LISTED;
  if (hidden > 1) lines.splice(FIRST_LISTED, hidden, `  … ${hidden} more steps, which the explorer shows`);
  return [
    `Machine "${machine}": ${run.finding.text}`,
    "",
    `It takes ${new Intl.ListFormat("en-GB").format(counts)}, on ${run.setting}${lines.length > 0 ? ":" : "."}`,
    ...lines,
    ...(run.isCutShort ? ["The budget of shrinking has ended, so a smaller run may fail too."] : []),
    ...changeLines(run.change),
    ...(run.original ? ["", `Before shrinking, the run failed in another way: ${run.original.text}`] : []),
    "",
    `To keep it as a test, add to examples: ${run.example}`,
  ].join("\n");
}

function changeLines({ after, before, subject }: Description["change"]): string[] {
  if (before === undefined || after === undefined) return [];
  const lines: string[] = [];
  for (const difference of differencesOf(before, after, { isAligned: true }))
    if (lines.push(lines.length < MAX_CHANGES ? changeLine(difference) : "  …") > MAX_CHANGES) break;
  return ["", `${subject} changed${lines.length > 0 ? ":" : " no value."}`, ...lines];
}

export function failureFileOf(machine: string, seed: number, { finding, timeline }: FailedRun): FailureFile {
  const states = new Map<string, number>();
  const steps = timeline.flatMap((entry, place): Listed | [] => {
    if ("kind" in entry) return entry;
    if (place < timeline.length - MAX_STATES) return [];
    const { at, member, position, text } = entry;
    const state = entry.shown();
    if (state === undefined) return { at, kind: "state", member, text };
    const lines = showState(state);
    if (!states.has(lines)) states.set(lines, states.size);
    return { at, kind: "state", member, position, text, state: states.get(lines) };
  });
  return { machine, seed, text: finding.text, states: [...states.keys()], steps };
}

function showState(state: unknown): string {
  if (typeof state === "string") return state;
  return inspect(state, STATE_FORMAT).replace(LISTED_BYTES, (listed, indent: string) => {
    const hex = Buffer.from(listed.split(",").map(Number)).toString("hex");
    return (hex.match(/.{1,16}/g) ?? []).map((row, at) => `${indent}${String(at * 8).padStart(4)}: ${row}`).join("\n");
  });
}

export function callText(
  { caller, input, isTimer, name }: Pick<Call, "name" | "input" | "caller" | "isTimer">,
  outcome: Outcome | undefined,
): string {
  const by = caller === undefined ? "" : ` by ${show(caller)}`;
  const call = `${isTimer === true ? "timer " : ""}${name}(${input === undefined ? "" : show(input)})${by}`;
  return outcome === undefined ? call : `${call} → ${showOutcome(outcome)}`;
}

export function jumpText(ms: number): string {
  return `the time of day jumps ${ms < 0 ? "back" : "ahead"} by ${formatDuration(Math.abs(ms))}`;
}

/** A count with its noun: "no run", "1 run", "2 runs". */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${count === 0 ? "no" : count} ${count === 1 || count === 0 ? one : many}`;
}
