/** Which requests have an answer that is never long, so that all of it can be sent at once, whatever version of HTTP carries it. */

/** Single keys, and the same in etcd's JSON. */
const PATHS = /^\/v(?:1\/kv\/|3\/kv\/(?:range|put|deleterange|txn|compaction)$)/;
/** In etcd's JSON, a request for more than single keys has one of these names. An escape may hide them. */
const MAY_BE_LONG = ["range_end", "rangeEnd", "\\"];
/** In a transaction, each operation whose answer may have a value has one of these names. */
const READS = /[rR]ange|prev/g;
const FEW_READS = 2;

/** @param body the whole body of the request */
export function hasShortAnswer(url: string, body: Buffer): boolean {
  if (!PATHS.test(url)) return false;
  if (url.startsWith("/v1/")) return true;
  if (MAY_BE_LONG.some((text) => body.includes(text))) return false;
  return !url.endsWith("/txn") || (body.toString("latin1").match(READS)?.length ?? 0) <= FEW_READS;
}
