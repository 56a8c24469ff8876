/** The errors of the cluster, as errors of `/v1`. */

import { HttpError, LIMIT_HEADER } from "../../http/http-error.js";
import type { ClusterError, ClusterErrorCode } from "./cluster-error.js";

const STATUS: Readonly<Record<ClusterErrorCode, number>> = {
  "bad request": 400,
  "not logged in": 401,
  "no permission": 403,
  "not found": 404,
  "unknown node": 404,
  "too slow": 408,
  "change pending": 409,
  "not caught up": 409,
  "transfer failed": 409,
  "no quorum": 409,
  "snapshot failed": 409,
  "member exists": 409,
  "too large": 413,
  "wrong cluster": 421,
  "no voter": 422,
  "bad change": 422,
  "internal error": 500,
  "no leader": 503,
  "not leader": 503,
  "unreachable leader": 503,
  "not ready": 503,
  transferring: 503,
  busy: 503,
  "shutting down": 503,
  "no state": 503,
  "outcome unknown": 504,
  full: 507,
};

/** The challenge that makes browsers ask for a name and password. Tokens are accepted too. */
export const CHALLENGE = { "www-authenticate": 'Basic realm="metalraft", charset="UTF-8"' };

export function fromCluster({ code, definite, limit, message }: ClusterError): HttpError {
  const headers = {
    ...(code === "not logged in" && CHALLENGE),
    ...(limit !== undefined && { [LIMIT_HEADER]: String(limit) }),
  };
  return new HttpError(STATUS[code], code === "member exists" ? "bad change" : code, message, definite, headers);
}
