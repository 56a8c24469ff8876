/**
 * Transactions in JSON:
 *
 *   {"compare": [{"key": "a", "value": "1"}, {"key": "b", "absent": true}, {"key": "c", "modIndex": 17}],
 *    "then":    [{"put": {"key": "a", "value": "2"}}, {"delete": {"key": "b"}}]}
 *
 * A value is text ("value", stored as UTF-8) or bytes ("base64"). "modIndexIn" and "modIndexNotIn" have a list of indexes, in
 * which 0 stands for a key that is not there. If every comparison holds, all of "then" is done, in
 * order and at once; if not, nothing is.
 */

import * as v from "#included/valibot";
import { reasonOf } from "../../../base/fs-errors.js";
import { badRequest } from "../../../http/http-error.js";
import { type KvCompare, type KvOperation, MAX_KEY_BYTES } from "../../../kv/command.js";
import { describeIssue } from "../../../port/net/http/json-error.js";
import { ANY_LENGTH, checkKey } from "./key-target.js";

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;
/** The error for a bad operation. It also lists those of rich-transaction.ts, because a misspelled one ends up here. */
export const OPERATION_FORMS =
  'an operation is {"get": {"key"}}, {"list": {"prefix"}}, {"put": {"key", "value" or "base64", perhaps "lease" as text}} or {"delete": {"key" or "prefix"}}';

function keyUpTo(bytes: number) {
  return v.pipe(
    v.string(),
    v.rawCheck(({ dataset, addIssue }) => {
      const problem = dataset.typed ? checkKey(dataset.value, bytes) : undefined;
      if (problem !== undefined) addIssue({ message: problem });
    }),
  );
}

/** The schema of a key to write, whose length is limited. */
export const newKey = keyUpTo(MAX_KEY_BYTES);
/** The schema of a key that may already exist, and so may have any length. */
const key = keyUpTo(ANY_LENGTH);
/** The schema of a text value, which it converts to UTF-8 bytes. */
export const text = v.pipe(
  v.string(),
  v.check((value) => Buffer.from(value, "utf8").toString("utf8") === value, "the text is not well-formed Unicode"),
  v.transform((value): Uint8Array => Buffer.from(value, "utf8")),
);
export const base64 = v.pipe(
  v.string(),
  v.regex(BASE64, "this is not base64 (RFC 4648, padded)"),
  v.transform((value): Uint8Array => Buffer.from(value, "base64")),
);

const modIndexes = v.pipe(v.array(v.pipe(v.number(), v.safeInteger(), v.minValue(0))), v.minLength(1));
const comparison = v.union(
  [
    v.strictObject({ key, value: text }),
    v.strictObject({ key, base64 }),
    v.strictObject({ key, absent: v.literal(true) }),
    v.strictObject({ key, modIndex: v.pipe(v.number(), v.safeInteger(), v.minValue(1)) }),
    v.strictObject({ key, modIndexIn: modIndexes }),
    v.strictObject({ key, modIndexNotIn: modIndexes }),
  ],
  'a comparison is {"key", and one of "value" (text), "base64" (bytes), "absent": true, "revision": number, ' +
    '"modIndex": number, "modIndexIn": [numbers], "modIndexNotIn": [numbers]}',
);
const operation = v.union(
  [
    v.strictObject({ put: v.strictObject({ key: newKey, value: text }) }),
    v.strictObject({ put: v.strictObject({ key: newKey, base64 }) }),
    v.strictObject({ delete: v.strictObject({ key }) }),
  ],
  OPERATION_FORMS,
);
const transaction = v.strictObject({ compare: v.optional(v.array(comparison), []), then: v.array(operation) });

export interface Transaction {
  readonly compare: readonly KvCompare[];
  readonly then: readonly KvOperation[];
}

/**
 * Reads a transaction.
 * @throws {Error} that says where it is wrong
 */
export function parseTransaction(body: Uint8Array): Transaction {
  let json: unknown;
  try {
    json = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(body));
  } catch (error) {
    throw badRequest(`the body is not JSON: ${reasonOf(error)}`);
  }
  const result = v.safeParse(transaction, json);
  if (!result.success) throw badRequest(describeIssue(result.issues[0]));
  const { compare, then } = result.output;
  return { compare: compare.map(toCompare), then: then.map(toOperation) };
}

/** Whether a transaction names a key above `MAX_KEY_BYTES`, which a command cannot hold. */
export function hasLongKey({ compare, then }: Transaction): boolean {
  return [...compare, ...then].some(({ key }) => Buffer.byteLength(key) > MAX_KEY_BYTES);
}

function toCompare(asked: v.InferOutput<typeof comparison>): KvCompare {
  const { key } = asked;
  if ("value" in asked) return { kind: "value", key, value: asked.value };
  if ("base64" in asked) return { kind: "value", key, value: asked.base64 };
  if ("absent" in asked) return { kind: "absent", key };
  if ("modIndexIn" in asked) return { kind: "modIndexIn", key, modIndexes: asked.modIndexIn };
  if ("modIndexNotIn" in asked) return { kind: "modIndexNotIn", key, modIndexes: asked.modIndexNotIn };
  return { kind: "modIndex", key, modIndex: asked.modIndex };
}

function toOperation(asked: v.InferOutput<typeof operation>): KvOperation {
  if ("delete" in asked) return { kind: "delete", key: asked.delete.key };
  const { key } = asked.put;
  return { kind: "put", key, value: "value" in asked.put ? asked.put.value : asked.put.base64 };
}

/** The JSON of a transaction. */
export function formatTransaction({ compare, then }: Transaction): string {
  return JSON.stringify({ compare: compare.map(compareJson), then: then.map(operationJson) });
}

function compareJson(compare: KvCompare): object {
  const { key } = compare;
  switch (compare.kind) {
    case "value":
      return { key, base64: Buffer.from(compare.value).toString("base64") };
    case "absent":
      return { key, absent: true };
    case "modIndex":
      return { key, modIndex: compare.modIndex };
    default:
      return { key, [compare.kind]: compare.modIndexes };
  }
}

function operationJson(operation: KvOperation): object {
  const { key } = operation;
  if (operation.kind === "delete") return { delete: { key } };
  return { put: { key, base64: Buffer.from(operation.value).toString("base64") } };
}
