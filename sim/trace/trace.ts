/**
 * Traces: the settings of a run, and every step that it took. A file of JSON lines: the header, then one step per line.
 */

import * as v from "#included/valibot";
import { linesOf } from "../../host/base/text.js";
import { type Draw, FAULTS, LATER_DRAWS, RARER_FAULTS, WEIGHTS } from "../core-world/faults/faults.js";
import { MAX_NODES, MEMBERSHIPS, type Settings } from "../core-world/settings.js";
import { type Step, stepSchema, type TraceStep } from "../core-world/step.js";
import {
  capacitySchema,
  digest,
  parseHeader,
  parseLine,
  positive,
  sha256,
  TraceError,
  version,
  whole,
} from "./json-lines.js";

/** The version of the format that this code writes and reads. */
const FORMAT = 1;
/** The most steps in a trace file; a run of millions of actions is repeated by its seed instead. */
const MAX_STEPS = 20_000_000;

export interface Trace {
  readonly settings: Settings;
  /** sha256 of the core that was run. */
  readonly core: string;
  /**
   * Whether the trace has everything that the run did, so that every step must apply again. Otherwise steps were
   * removed, and one that does not apply is skipped.
   */
  readonly exact: boolean;
  /** The digest of the run after its last step, on the core that was run. */
  readonly digest: string;
  readonly rule: string | null;
  readonly steps: readonly TraceStep[];
}

const draws = Object.keys(WEIGHTS) as Draw[];

function weightOf(draw: Draw) {
  if (LATER_DRAWS.includes(draw)) return v.optional(whole, 0);
  return RARER_FAULTS.some((rarer) => rarer === draw) ? v.optional(whole, WEIGHTS[draw]) : whole;
}

const settingsSchema = v.object({
  seed: whole,
  nodes: v.pipe(positive, v.maxValue(MAX_NODES)),
  steps: positive,
  faults: v.array(v.picklist(FAULTS)),
  /** The weight of each kind of step. A kind that an older trace does not list was not drawn in it. */
  weights: v.object(Object.fromEntries(draws.map((draw) => [draw, weightOf(draw)])) as Record<Draw, typeof whole>),
  capacity: capacitySchema,
  membership: v.picklist(MEMBERSHIPS),
  askInvariants: v.boolean(),
  liveness: v.boolean(),
  /** Whether the clients use sessions. Traces of runs without sessions may omit this. */
  sessions: v.optional(v.boolean(), false),
});

const headerSchema = v.object({
  metalraftTrace: version(FORMAT),
  core: sha256,
  exact: v.boolean(),
  digest,
  rule: v.nullable(v.string()),
  settings: settingsSchema,
});

const lineSchema = v.intersect([stepSchema, v.object({ hold: v.optional(v.boolean()) })]);

/** Formats a trace as the text of its file. */
export function formatTrace({ steps, core, digest, exact, rule, settings }: Trace): string {
  const header = { metalraftTrace: FORMAT, core, exact, digest, rule, settings };
  const lines = steps.map(({ hold, step }) => JSON.stringify(hold ? { ...step, hold } : step));
  return `${[JSON.stringify(header), ...lines].join("\n")}\n`;
}

/** Parses the text of a trace. Throws a {@link TraceError} that names the bad line. */
export function parseTrace(text: string, name: string): Trace {
  const [first, ...lines] = linesOf(text);
  if (lines.length > MAX_STEPS)
    throw new TraceError(`${name} has ${lines.length} lines, but the limit is ${MAX_STEPS}`);
  const { metalraftTrace: _, ...header } = parseHeader(headerSchema, first, name, "metalraftTrace");
  const steps = lines.map((line) => {
    const { hold = false, ...step } = parseLine(lineSchema, line.text, `${name}, line ${line.number}`);
    return { step: step as Step, hold };
  });
  return { ...header, steps };
}
