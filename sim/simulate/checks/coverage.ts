/** The goals that all runs together must reach, so that a green test means something. It is plain data, so a worker can send it. */

import { adviceFor, CALLER, type Sources } from "../inputs/sources.js";
import type { Finding } from "./finding.js";
import { type UncheckedReads, warningOfReads } from "./unchecked-reads.js";

/** The goals that are still open, by name, each with its last obstacle. */
export interface Coverage {
  /** Conditions that were never true. */
  readonly sometimes: Map<string, string>;
  /** Generated calls and timers that never returned. */
  readonly calls: Map<string, string>;
  /** Calls, and {@link CALLER}, whose schema has accepted none of the values that were drawn for it. */
  readonly unmet: Map<string, string>;
  readonly reads: UncheckedReads;
  /** By code and subject. */
  readonly warnings: Map<string, Warning>;
}

interface Warning {
  readonly code: string;
  readonly text: string;
}

export function openGoals(sometimes: string[], { caller, calls, leftOut }: Sources, timers: string[]): Coverage {
  const entries = (names: Iterable<string>, obstacle: string) => [...names].map((name) => [name, obstacle] as const);
  const drawn = [...calls, [CALLER, caller] as const].filter(([, source]) => source?.schema && !source.generator);
  return {
    sometimes: new Map(entries(sometimes, "")),
    calls: new Map([
      ...entries(timers, "it was never due"),
      ...entries(calls.keys(), "no earlier call had what its generator asks of past"),
      ...leftOut,
    ]),
    unmet: new Map(drawn.map(([name]) => [name, ""])),
    reads: new Map(),
    warnings: new Map(),
  };
}

/** Keeps the first warning of a code about a subject. */
export function noteWarning({ warnings }: Coverage, code: string, subject: string, text: string): void {
  if (!warnings.has(`${code} ${subject}`)) warnings.set(`${code} ${subject}`, { code, text });
}

/** The goals that neither has reached. */
export function mergeCoverage(one: Coverage, other: Coverage): Coverage {
  const common = (part: "sometimes" | "calls" | "unmet") =>
    new Map([...other[part]].filter(([name]) => one[part].has(name)));
  return {
    sometimes: common("sometimes"),
    calls: common("calls"),
    unmet: common("unmet"),
    reads: new Map([...one.reads, ...other.reads]),
    warnings: new Map([...other.warnings, ...one.warnings]),
  };
}

export function warningsOf({ calls, reads, warnings }: Coverage): Warning[] {
  const ofReads = warningOfReads(reads);
  return [
    ...[...calls].map(([name, obstacle]) => ({
      code: "never-succeeded",
      text: `"${name}" never succeeded, so it is hardly tested: ${obstacle}`,
    })),
    ...(ofReads === undefined ? [] : [{ code: "unchecked-read", text: ofReads }]),
    ...warnings.values(),
  ];
}

export function checkCoverage({ sometimes, unmet }: Coverage): Finding | undefined {
  const refused = [...unmet].flatMap(([name, reason]) => {
    const subject = name === CALLER ? name : `"${name}"`;
    return reason === ""
      ? []
      : `${subject} needs a generator: its schema has refused every draw.\n  ${reason}\n  ${adviceFor(name)}`;
  });
  if (refused.length > 0) return { rule: "schemas are met", text: refused.join("\n") };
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
