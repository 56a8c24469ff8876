/**
 * The file format of all traces: JSON lines. The files may come from anywhere, so each line is checked against a
 * schema.
 */

import * as v from "#included/valibot";
import type { TextLine } from "../../host/base/text.js";
import { PlanLimit } from "../../host/core/abi.js";

/** Thrown for a trace that cannot be read, or whose steps do not apply. */
export class TraceError extends Error {
  override readonly name = "TraceError";
}

/** The end of the error for an exact trace whose replay differs: the likely causes, and what to do. */
export const CHANGED =
  'it was changed or cut short, or another version wrote it. If you removed lines by hand, set "exact":false in its first line';

interface Ending {
  readonly digest: string;
  readonly rule: string | null;
}

/** The error for an exact trace whose replay ends with another digest or rule than the trace records. */
export function endsOtherwise(now: Ending, said: Ending): TraceError {
  const [ends, says] = [now, said].map(({ digest: at, rule }) => `digest ${at}, ${rule ?? "no rule broken"}`);
  return new TraceError(`${ends}, and the trace says ${says}: ${CHANGED}`);
}

/** The schema of a header's version, which accepts only the one that this code reads and writes. */
export function version<const Version extends number>(known: Version) {
  return v.literal(known, ({ received }) => `this is version ${received} of the format, and ${known} is known here`);
}

export const whole = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
export const positive = v.pipe(whole, v.minValue(1));
export const sha256 = v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/));
export const digest = v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/));

/** The capacities of nodes: the whole plan except their identity. */
export const capacitySchema = v.object({
  nodes: v.pipe(positive, v.maxValue(PlanLimit.NODES)),
  windowEntries: whole,
  windowBytes: whole,
  maxMessage: whole,
  inflightMessages: whole,
  inflightBytes: whole,
  uncommittedBytes: whole,
  addressBytes: whole,
  electionTimeout: whole,
  electionJitter: whole,
  heartbeat: whole,
  keepEntries: whole,
  leaseDrift: whole,
  quiesceRounds: whole,
});

/** By the first key of a header, what such a trace is of, and how to run it. For the error about a wrong kind. */
const READERS = {
  metalraftTrace: "a cluster of cores: leave out --host",
  metalraftHostTrace: "a cluster of hosts: add --host",
} as const;

/**
 * Parses a trace's first line, which determines the format of the others.
 * @throws {TraceError} that names the file
 */
export function parseHeader<Schema extends v.GenericSchema>(
  schema: Schema,
  line: TextLine | undefined,
  name: string,
  mark: keyof typeof READERS,
): v.InferOutput<Schema> {
  if (line === undefined) throw new TraceError(`${name} is empty: metalraft sim --record FILE writes a trace`);
  for (const [other, reader] of Object.entries(READERS)) {
    if (other !== mark && line.text.startsWith(`{"${other}":`))
      throw new TraceError(`${name} is the trace of ${reader}`);
  }
  return parseLine(schema, line.text, `${name}, line ${line.number} (the header)`);
}

/** Parses one line of a trace. Throws a {@link TraceError} that names the line as `where`. */
export function parseLine<Schema extends v.GenericSchema>(
  schema: Schema,
  line: string,
  where: string,
): v.InferOutput<Schema> {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    throw new TraceError(`${where}: this is not JSON: ${line.slice(0, 60)}`);
  }
  const result = v.safeParse(schema, value);
  if (result.success) return result.output;
  const [issue] = result.issues;
  const path = v.getDotPath(issue);
  throw new TraceError(`${where}: ${path === null ? "" : `${path}: `}${issue.message}`);
}
