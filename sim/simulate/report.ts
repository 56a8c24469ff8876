/** The explanation of a failing run: the message of its error, and its file for the explorer. */

import { inspect } from "node:util";
import type { Injection } from "../host-world/kernel/script.js";
import { show } from "./checks/difference.js";
import { type Finding, showOutcome } from "./cluster/history.js";
import type { Step } from "./cluster/plan.js";
import type { RunResult } from "./cluster/run.js";
import { msOf } from "./cluster/shrink.js";
import type { FailureFile } from "./failure-file.js";

type Listed = FailureFile["steps"][number];

/** A longer list shows only its end. */
const MAX_LISTED = 40;
/** The disk's faults that have no description of their own. */
const DISK_FAULT = "a fault of the disk";
/** One value a line, so that the explorer can mark the lines that differ. */
const STATE_FORMAT = { depth: null, compact: false, maxArrayLength: 16_384 };
/** Bytes, as that format shows them. */
const LISTED_BYTES = /(?<=Uint8Array\(\d+\) \[\n)( +)[\d,\s]*\d(?=\n *\])/g;
const UNITS = [
  ["days", 864e5],
  ["h", 36e5],
  ["min", 6e4],
  ["s", 1e3],
  ["ms", 1],
] as const;

/** The failure, and the steps that lead to it. */
export function explain(machine: string, finding: Finding, result: RunResult): string {
  const { injections, settings, steps } = result.plan;
  const listed = listSteps(result);
  const count = (kind: Step["kind"]) => steps.filter((step) => step.kind === kind).length;
  const counts = [
    plural(count("command"), "command"),
    ...(count("query") > 0 ? [plural(count("query"), "query", "queries")] : []),
    plural(injections.length + count("clock"), "fault"),
    ...(count("upgrade") > 0 ? [plural(count("upgrade"), "upgrade")] : []),
  ];
  const snapshots =
    settings.snapshotEntries === 0
      ? ""
      : ` that take a snapshot after ${plural(settings.snapshotEntries, "entry", "entries")}`;
  const lines = listed
    .slice(-MAX_LISTED)
    .map(
      ({ at, member, text }) =>
        `  ${`${Math.round(at)} ms`.padStart(8)}  ${member === null ? "" : `member ${member}: `}${text}`,
    );
  if (listed.length > MAX_LISTED) lines.unshift(`  … ${listed.length - MAX_LISTED} earlier steps`);
  const heading = `It takes ${new Intl.ListFormat("en-GB").format(counts)}, on ${plural(settings.members, "member")}${snapshots}`;
  return [`Machine "${machine}": ${finding.text}`, "", `${heading}${lines.length > 0 ? ":" : "."}`, ...lines].join(
    "\n",
  );
}

export function failureFileOf(machine: string, finding: Finding, result: RunResult): FailureFile {
  const states = new Map<string, number>();
  const changes = result.moments.map(({ at, member, position, shown, text }): Listed => {
    const state = shown();
    if (state === undefined) return { at, kind: "state", member, text };
    const lines = showState(state);
    if (!states.has(lines)) states.set(lines, states.size);
    return { at, kind: "state", member, position, text, state: states.get(lines) };
  });
  const steps = [...listSteps(result), ...changes].sort((one, other) => one.at - other.at);
  return { machine, seed: result.plan.settings.seed, text: finding.text, states: [...states.keys()], steps };
}

function showState(state: unknown): string {
  if (typeof state === "string") return state;
  return inspect(state, STATE_FORMAT).replace(LISTED_BYTES, (listed, indent: string) => {
    const hex = Buffer.from(listed.split(",").map(Number)).toString("hex");
    return (hex.match(/.{1,16}/g) ?? []).map((row, at) => `${indent}${String(at * 8).padStart(4)}: ${row}`).join("\n");
  });
}

/** The calls and faults, by time. */
function listSteps(result: RunResult): Listed[] {
  const { injections, steps } = result.plan;
  return [...steps.map((step) => listStep(step, result)), ...injections.map(listFault)].sort(
    (one, other) => one.at - other.at,
  );
}

function listStep(step: Step, { history, members, responses }: RunResult): Listed {
  const { at } = step;
  if (step.kind === "upgrade")
    return { at, kind: "fault", member: null, text: "a member restarts with the new version" };
  if (step.kind === "clock") {
    const [unit, size] = UNITS.find(([, ms]) => Math.abs(step.ms) >= 2 * ms) ?? ["ms", 1];
    const text = `the time of day jumps ${step.ms < 0 ? "back" : "ahead"} by ${Math.round(Math.abs(step.ms) / size)} ${unit}`;
    return { at, kind: "fault", member: step.member === 0 ? null : step.member, text };
  }
  const outcome = (responses.get(step) ?? history.commands[(history.positionOf(step) ?? 0) - 1])?.outcome;
  const call = `${step.name}(${step.input === undefined ? "" : show(step.input)})`;
  return {
    at,
    kind: "call",
    member: members.get(step) ?? null,
    text: outcome === undefined ? call : `${call} → ${showOutcome(outcome)}`,
  };
}

function listFault(injection: Injection): Listed {
  const { fault, node, what = fault === "blackout" ? "power fails on all members" : DISK_FAULT } = injection;
  return { at: msOf(injection), kind: "fault", member: node === 0 ? null : node, text: `${what} [${fault}]` };
}

/** "no run", "1 run", "2 runs". */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${count === 0 ? "no" : count} ${count === 1 || count === 0 ? one : many}`;
}
