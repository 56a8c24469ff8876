/**
 * A refused request: an HTTP status and a JSON body {error, message, definite}. `definite` is the promise that
 * matters to a client. True: the request changed nothing and never will, so it may be sent again. False: it may or
 * may not have taken effect.
 */

/** The short names of errors, for programs. */
export type HttpErrorName =
  | "bad request"
  | "no certificate"
  | "not logged in"
  | "no permission"
  | "not found"
  | "method not allowed"
  | "precondition failed"
  | "too large"
  | "too slow"
  | "full"
  | "not implemented"
  | "internal error"
  | "no leader"
  | "not leader"
  | "unreachable leader"
  | "unreachable board"
  | "unreachable member"
  | "busy"
  | "shutting down"
  | "key reused"
  | "not ready"
  | "not applied"
  | "transferring"
  | "transfer failed"
  | "change pending"
  | "not caught up"
  | "unknown node"
  | "no quorum"
  | "no voter"
  | "bad change"
  | "snapshot failed"
  | "no state"
  | "wrong cluster"
  | "compacted"
  | "outcome unknown";

/** Seconds after which a refused client may try again: about the length of an election. */
export const RETRY_AFTER_SECONDS = 1;

/** The header that gives the limit which a request has exceeded, in bytes. */
export const LIMIT_HEADER = "metalraft-limit";

export class HttpError extends Error {
  override readonly name = "HttpError";

  constructor(
    readonly status: number,
    readonly error: HttpErrorName,
    message: string,
    readonly definite: boolean,
    /** Further headers of the response. */
    readonly headers: Readonly<Record<string, string>> = {},
  ) {
    super(message);
  }
}

/** 400: the request cannot be understood. */
export function badRequest(message: string): HttpError {
  return new HttpError(400, "bad request", message, true);
}

/** 401: the request lacks valid credentials. */
export function notLoggedIn(message: string): HttpError {
  return new HttpError(401, "not logged in", message, true, { "www-authenticate": 'Bearer realm="metalraft"' });
}

/** 405: the resource exists, but does not support this method. */
export function methodNotAllowed(method: string, allowed: readonly string[]): HttpError {
  const allow = allowed.join(", ");
  return new HttpError(405, "method not allowed", `${method} does not apply here: use ${allow}`, true, { allow });
}

/** 408: the request did not arrive in time. */
export function tooSlow(): HttpError {
  return new HttpError(408, "too slow", "the request took too long to arrive: send it again", true);
}

/** 400: the body ended early, or was malformed. */
export function cutShort(): HttpError {
  return badRequest("the body was cut short");
}

/** 400: the application's server has consumed the body. A repeat would not help, and it must not pass for a call without input. */
export function bodyConsumed(): HttpError {
  return badRequest("the server has read the body before the handler: mount the handler before its body parsers");
}

/**
 * 503: the memory for clients is used up.
 * @param held its size in bytes
 */
export function noRoom(held: number): HttpError {
  return unavailable("busy", `requests under way hold ${held} bytes already, as much as is allowed`);
}

/** 413 or 431: a body has more bytes than a log entry has room for, or a header is too long. */
export function tooLarge(what: string, limit: number, status: 413 | 431 = 413): HttpError {
  const message = `${what} is longer than the limit of ${limit} bytes`;
  return new HttpError(status, "too large", message, true, { [LIMIT_HEADER]: String(limit) });
}

/** 507: the store would become larger than the cluster's boards can hold. */
export function storeFull(limit: number): HttpError {
  const message = `the store would have more than the ${limit} bytes that the boards of this cluster hold: delete keys first`;
  return new HttpError(507, "full", message, true, { [LIMIT_HEADER]: String(limit) });
}

/** 503: the request had no effect, and may be sent again. */
export function unavailable(error: HttpErrorName, message: string): HttpError {
  return new HttpError(503, error, message, true);
}
