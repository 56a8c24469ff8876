/** The goals that all runs together must reach, so that a green test means something. It is plain data, so a worker can send it. */

import type { Finding } from "./finding.js";
import { type UncheckedReads, warningOfReads } from "./unchecked-reads.js";

/** The goals that are still open, by name, each with its last obstacle. */
export interface Coverage {
  /** Conditions that were never true. */
  readonly sometimes: Map<string, string>;
  /** Generated calls and timers that never returned. */
  readonly calls: Map<string, string>;
  readonly reads: UncheckedReads;
  /** The warning that the isolated members of the command line could not run. */
  isolationWarning?: string | undefined;
}

export function openGoals(sometimes: string[], generated: string[], timers: string[]): Coverage {
  const entries = (names: string[], obstacle: string) => names.map((name) => [name, obstacle] as const);
  return {
    sometimes: new Map(entries(sometimes, "")),
    calls: new Map([
      ...entries(timers, "it was never due"),
      ...entries(generated, "no earlier call had what its generator asks of past"),
    ]),
    reads: new Map(),
  };
}

/** The goals that neither has reached. */
export function mergeCoverage(one: Coverage, other: Coverage): Coverage {
  const common = (part: "sometimes" | "calls") => new Map([...other[part]].filter(([name]) => one[part].has(name)));
  return {
    sometimes: common("sometimes"),
    calls: common("calls"),
    reads: new Map([...one.reads, ...other.reads]),
    isolationWarning: one.isolationWarning ?? other.isolationWarning,
  };
}

export function warningsOf({ calls, isolationWarning, reads }: Coverage): { code: string; text: string }[] {
  const ofReads = warningOfReads(reads);
  return [
    ...[...calls].map(([name, obstacle]) => ({
      code: "never-succeeded",
      text: `"${name}" never succeeded, so it is hardly tested: ${obstacle}`,
    })),
    ...(ofReads === undefined ? [] : [{ code: "unchecked-read", text: ofReads }]),
    ...(isolationWarning === undefined ? [] : [{ code: "unchecked-read", text: isolationWarning }]),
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
