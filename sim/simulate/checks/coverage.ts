/** The goals that all runs together must reach, so that a green test means something. It is plain data, so a worker can send it. */

import { isSetting, type Read } from "../environment/environment.js";
import { framesOf } from "../environment/frames.js";
import type { Finding } from "./finding.js";
import { adviceFor, nameOfRead, type ReadOptions } from "./harmless-reads.js";

/** The goals that are still open, by name, each with its last obstacle. */
export interface Coverage {
  /** Conditions that were never true. */
  readonly sometimes: Map<string, string>;
  /** Generated calls and timers that never returned. */
  readonly calls: Map<string, string>;
  /** Reads whose effect members could not show, each with its warning. */
  readonly cachedReads: Map<string, string>;
  /** Reads that isolated members have made without an effect. They need no warning. */
  readonly clearedReads: Set<string>;
}

interface Checked extends ReadOptions {
  readonly coverage: Coverage;
}

export function openGoals(sometimes: string[], generated: string[], timers: string[]): Coverage {
  const entries = (names: string[], obstacle: string) => names.map((name) => [name, obstacle] as const);
  return {
    sometimes: new Map(entries(sometimes, "")),
    calls: new Map([
      ...entries(timers, "it was never due"),
      ...entries(generated, "no earlier call had what its generator asks of past"),
    ]),
    cachedReads: new Map(),
    clearedReads: new Set(),
  };
}

/** The goals that neither has reached. */
export function mergeCoverage(one: Coverage, other: Coverage): Coverage {
  const common = (part: "sometimes" | "calls") => new Map([...other[part]].filter(([name]) => one[part].has(name)));
  const cachedReads = new Map([...other.cachedReads, ...one.cachedReads]);
  const clearedReads = new Set([...one.clearedReads, ...other.clearedReads]);
  return { sometimes: common("sometimes"), calls: common("calls"), cachedReads, clearedReads };
}

/** A read has not happened again when its call was repeated. */
export function noteCachedRead(simulation: Checked, read: Read): void {
  const { coverage, harmlessReads } = simulation;
  const name = nameOfRead(read);
  if (coverage.cachedReads.has(name) || harmlessReads.includes(name)) return;
  coverage.cachedReads.set(
    name,
    `${read.caller} reads ${read.source}, but not when the call is repeated, so a module may keep the value. Simulated members ` +
      `share it, and real ones do not.${framesOf(read.trace)}${adviceFor(simulation, read)}`,
  );
}

/** Notes the sources that only the first of two members has read in a call. */
export function noteSkippedReads(simulation: Checked, first: readonly Read[], second: readonly Read[]): void {
  for (const read of first) {
    // It may depend on an earlier read, as the time and the id of a sampled log line do.
    const mayDepend =
      read.aspect === "clock" ? read.position > 0 : first.find(({ aspect }) => aspect === read.aspect) !== read;
    const isOptional = isSetting(read.aspect) || mayDepend;
    if (!isOptional && second.every(({ source }) => source !== read.source)) noteCachedRead(simulation, read);
  }
}

export function warningsOf({ cachedReads, calls, clearedReads }: Coverage): { code: string; text: string }[] {
  return [
    ...[...calls].map(([name, obstacle]) => ({
      code: "never-succeeded",
      text: `"${name}" never succeeded, so it is hardly tested: ${obstacle}`,
    })),
    ...[...cachedReads].filter(([name]) => !clearedReads.has(name)).map(([, text]) => ({ code: "cached-read", text })),
  ];
}

export function checkCoverage({ sometimes }: Coverage): Finding | undefined {
  const [first] = sometimes.keys();
  if (first === undefined) return undefined;
  const names = new Intl.ListFormat("en-GB").format([...sometimes.keys()].map((name) => `"${name}"`));
  const errors = [...sometimes].map(([name, error]) => (error === "" ? "" : `\n  "${name}" throws: ${error}`));
  const verb = sometimes.size === 1 ? "was" : "were";
  return {
    rule: `sometimes "${first}"`,
    text: `${names} of sometimes ${verb} never true: change the generators so that runs get there.${errors.join("")}`,
  };
}
