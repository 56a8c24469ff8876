/**
 * The form of a {@link ClusterError} between nodes. A node asks for it with `Accept`, unless it only relays a client's request and
 * its response. The body is `{code, message, definite, limit?}`.
 *
 * The error of a relayed request has the client's form, which {@link decodeRelayed} reads.
 */

import * as v from "#included/valibot";
import { DEFINITE_HEADER } from "../../client/headers.js";
import { type HttpError, LIMIT_HEADER } from "../../http/http-error.js";
import { type BufferedResponse, jsonResponse } from "../../http/response.js";
import { CLUSTER_ERROR_CODES, ClusterError } from "./cluster-error.js";
import type { MemberResponse } from "./forwarding.js";

export const CLUSTER_ERROR_TYPE = "application/vnd.metalraft.cluster-error+json";

/** The schema of an error code. An unknown code, from a later release, becomes "internal error". */
const codeSchema = v.fallback(v.picklist(CLUSTER_ERROR_CODES), "internal error");
const errorSchema = v.object({
  code: codeSchema,
  message: v.string(),
  definite: v.boolean(),
  limit: v.optional(v.number()),
});
const relayedSchema = v.object({ error: v.string(), message: v.string(), definite: v.boolean() });

/** Encodes an error for another node. The status and the headers tell its leader router whether to retry. */
export function encodeError(
  { code, definite, limit, message }: ClusterError,
  status: number,
  headers: BufferedResponse["headers"] = {},
): BufferedResponse {
  const all = { ...headers, "content-type": CLUSTER_ERROR_TYPE, [DEFINITE_HEADER]: String(definite) };
  return jsonResponse(status, { code, message, definite, limit }, all);
}

/** The error with which another node has responded. If it cannot be read, the request's outcome is unknown. */
export function decodeError(response: MemberResponse): ClusterError {
  try {
    const json: unknown = JSON.parse(response.body.toString());
    if (response.headers["content-type"] !== CLUSTER_ERROR_TYPE) return decodeRelayed(json, response);
    const { code, definite, limit, message } = v.parse(errorSchema, json);
    return new ClusterError(code, message, definite, limit);
  } catch {
    const message = `another node's response (${response.status}) cannot be read: run the same release on all nodes`;
    return new ClusterError("internal error", message, false);
  }
}

function decodeRelayed(json: unknown, { headers, status }: MemberResponse): ClusterError {
  return fromHttp({ ...v.parse(relayedSchema, json), headers, status });
}

/** Converts an error of the HTTP layer, such as a denied login, for the node that sent the request. */
export function fromHttp(
  http: Pick<HttpError, "definite" | "headers" | "message" | "status"> & { readonly error: string },
): ClusterError {
  const { definite, error, headers, message, status } = http;
  const code = error === "bad change" && status === 409 ? "member exists" : v.parse(codeSchema, error);
  const limit = headers[LIMIT_HEADER];
  return new ClusterError(code, message, definite, limit === undefined ? undefined : Number(limit));
}
