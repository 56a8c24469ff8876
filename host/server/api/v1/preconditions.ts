/**
 * `If-Match` and `If-None-Match` (RFC 9110, 13.1). A key's entity tag is the index of the log entry that last set it,
 * in quotes.
 *
 * For a write they become comparisons in its command. So the replicated store decides, and nothing can change between
 * the comparison and the write.
 */

import { badRequest, HttpError } from "../../../http/http-error.js";
import { type BufferedResponse, errorResponse } from "../../../http/response.js";
import type { KvCompare } from "../../../kv/command.js";
import type { RequestContext } from "../../../port/net/http/request-context.js";

/** The response header with the index of the log entry that last set the key. */
export const MOD_INDEX_HEADER = "metalraft-mod-index";
const LIST = /^(?:[ \t]*(?:W\/)?"[\x21\x23-\x7e\x80-\xff]*"[ \t]*(?:,|$))+$/;
const TAGS = /(W\/)?"([^"]*)"/g;

export function entityTag(modIndex: number | string): string {
  return `"${modIndex}"`;
}

/** The entity tags in a header: "any" for `*`, or else the log indexes that it lists. */
type Tags = "any" | readonly number[];

/** Parses a header's entity tags. Ignores tags that no key can have, and weak tags where only strong ones count. */
function tagsOf(context: Pick<RequestContext, "header">, name: string, counts: "strong" | "weak"): Tags | undefined {
  const text = context.header(name)?.trim();
  if (text === undefined) return undefined;
  if (text === "*") return "any";
  if (!LIST.test(text))
    throw badRequest(`${name} is ${text}: give *, or entity tags in double quotes, as ETag has them`);
  return [...text.matchAll(TAGS)]
    .filter(([, weak, tag = ""]) => /^[1-9]\d{0,15}$/.test(tag) && (counts === "weak" || weak === undefined))
    .map(([, , tag]) => Number(tag))
    .filter((index) => Number.isSafeInteger(index));
}

/**
 * The conditions of a write on its key.
 * @throws {HttpError} if no key could meet it, or the header is malformed
 */
export function comparisonsOf(context: Pick<RequestContext, "header">, key: string): KvCompare[] {
  const match = tagsOf(context, "if-match", "strong");
  const noneMatch = tagsOf(context, "if-none-match", "weak");
  if (match?.length === 0) throw preconditionFailed();
  const compare: KvCompare[] = [];
  if (match === "any") compare.push({ kind: "modIndexNotIn", key, modIndexes: [0] });
  else if (match !== undefined) compare.push(isOneOf(key, match));
  if (noneMatch === "any") compare.push({ kind: "absent", key });
  else if (noneMatch !== undefined && noneMatch.length > 0) {
    compare.push({ kind: "modIndexNotIn", key, modIndexes: noneMatch });
  }
  return compare;
}

/** The comparison for a list of tags. A single tag uses `modIndex`, which every release and board understands. */
function isOneOf(key: string, modIndexes: readonly number[]): KvCompare {
  const [modIndex = 0] = modIndexes;
  return modIndexes.length === 1 ? { kind: "modIndex", key, modIndex } : { kind: "modIndexIn", key, modIndexes };
}

/** The response to a read, given its preconditions. */
export function conditionalRead(context: RequestContext, response: BufferedResponse): BufferedResponse {
  const modIndex = response.headers[MOD_INDEX_HEADER];
  if (response.status !== 200 || modIndex === undefined) return response;
  const names = (tags: Tags) => tags === "any" || tags.includes(Number(modIndex));
  const match = tagsOf(context, "if-match", "strong");
  if (match !== undefined && !names(match)) return errorResponse(preconditionFailed());
  const noneMatch = tagsOf(context, "if-none-match", "weak");
  if (noneMatch === undefined || !names(noneMatch)) return response;
  const { "content-type": type, ...headers } = response.headers;
  return { status: 304, headers, body: "" };
}

/** The 412 error for a precondition that does not hold. */
export function preconditionFailed(headers: Readonly<Record<string, string>> = {}): HttpError {
  const message = "the key is not as If-Match or If-None-Match asks: read it again, and decide anew";
  return new HttpError(412, "precondition failed", message, true, headers);
}
