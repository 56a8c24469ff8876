/**
 * No run proves that a read is harmless: members try only some values, and a value that their shared module keeps looks like a constant. So
 * each read of a clock, of randomness or of the process gives a warning, unless it is known or declared to be harmless.
 */

import { type Call, subjectOf } from "../calls.js";
import type { Read } from "../environment/environment.js";
import { captureTrace, framesOf, libraryOf, ownerOf, stackOf } from "../environment/frames.js";

const LOGGERS = ["bunyan", "consola", "debug", "log4js", "logform", "pino", "tslog", "winston"];
/** A `Summary` of prom-client shuffles its samples in tdigest. */
const HARMLESS_PACKAGES = ["lru-cache", "prom-client", "tdigest"];
/** It reads the clock even for a complete date. */
const LUXON_PARSER = /\bfromObject \(/;

interface UncheckedRead extends Pick<Read, "caller" | "source"> {
  readonly name: string;
  readonly frames: string;
  /** It did not happen again when its call was repeated. */
  readonly isCached: boolean;
  readonly needsMachineFile: boolean;
}

/** By place in the code; undefined for a harmless one. */
export type UncheckedReads = Map<string, UncheckedRead | undefined>;

interface Checked {
  readonly generated: readonly Pick<Call, "kind" | "name">[];
  readonly harmlessReads: readonly string[];
  readonly machineFile: object | undefined;
  readonly coverage: { readonly reads: UncheckedReads };
}

/** Such as "Date.now() in luxon". It has no command, because any of several may be the first to fill a cache. */
export function nameOfRead({ caller, source, trace }: Read): string {
  return `${source} in ${ownerOf(trace) ?? caller}`;
}

export function isInLogger({ trace }: Read): boolean {
  return LOGGERS.includes(libraryOf(trace) ?? "");
}

/** A read without a trace must be in progress. */
export function noteRead(simulation: Checked, read: Read, isCached = false): undefined {
  const { coverage } = simulation;
  const place = `${read.caller} ${read.source} ${read.origin} ${isCached}`;
  if (coverage.reads.has(place)) return;
  read.trace ??= captureTrace();
  coverage.reads.set(
    place,
    isHarmless(simulation, read, isCached) ? undefined : describeRead(simulation, read, isCached),
  );
}

export function warningOfReads(unchecked: UncheckedReads): string | undefined {
  const reads = distinctReads(unchecked);
  if (reads.length === 0) return undefined;
  return [
    "these reads showed no effect, but runs try only some of the values that real members get.",
    ...reads.map(textOf),
    "\n  If a state or a result depends on one, use context.now, context.random() or the input.",
    adviceOf(reads),
  ].join("");
}

/** For a disagreement that a variable of the module causes, such as a library's pool of random bytes. */
export function hintOfCachedReads(unchecked: UncheckedReads): string {
  const texts = distinctReads(unchecked).flatMap((read) => (read.isCached ? textOf(read) : []));
  return texts.length === 0 ? "" : `\n  A module may keep a value that was read:${texts.join("")}`;
}

/** The ways to settle a read. Each begins a new line. */
export function adviceFor(simulation: Checked, read: Read): string {
  return adviceOf([describeRead(simulation, read, true)]);
}

function adviceOf(reads: readonly UncheckedRead[]): string {
  const names = [...new Set(reads.map(({ name }) => JSON.stringify(name)))].join(", ");
  const isolate = "\n  If a module keeps a value, give machineFile to test its effect.";
  const declare = `\n  If no state or result depends on a read, add to harmlessReads: ${names}`;
  return reads.some(({ needsMachineFile }) => needsMachineFile) ? isolate + declare : declare;
}

function describeRead({ generated, machineFile }: Checked, read: Read, isCached: boolean): UncheckedRead {
  const { caller, source, trace } = read;
  return {
    name: nameOfRead(read),
    caller,
    source,
    frames: framesOf(trace),
    isCached,
    needsMachineFile: machineFile === undefined && ["initial()", ...generated.map(subjectOf)].includes(caller),
  };
}

/** Many callers may reach the same frames, as through a helper. */
function distinctReads(unchecked: UncheckedReads): UncheckedRead[] {
  const byFrames = new Map<string, UncheckedRead>();
  for (const read of unchecked.values()) {
    if (read === undefined) continue;
    const key = read.name + read.frames;
    if (read.isCached || !byFrames.has(key)) byFrames.set(key, read);
  }
  return [...byFrames.values()];
}

/** It begins a new line. */
function textOf({ caller, frames, isCached, source }: UncheckedRead): string {
  return `\n  ${caller} reads ${source}${isCached ? ", but not when the call is repeated" : ""}${frames}`;
}

export function isHarmless({ harmlessReads }: Checked, read: Read, isCached: boolean): boolean {
  if (harmlessReads.includes(nameOfRead(read))) return true;
  const library = libraryOf(read.trace) ?? "";
  if (library === "luxon") return !isCached && LUXON_PARSER.test(stackOf(read.trace)[1] ?? "");
  return HARMLESS_PACKAGES.includes(library) || isInLogger(read);
}
