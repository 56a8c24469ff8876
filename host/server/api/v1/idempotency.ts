/**
 * `Idempotency-Key`: a write that is sent again with the same key, to any node and under any leader, is applied once,
 * and gets the first response again. docs/adr/R20-client-request-semantics.md says what keys promise.
 */

import { badRequest, HttpError } from "../../../http/http-error.js";
import type { BufferedResponse } from "../../../http/response.js";
import type { KvResult } from "../../../kv/machine.js";
import type { KvStoreResult } from "../../../kv/store.js";
import { KEYED_HINT, outcomeUnknown } from "../../../port/cluster/cluster-error.js";
import type { RequestContext } from "../../../port/net/http/route.js";
import { checkIdempotencyKey } from "../../../session/envelope.js";
import { IDEMPOTENCY_HEADER } from "../../cluster/forwarder.js";

/** The header that is "true" on a replayed response. */
const REPLAYED_HEADER = "metalraft-replayed";
/** The `Retry-After` value when there is no room for another idempotency key. */
const RETRY_AFTER_SECONDS = 5;

/**
 * The idempotency key of a request; undefined if it has none.
 * @throws {HttpError} if it is not a valid key
 */
export function idempotencyKeyOf({ request }: Pick<RequestContext, "request">): string | undefined {
  const given = request.headers[IDEMPOTENCY_HEADER];
  if (given === undefined) return undefined;
  const key = Array.isArray(given) ? given.join(", ") : given;
  const problem = checkIdempotencyKey(key);
  if (problem !== undefined) throw badRequest(`the header Idempotency-Key: ${problem}`);
  return key;
}

/** Refuses an `Idempotency-Key` header on a request that would ignore it. */
export function refuseIdempotencyKey(context: Pick<RequestContext, "request">): void {
  if (idempotencyKeyOf(context) === undefined) return;
  throw badRequest(
    "Idempotency-Key is for single keys without a lease, and for transactions of puts and deletes only: in a transaction, compare " +
      "what must not be done twice",
  );
}

/**
 * The response to a command with an idempotency key.
 * @param uncertain whether an earlier attempt may still apply it
 * @param toResponse makes the response from the result
 */
export function idempotentResponse(
  { response }: KvResult & { readonly kind: "session" },
  uncertain: boolean,
  toResponse: (result: KvStoreResult) => BufferedResponse,
): BufferedResponse {
  if (response.kind === "applied") {
    const first = toResponse(response.result);
    return response.replayed ? { ...first, headers: { ...first.headers, [REPLAYED_HEADER]: "true" } } : first;
  }
  if (response.kind !== "refused") throw new TypeError(`a command under a key came to "${response.kind}"`);
  switch (response.code) {
    case "key reused":
      throw new HttpError(422, "key reused", response.reason, true);
    case "too many keys":
      if (uncertain) throw outcomeUnknown(response.reason, KEYED_HINT);
      throw new HttpError(429, "busy", response.reason, true, { "retry-after": String(RETRY_AFTER_SECONDS) });
    default:
      // This program encoded and applied it, so only a bug leads here.
      throw new HttpError(500, "internal error", `${response.code}: ${response.reason}`, false);
  }
}
