/**
 * Runs a schema of zod. Its Standard Schema entry first tries the schema synchronously, and drops the promise of an asynchronous check. That
 * check then runs twice, and its first rejection ends the process.
 */

import { isPromise, type MaybePromise } from "./machine.js";
import type { InputSchema, SchemaIssue, SchemaResult } from "./schema.js";
import { handleLostRejections, hasAsyncFunction, runOnTrial } from "./zod-rejections.js";

interface Payload {
  readonly value: unknown;
  /** The issues that zod has found, still without their messages. */
  readonly issues: readonly unknown[];
}

interface ZodSchema extends InputSchema<unknown, unknown> {
  safeParseAsync?(value: unknown): Promise<{ data?: unknown; error?: { issues: readonly SchemaIssue[] } }>;
  /** The internal entry of zod 4. Only this one allows asynchronous checks, and stays synchronous without them. */
  readonly _zod?: { run?(payload: Payload, context: { async: true }): MaybePromise<Payload> };
}

/** Whether each schema is synchronous. It has no entry until it has accepted a value or returned a promise. */
const modes = new WeakMap<ZodSchema, "synchronous" | "asynchronous">();

export function validateWithZod(schema: ZodSchema, value: unknown): MaybePromise<SchemaResult> {
  const { _zod: internals } = schema;
  if (internals?.run === undefined || schema.safeParseAsync === undefined || modes.get(schema) === "asynchronous") {
    markAsynchronous(schema);
    return schema.safeParseAsync === undefined ? schema["~standard"].validate(value) : parseAsync(schema, value);
  }
  const run = () => (internals as Required<typeof internals>).run({ value, issues: [] }, { async: true });
  const payload = modes.has(schema) ? run() : runOnTrial(schema, run);
  if (isPromise(payload)) {
    markAsynchronous(schema);
    return payload.then((done) => (done.issues.length === 0 ? { value: done.value } : parseAsync(schema, value)));
  }
  // A refused value is checked again, for the messages.
  if (payload.issues.length > 0) return schema["~standard"].validate(value);
  if (!modes.has(schema)) {
    modes.set(schema, "synchronous");
    // This value has not reached the function, but the next one may.
    if (hasAsyncFunction(schema)) handleLostRejections(schema);
  }
  return { value: payload.value };
}

function markAsynchronous(schema: ZodSchema): void {
  if (modes.get(schema) !== "asynchronous") handleLostRejections(schema);
  modes.set(schema, "asynchronous");
}

async function parseAsync(schema: ZodSchema, value: unknown): Promise<SchemaResult> {
  const parsed = await schema.safeParseAsync?.(value);
  return parsed?.error === undefined ? { value: parsed?.data } : { issues: parsed.error.issues };
}
