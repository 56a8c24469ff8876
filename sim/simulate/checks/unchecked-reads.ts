/**
 * No run proves that a read is harmless: members try only some values, and a value that their shared module keeps looks like a constant. So
 * each read of a clock, of randomness or of the process gives a warning, unless it is known or declared to be harmless.
 */

import { type Call, subjectOf } from "../calls.js";
import type { Read } from "../environment/environment.js";
import { captureTrace, framesOf, libraryOf, ownerOf, stackOf } from "../environment/frames.js";

/** Loggers, caches and metrics, whose reads cause no warning. prom-client's `Summary` shuffles samples in tdigest. */
const HARMLESS_PACKAGES = [
  ...["bunyan", "consola", "debug", "log4js", "logform", "pino", "tslog", "winston"],
  ...["lru-cache", "prom-client", "tdigest"],
];
/** Matches luxon's parser in a stack trace. It reads the clock even for a complete date. */
const LUXON_PARSER = /\bfromObject \(/;

interface UncheckedRead extends Pick<Read, "caller" | "source"> {
  readonly name: string;
  readonly frames: string;
  readonly needsMachineFile: boolean;
}

/** The reads of clocks, randomness or the process, by their place in the code; undefined for a harmless one. */
export type UncheckedReads = Map<string, UncheckedRead | undefined>;

interface Checked {
  readonly generated: readonly Pick<Call, "kind" | "name">[];
  readonly harmlessReads: readonly string[];
  readonly machineFile: object | undefined;
  readonly coverage: { readonly reads: UncheckedReads };
}

/** A read's name, such as "Date.now() in luxon". It names no command, as any may be the first to fill a cache. */
function nameOfRead({ caller, source, trace }: Read): string {
  return `${source} in ${ownerOf(trace) ?? caller}`;
}

/** Records a read for a later warning, unless it is harmless. A read without a trace must still be in progress. */
export function noteRead(simulation: Checked, read: Read): void {
  const { coverage } = simulation;
  const place = `${read.caller} ${read.source} ${read.origin}`;
  if (coverage.reads.has(place)) return;
  read.trace ??= captureTrace();
  coverage.reads.set(place, isHarmless(simulation, read) ? undefined : describeRead(simulation, read));
}

export function warningOfReads(unchecked: UncheckedReads): string | undefined {
  const reads = distinctReads(unchecked);
  if (reads.length === 0) return undefined;
  const names = [...new Set(reads.map(({ name }) => JSON.stringify(name)))].join(", ");
  return [
    "these reads showed no effect, but runs try only some of the values that real members get.",
    ...reads.map(textOf),
    "If a state or a result depends on one, use context.now, context.random() or the input.",
    ...(reads.some((read) => read.needsMachineFile)
      ? ["If a module keeps a value, give machineFile to test its effect."]
      : []),
    `If no state or result depends on a read, add to harmlessReads: ${names}`,
  ].join("\n  ");
}

/** A hint that lists the reads, for a disagreement that a module's variable causes, such as a pool of random bytes. */
export function hintOfReads(unchecked: UncheckedReads): string {
  const texts = distinctReads(unchecked).map(textOf);
  return texts.length === 0 ? "" : ["", "A module may keep a value that was read:", ...texts].join("\n  ");
}

function describeRead({ generated, machineFile }: Checked, read: Read): UncheckedRead {
  const { caller, source, trace } = read;
  const needsMachineFile = machineFile === undefined && ["initial()", ...generated.map(subjectOf)].includes(caller);
  return { name: nameOfRead(read), caller, source, frames: framesOf(trace), needsMachineFile };
}

/** The reads with distinct stack frames. Many callers may reach the same frames, as through a helper. */
function distinctReads(unchecked: UncheckedReads): UncheckedRead[] {
  const byFrames = new Map<string, UncheckedRead>();
  for (const read of unchecked.values())
    if (read !== undefined && !byFrames.has(read.name + read.frames)) byFrames.set(read.name + read.frames, read);
  return [...byFrames.values()];
}

function textOf({ caller, frames, source }: UncheckedRead): string {
  return `${caller} reads ${source}${frames}`;
}

function isHarmless({ harmlessReads }: Checked, read: Read): boolean {
  if (harmlessReads.includes(nameOfRead(read))) return true;
  const library = libraryOf(read.trace) ?? "";
  return library === "luxon" ? LUXON_PARSER.test(stackOf(read.trace)[1] ?? "") : HARMLESS_PACKAGES.includes(library);
}
