/** Traces of runs: recorded, replayed, shrunk, drawn and compared. */

export type { Step, StepName, Tap, TraceStep } from "../core-world/step.js";
export { describeStep } from "../core-world/step-words.js";
export { drawTrace } from "./diagram.js";
export { type Divergence, findDivergence, type Side } from "./divergence.js";
export { readTrace, writeTrace } from "./file.js";
export { endsOtherwise, TraceError } from "./json-lines.js";
export { recordRun, rerecord } from "./record.js";
export { Replay, type Replayed, type ReplayOptions, replayTrace } from "./replay.js";
export { type ShrinkOptions, type Shrunk, shrinkTrace } from "./shrink.js";
export { formatTrace, parseTrace, type Trace } from "./trace.js";
