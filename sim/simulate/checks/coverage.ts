/** The goals that all runs together must reach, so that a green test means something. It is plain data, so a worker can send it. */

import type { Machine } from "../../../host/machine/machine.js";
import { adviceFor, CALLER, type Call } from "../calls.js";
import type { Finding } from "./finding.js";
import { type InputPart, mergeParts } from "./input-parts.js";
import type { UncheckedReads } from "./unchecked-reads.js";

/** The goals that no run has reached yet, by name, each with the last reason why it was missed. */
export interface Coverage {
  /** The `sometimes` conditions that were never true. */
  readonly sometimes: Map<string, string>;
  /** Generated calls and timers that never succeeded. */
  readonly calls: Map<string, string>;
  /** Calls, and {@link CALLER}, whose schema has accepted none of the values that were drawn for it. */
  readonly unmet: Map<string, string>;
  /** Calls whose tag function has not returned a list yet. */
  readonly tags: Map<string, string>;
  /** For each call's name, one of its refusals. */
  readonly refusals: Map<string, string>;
  /** The parts of the inputs, by call and for {@link CALLER}, where all values come from the schema. */
  readonly parts: Map<string, InputPart>;
  /** Why a real member would refuse to start. It is reported last, because a failing run explains more. */
  readonly startRefusal?: string | undefined;
  /** Whether no handler has run yet. */
  lacksCalls: boolean;
  /** A solo search with fewer commands than this was far too short. */
  minSoloCommands: number;
  readonly reads: UncheckedReads;
  /** The warnings so far, by code and subject. */
  readonly warnings: Map<string, Warning>;
}

export interface Warning {
  readonly code: string;
  readonly text: string;
}

type Source = Partial<Record<"generator" | "schema", unknown>>;

/** The part of `Sources` in inputs/sources.ts that coverage needs. The checks do not import that file. */
interface Sources {
  readonly calls: ReadonlyMap<string, Source>;
  readonly caller: Source | undefined;
  readonly leftOut: ReadonlyMap<string, string>;
  readonly withoutValue: readonly string[];
}

export function openGoals(sometimes: string[], sources: Sources, machine: Machine, needsNoCall: boolean): Coverage {
  const { due = {}, tags = {} } = machine;
  const { caller, calls, leftOut, withoutValue } = sources;
  const entries = (names: Iterable<string>, obstacle: string) => [...names].map((name) => [name, obstacle] as const);
  const drawn = [...calls, [CALLER, caller] as const].filter(([, source]) => source?.schema && !source.generator);
  return {
    sometimes: new Map(entries(sometimes, "")),
    calls: new Map([
      ...entries(Object.keys(due), "it was never due"),
      ...entries(calls.keys(), "no earlier call had what its generator asks of past"),
      ...leftOut,
    ]),
    unmet: new Map(drawn.map(([name]) => [name, ""])),
    tags: new Map(Object.keys(tags).map((name) => [name, `no solo run has called it. ${adviceFor(name)}`])),
    refusals: new Map(),
    parts: new Map(),
    lacksCalls: calls.size > 0 || !needsNoCall,
    minSoloCommands: 0,
    reads: new Map(),
    warnings: new Map(withoutValue.map((text) => [text, { code: "missing-input", text }])),
  };
}

/** Notes that a handler has run. A query does not count if the test generates commands. */
export function noteCall(coverage: Coverage, kind: Call["kind"], generated: readonly Pick<Call, "kind">[]): void {
  coverage.lacksCalls &&= kind === "query" && generated.some((call) => call.kind === "command");
}

/** Keeps the first warning of a code about a subject. */
export function noteWarning({ warnings }: Coverage, code: string, subject: string, text: string): void {
  if (!warnings.has(`${code} ${subject}`)) warnings.set(`${code} ${subject}`, { code, text });
}

/** Merges two coverages: a goal stays open only if neither has reached it. */
export function mergeCoverage(one: Coverage, other: Coverage): Coverage {
  const common = (part: "sometimes" | "calls" | "unmet" | "tags") =>
    new Map([...other[part]].filter(([name]) => one[part].has(name)));
  return {
    sometimes: common("sometimes"),
    calls: common("calls"),
    unmet: common("unmet"),
    tags: common("tags"),
    refusals: new Map([...one.refusals, ...other.refusals]),
    parts: mergeParts(one.parts, other.parts),
    startRefusal: one.startRefusal,
    lacksCalls: one.lacksCalls && other.lacksCalls,
    minSoloCommands: Math.max(one.minSoloCommands, other.minSoloCommands),
    reads: new Map([...one.reads, ...other.reads]),
    warnings: new Map([...other.warnings, ...one.warnings]),
  };
}

export function checkCoverage(coverage: Coverage): Finding | undefined {
  const { calls, lacksCalls, refusals, sometimes, startRefusal, unmet } = coverage;
  if (startRefusal !== undefined) return { rule: "members start", text: `no member would start: ${startRefusal}.` };
  const refused = [...unmet].flatMap(([name, reason]) => {
    const subject = name === CALLER ? name : `"${name}"`;
    return reason === ""
      ? []
      : `${subject} needs a generator: its schema has refused every draw.\n  ${reason}\n  ${adviceFor(name)}`;
  });
  if (refused.length > 0) return { rule: "schemas are met", text: refused.join("\n") };
  if (lacksCalls) {
    const causes = [...calls].map(([name, obstacle]) => {
      return `\n  "${name}": ${refusals.has(name) ? `a schema ${refusals.get(name)}` : obstacle}`;
    });
    const cause = causes.join("") || "\n  No generator, example or program has made a call.";
    return { rule: "calls are made", text: `no command has run, so nothing was tested.${cause}` };
  }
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
