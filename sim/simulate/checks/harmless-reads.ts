/** The option `harmlessReads`: the user's verdict on a cached read that the simulator cannot judge. */

import type { Read } from "../environment/environment.js";
import { ownerOf } from "../environment/frames.js";

/** A `Summary` of prom-client shuffles its samples now and then. */
export const KNOWN_HARMLESS = ["Math.random() in tdigest"];

/** Such as "Date.now() in luxon". It has no command, because any of several may be the first to fill a cache. */
export function nameOfRead({ caller, source, trace }: Read): string {
  return `${source} in ${ownerOf(trace) ?? caller}`;
}

/** Begins a new line. */
export function harmlessAdvice(read: Read): string {
  return `\n  If no state or result depends on the value, add to harmlessReads: ${JSON.stringify(nameOfRead(read))}`;
}
