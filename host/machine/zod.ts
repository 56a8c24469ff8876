/**
 * Runs a schema of zod. Its Standard Schema entry first tries the schema synchronously, and drops the promise of an asynchronous check. That
 * check then runs twice, and its first rejection ends the process.
 */

import { isPromise, type MaybePromise } from "./machine.js";
import type { InputSchema, SchemaIssue, SchemaResult } from "./schema.js";
import { handleLostRejections } from "./zod-rejections.js";

interface Payload {
  readonly value: unknown;
  /** They have no messages yet. */
  readonly issues: readonly unknown[];
}

interface ZodSchema extends InputSchema<unknown, unknown> {
  safeParseAsync?(value: unknown): Promise<{ data?: unknown; error?: { issues: readonly SchemaIssue[] } }>;
  /** From zod 4 on. Only this entry allows asynchronous checks, and stays synchronous without them. */
  readonly _zod?: { run?(payload: Payload, context: { async: true }): MaybePromise<Payload> };
}

const asynchronous = new WeakSet<ZodSchema>();

export function validateWithZod(schema: ZodSchema, value: unknown): MaybePromise<SchemaResult> {
  handleLostRejections(schema);
  if (schema.safeParseAsync === undefined) return schema["~standard"].validate(value);
  if (schema._zod?.run === undefined || asynchronous.has(schema)) return parseAsync(schema, value);
  const payload = schema._zod.run({ value, issues: [] }, { async: true });
  // A refused value is checked again, for the messages.
  if (!isPromise(payload))
    return payload.issues.length === 0 ? { value: payload.value } : schema["~standard"].validate(value);
  asynchronous.add(schema);
  return payload.then((done) => (done.issues.length === 0 ? { value: done.value } : parseAsync(schema, value)));
}

async function parseAsync(schema: ZodSchema, value: unknown): Promise<SchemaResult> {
  const parsed = await schema.safeParseAsync?.(value);
  return parsed?.error === undefined ? { value: parsed?.data } : { issues: parsed.error.issues };
}
