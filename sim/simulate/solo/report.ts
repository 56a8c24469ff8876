/** Describes a failing solo run. */

import { shownState } from "../checks/states.js";
import { EPOCH } from "../environment/environment.js";
import { printExample } from "../examples.js";
import type { Simulation } from "../options.js";
import { callText, type Description, jumpText, type Listed, type Moment, plural } from "../report.js";
import { type SoloResult, subjectOfStep } from "./run.js";
import type { SoloStep } from "./steps.js";

export function describeSolo(
  simulation: Simulation,
  result: SoloResult,
  members = result.dissenter ? 2 : 1,
): Description {
  const { dissenter, isDurable, steps, taken } = result;
  const { machine, previous } = simulation;
  const start = steps[0]?.now ?? EPOCH;
  const shown = (position: number, state = taken[position]?.state) =>
    shownState(simulation, taken[position]?.code ?? machine, state, isDurable);
  const momentAt = (position: number, member = 1, state?: unknown): Moment[] => {
    const one = taken[position];
    if (one === undefined) return [];
    const at = (one.step?.now ?? start) - start;
    return [{ at, member, position, text: `after ${subjectOfStep(one)}`, shown: () => shown(position, state) }];
  };
  const target = previous?.version === machine.version ? "the edited code" : `version ${machine.version}`;
  const list = (step: SoloStep, position: number): Listed[] => {
    const [at, gap] = [step.now - start, step.now - (steps[position - 1]?.now ?? start)];
    const own: Listed =
      step.kind === "upgrade"
        ? { at, kind: "fault", member: null, text: `upgrade to ${target}` }
        : { at, kind: "call", member: 1, text: callText(step, taken[position + 1]?.effect.outcome) };
    return gap === 0 ? [own] : [{ at, kind: "fault", member: null, text: jumpText(gap) }, own];
  };
  const count = (kind: SoloStep["kind"]) => steps.filter((step) => step.kind === kind).length;
  const last = taken.findLastIndex(({ step }) => step !== undefined && step.kind !== "query");
  const drawing = new Set(
    taken.filter(({ effect }) => effect.hasDrawn || effect.reads.length > 0).map(({ step }) => step),
  );
  const from = start === EPOCH ? "" : `, from ${new Date(start).toISOString()}`;
  return {
    counts: { command: count("command"), query: count("query"), fault: 0, upgrade: count("upgrade") },
    setting: `${plural(members, "member")}${from}`,
    timeline: [
      ...momentAt(0),
      ...steps.flatMap((step, position) => [...list(step, position), ...momentAt(position + 1)]),
      ...(dissenter === undefined ? [] : momentAt(taken.length - 1, dissenter.id, dissenter.state)),
    ],
    change: {
      subject: taken[last]?.step?.kind === "upgrade" ? "The upgrade" : "The last command",
      before: shown(last - 1),
      after: shown(last),
    },
    example: printExample(steps, machine, (step) => drawing.has(step)),
  };
}
