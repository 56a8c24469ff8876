/** The option `harmlessReads`: the user's verdict on a cached read that the simulator cannot check. */

import { type Call, subjectOf } from "../calls.js";
import type { Read } from "../environment/environment.js";
import { ownerOf } from "../environment/frames.js";

export interface ReadOptions {
  readonly generated: readonly Pick<Call, "kind" | "name">[];
  readonly harmlessReads: readonly string[];
  readonly machineFile: object | undefined;
}

/** A `Summary` of prom-client shuffles its samples now and then. */
export const KNOWN_HARMLESS = ["Math.random() in tdigest"];

/** Such as "Date.now() in luxon". It has no command, because any of several may be the first to fill a cache. */
export function nameOfRead({ caller, source, trace }: Read): string {
  return `${source} in ${ownerOf(trace) ?? caller}`;
}

/** The ways to settle a cached read. Each begins a new line. */
export function adviceFor({ generated, machineFile }: ReadOptions, read: Read): string {
  const isRepeatable = machineFile === undefined && generated.some((call) => subjectOf(call) === read.caller);
  return (
    (isRepeatable ? "\n  To test its effect, give machineFile." : "") +
    `\n  If no state or result depends on the value, add to harmlessReads: ${JSON.stringify(nameOfRead(read))}`
  );
}
