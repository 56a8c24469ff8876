/**
 * Transactions in JSON that do more than those in the command format (txn-json.ts): they have an "else", read, set keys
 * that expire, and compare revisions.
 *
 *   {"compare": [{"key": "a", "revision": 17}],
 *    "then":    [{"put": {"key": "a", "value": "2", "lease": "7"}}, {"delete": {"prefix": "b/"}}],
 *    "else":    [{"get": {"key": "a"}}, {"list": {"prefix": "b/", "limit": 10}}]}
 *
 * The operations are applied atomically, and "results" has the result of each.
 */

import * as v from "#included/valibot";
import { badRequest } from "../../../http/http-error.js";
import { NO_END, prefixEnd } from "../../../kv/key-range.js";
import type {
  Compare,
  KeyRange,
  RangeResult,
  TxnOperation,
  TxnOperationResult,
  TxnRequest,
  TxnResult,
} from "../../../kv/types.js";
import { describeIssue } from "../../../port/net/http/json-error.js";
import { entryTexts } from "./entry-json.js";
import { base64, newKey as newKeyText, OPERATION_FORMS, text } from "./txn-json.js";

/** The schema of a key. It has no length limit, because etcd's clients may have written longer keys. */
const key = text;
const newKey = v.pipe(
  newKeyText,
  v.transform((name): Uint8Array => Buffer.from(name)),
);
const lease = v.optional(
  v.pipe(
    v.string(),
    v.regex(/^-?\d{1,19}$/, "a lease is the id that POST /v1/leases gave, as text"),
    v.transform((text) => BigInt(text)),
    v.check((id) => id === BigInt.asIntN(64, id), "the id of a lease has 64 bits and a sign"),
  ),
);
const revision = v.pipe(v.number(), v.safeInteger(), v.minValue(1));

const comparison = v.union(
  [
    v.strictObject({ key, value: text }),
    v.strictObject({ key, base64 }),
    v.strictObject({ key, absent: v.literal(true) }),
    v.strictObject({ key, revision }),
  ],
  'a comparison is {"key", and one of "value", "base64", "absent": true, "revision"}; "modIndex" only stands beside puts and deletes',
);
const operation = v.union(
  [
    v.strictObject({ get: v.strictObject({ key }) }),
    v.strictObject({
      list: v.strictObject({ prefix: text, limit: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1))) }),
    }),
    v.strictObject({ put: v.strictObject({ key: newKey, value: text, lease }) }),
    v.strictObject({ put: v.strictObject({ key: newKey, base64, lease }) }),
    v.strictObject({ delete: v.strictObject({ key }) }),
    v.strictObject({ delete: v.strictObject({ prefix: text }) }),
  ],
  OPERATION_FORMS,
);
const operations = v.optional(v.array(operation), []);
const transaction = v.strictObject({
  compare: v.optional(v.array(comparison), []),
  then: operations,
  else: operations,
});

/** Matches the fields that only rich transactions have, at any level. */
const RICH = /"(?:else|get|list|lease|prefix|revision)"\s*:/;

/**
 * Parses a rich transaction. Returns undefined for a simple one (txn-json.ts), or a body that is no transaction.
 * @throws {Error}
 */
export function richTransaction(body: Uint8Array): TxnRequest | undefined {
  let json: unknown;
  try {
    const content = new TextDecoder("utf-8", { fatal: true }).decode(body);
    if (!RICH.test(content)) return undefined;
    json = JSON.parse(content);
  } catch {
    return undefined;
  }
  return requestIn(json);
}

/**
 * Converts a transaction's JSON, rich or simple, into a store request.
 * @throws {Error}
 */
export function requestIn(json: unknown): TxnRequest {
  const result = v.safeParse(transaction, json);
  if (!result.success) throw badRequest(describeIssue(result.issues[0]));
  const { compare, else: failure, then: success } = result.output;
  return { compare: compare.map(toCompare), success: success.map(toOperation), failure: failure.map(toOperation) };
}

function toCompare(asked: v.InferOutput<typeof comparison>): Compare {
  const { key } = asked;
  const result = "equal";
  if ("value" in asked) return { key, result, target: "value", operand: asked.value };
  if ("base64" in asked) return { key, result, target: "value", operand: asked.base64 };
  if ("absent" in asked) return { key, result, target: "version", operand: 0 };
  return { key, result, target: "mod", operand: asked.revision };
}

function toOperation(asked: v.InferOutput<typeof operation>): TxnOperation {
  if ("get" in asked) return { kind: "range", request: asked.get };
  if ("list" in asked) {
    const { limit = 0, prefix } = asked.list;
    return { kind: "range", request: { ...rangeOf(prefix), limit } };
  }
  if ("delete" in asked) {
    return { kind: "deleteRange", request: "key" in asked.delete ? asked.delete : rangeOf(asked.delete.prefix) };
  }
  const { key, lease: id = 0n } = asked.put;
  return { kind: "put", request: { key, lease: id, value: "value" in asked.put ? asked.put.value : asked.put.base64 } };
}

function rangeOf(prefix: Uint8Array): KeyRange {
  return prefix.length === 0 ? { key: NO_END, end: NO_END } : { key: prefix, end: prefixEnd(prefix) };
}

/** The JSON of the results, as a sequence of short strings. */
export function* resultJson({ results, succeeded }: TxnResult, request: TxnRequest, at: number): Generator<string> {
  const done = succeeded ? request.success : request.failure;
  yield `{"revision":${at},"succeeded":${succeeded},"results":[`;
  for (const [number, result] of results.entries()) {
    if (number > 0) yield ",";
    yield* operationJson(result, done[number]);
  }
  yield "]}";
}

function* operationJson(one: TxnOperationResult, asked: TxnOperation | undefined): Generator<string> {
  if (one.kind === "deleteRange") yield JSON.stringify({ deleted: one.result.deleted });
  else if (one.kind !== "range") yield JSON.stringify({ put: true });
  else if (asked?.kind === "range" && asked.request.end !== undefined) yield* listJson(one.result);
  else {
    const [kv] = one.result.kvs;
    yield '{"get":';
    yield* kv === undefined ? ["null"] : entryTexts(kv);
    yield "}";
  }
}

function* listJson({ kvs, more }: RangeResult): Generator<string> {
  yield '{"list":[';
  let before = "";
  for (const kv of kvs) {
    yield before;
    yield* entryTexts(kv);
    before = ",";
  }
  yield `],"more":${more}}`;
}
