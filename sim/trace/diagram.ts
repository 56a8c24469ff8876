/** Replays a trace, and draws it as a space-time diagram. */

import { Drawing } from "../core-world/drawing.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { type Replayed, replayTrace } from "./replay.js";
import type { Trace } from "./trace.js";

/** The lines of a recovery that are drawn at most, half from each end: one that never settles has thousands. */
const MAX_RECOVERY_LINES = 400;

/** Draws a trace as lines of text. If a rule breaks only in the recovery after its last step, that is drawn too. */
export function drawTrace(trace: Trace, core: CoreUnderTest): string[] {
  const drawing = new Drawing();
  let traceLines: number | undefined;
  const replayed = replayTrace(trace, core, {
    onOpen: (world) => drawing.begin(world),
    tap: (step) => drawing.step(step),
    recoveryTap: (step) => {
      traceLines ??= drawing.lines().length;
      drawing.step(step);
    },
  });
  const lines = drawing.lines();
  const recovery = lines.splice(traceLines ?? lines.length);
  const isBrokenInRecovery = replayed.verdict.rule !== null && recovery.length > 0;
  return [...lines, ...(isBrokenInRecovery ? drawRecovery(recovery) : []), ...conclude(replayed)];
}

function drawRecovery(lines: readonly string[]): string[] {
  const half = MAX_RECOVERY_LINES / 2;
  const omitted = lines.length - MAX_RECOVERY_LINES;
  const shown = omitted <= 0 ? lines : [...lines.slice(0, half), `... ${omitted} lines ...`, ...lines.slice(-half)];
  return ["The trace ends here. All faults stop, and the cluster goes on:", ...shown];
}

function conclude({ verdict, world }: Replayed): string[] {
  const { explanation, recovery, violation } = verdict;
  if (violation !== null) return ["", violation.split("\n  ")[0] ?? ""];
  if (explanation !== null) return ["", `not linearizable: ${explanation}`];
  const recovered = recovery === null ? "" : `, recovered within ${recovery.timeouts} election timeouts`;
  return ["", `no rule broken, ${world.committed} entries committed${recovered}`];
}
