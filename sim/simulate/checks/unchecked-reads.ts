/**
 * Members that share a module cannot show that a read has no effect: to them, a value that the module keeps is a constant. So each read of
 * a clock, of randomness or of the process gives a warning, unless isolated members have made it, or it is known or declared to be harmless.
 */

import type { Machine } from "../../../host/machine/machine.js";
import { type Call, subjectOf } from "../calls.js";
import type { Read } from "../environment/environment.js";
import { captureTrace, framesOf, libraryOf, ownerOf, stackOf } from "../environment/frames.js";

const LOGGER = /pino|winston|bunyan|consola|\bdebug$|tslog|\blog(\b|g|4js|form|level|tape)/;
/** A `Summary` of prom-client shuffles its samples in tdigest. */
const METRICS = ["prom-client", "tdigest"];
/** It reads the clock even for a complete date. */
const LUXON_PARSER = /\bfromObject \(/;

interface UncheckedRead {
  readonly name: string;
  readonly caller: string;
  readonly source: string;
  readonly frames: string;
  /** It did not happen again when its call was repeated. */
  readonly isCached: boolean;
  readonly needsMachineFile: boolean;
}

/** Plain data, so a worker can send it. */
export interface ReadCoverage {
  /** By place in the code; undefined for a harmless one. */
  readonly places: Map<string, UncheckedRead | undefined>;
  /** The callers that isolated members have run, and the names of their reads. None had an effect. */
  readonly clearedCallers: Set<string>;
  readonly clearedNames: Set<string>;
  /** The reason why isolated members could not run. */
  isolationError: string | undefined;
}

interface Checked {
  readonly machine: Machine;
  readonly generated: readonly Pick<Call, "kind" | "name">[];
  readonly harmlessReads: readonly string[];
  readonly machineFile: object | undefined;
  readonly coverage: { readonly reads: ReadCoverage };
}

export function noReads(): ReadCoverage {
  return { places: new Map(), clearedCallers: new Set(), clearedNames: new Set(), isolationError: undefined };
}

export function mergeReads(one: ReadCoverage, other: ReadCoverage): ReadCoverage {
  return {
    places: new Map([...one.places, ...other.places]),
    clearedCallers: new Set([...one.clearedCallers, ...other.clearedCallers]),
    clearedNames: new Set([...one.clearedNames, ...other.clearedNames]),
    isolationError: one.isolationError ?? other.isolationError,
  };
}

/** Such as "Date.now() in luxon". It has no command, because any of several may be the first to fill a cache. */
export function nameOfRead({ caller, source, trace }: Read): string {
  return `${source} in ${ownerOf(trace) ?? caller}`;
}

export function isInLogger({ trace }: Read): boolean {
  return LOGGER.test(libraryOf(trace) ?? "");
}

/** A read without a trace must be in progress. */
export function noteRead(simulation: Checked, read: Read, isCached = false): undefined {
  const { places } = simulation.coverage.reads;
  const { caller, origin, source } = read;
  const place = `${caller} ${source} ${origin} ${isCached}`;
  if (places.has(place)) return;
  read.trace ??= captureTrace();
  const [name, frames] = [nameOfRead(read), framesOf(read.trace)];
  const isHarmless = simulation.harmlessReads.includes(name) || isKnownHarmless(read, isCached);
  const unchecked = { name, caller, source, frames, isCached, needsMachineFile: needsMachineFile(simulation, read) };
  places.set(place, isHarmless ? undefined : unchecked);
}

/** One warning for all unchecked reads, with one place for each name. */
export function warningOfReads({
  clearedCallers,
  clearedNames,
  isolationError,
  places,
}: ReadCoverage): string | undefined {
  const byName = new Map<string, UncheckedRead>();
  for (const read of places.values()) {
    if (read === undefined || (clearedCallers.has(read.caller) && clearedNames.has(read.name))) continue;
    if (read.isCached || !byName.has(read.name)) byName.set(read.name, read);
  }
  const reads = [...byName.values()];
  if (reads.length === 0) return undefined;
  const lines = reads.map(
    ({ caller, frames, isCached, source }) =>
      `\n  ${caller} reads ${source}${isCached ? ", but not when the call is repeated" : ""}${frames}`,
  );
  return [
    "these reads showed no effect. But a value that a module keeps is the same for all simulated members, and differs for real ones.",
    ...lines,
    isolationError === undefined ? "" : `\n  ${isolationError}`,
    adviceOf(reads),
  ].join("");
}

/** The ways to clear a read. Each begins a new line. */
export function adviceFor(simulation: Checked, read: Read): string {
  return adviceOf([{ name: nameOfRead(read), needsMachineFile: needsMachineFile(simulation, read) }]);
}

function adviceOf(reads: readonly Pick<UncheckedRead, "name" | "needsMachineFile">[]): string {
  const names = reads.map(({ name }) => JSON.stringify(name)).join(", ");
  const isolate = "\n  To check kept values, give machineFile: the module that exports the machine.";
  const declare = `\n  If no state or result depends on a kept value, add to harmlessReads: ${names}`;
  return reads.some((read) => read.needsMachineFile) ? isolate + declare : declare;
}

function needsMachineFile({ generated, machine, machineFile }: Checked, { caller }: Read): boolean {
  const timers = Object.keys(machine.due ?? {}).map((name) => ({ kind: "command", name }) as const);
  return machineFile === undefined && ["initial()", ...[...generated, ...timers].map(subjectOf)].includes(caller);
}

function isKnownHarmless(read: Read, isCached: boolean): boolean {
  const library = libraryOf(read.trace) ?? "";
  if (library === "luxon") return !isCached && LUXON_PARSER.test(stackOf(read.trace)[1] ?? "");
  return METRICS.includes(library) || isInLogger(read);
}
