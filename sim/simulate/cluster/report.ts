/** Describes a failing cluster run. */

import type { Injection } from "../../host-world/kernel/script.js";
import type { Call } from "../calls.js";
import { callText, type Description, jumpText, type Listed, plural } from "../report.js";
import { msOf, type Step } from "./plan.js";
import type { RunResult } from "./run.js";

/** The description of each disk fault that has none of its own. */
const DISK_FAULT = "a fault of the disk";

export function describeCluster(result: RunResult): Omit<Description, "example"> {
  const { history, lastUpgradeAt, moments, programs, timers } = result;
  const { injections, settings, steps } = result.plan;
  const { members, snapshotEntries } = settings;
  const all = [...steps, ...programs.calls, ...timers.keys()];
  const count = (kind: Step["kind"]) => all.filter((step) => step.kind === kind).length;
  const snapshots =
    snapshotEntries === 0 ? "" : ` that take a snapshot after ${plural(snapshotEntries, "entry", "entries")}`;
  const stateAt = (position: number) => moments.find((moment) => moment.position === position)?.shown();
  const { position = history.commands.length } = moments.at(-1) ?? {};
  const listed: Listed[] = [
    ...steps.flatMap((step) => listStep(step, result)),
    ...[...timers].map(([call, at]) => listCall(call, at, result)),
    ...programs.skips,
    ...programs.calls.map(
      ({ at, member, ...call }): Listed => ({
        at,
        kind: "call",
        member,
        text: `program: ${callText(call, call.outcome)}`,
      }),
    ),
    ...programs.faults,
    ...injections.map(listFault),
  ];
  if (lastUpgradeAt !== undefined)
    listed.push({
      at: lastUpgradeAt,
      kind: "fault",
      member: null,
      text: "upgrade: all old members restart with the new code",
    });
  return {
    counts: {
      command: count("command"),
      query: count("query"),
      fault: injections.length + count("clock") + programs.faults.length,
      upgrade: count("upgrade") + Number(lastUpgradeAt !== undefined),
    },
    setting: plural(members, "member") + (members === 1 ? snapshots.replace("take", "takes") : snapshots),
    timeline: [...listed, ...moments].sort((one, other) => one.at - other.at),
    change: { subject: "The last command", before: stateAt(position - 1), after: stateAt(position) },
  };
}

function listStep(step: Step, result: RunResult): Listed | [] {
  const { at } = step;
  if (step.kind === "aimed") return [];
  if (step.kind === "upgrade")
    return { at, kind: "fault", member: null, text: "upgrade: a member restarts with the new code" };
  if (step.kind === "clock")
    return { at, kind: "fault", member: step.member === 0 ? null : step.member, text: jumpText(step.ms) };
  return listCall(step, at, result);
}

function listCall(call: Call, at: number, { history, members, responses }: RunResult): Listed {
  const outcome = (responses.get(call) ?? history.commands[(history.positionOf(call) ?? 0) - 1])?.outcome;
  return { at, kind: "call", member: members.get(call) ?? null, text: callText(call, outcome) };
}

function listFault(injection: Injection): Listed {
  const { fault, node, what = fault === "blackout" ? "power fails on all members" : DISK_FAULT } = injection;
  return { at: msOf(injection), kind: "fault", member: node === 0 ? null : node, text: `${what} [${fault}]` };
}
