/** The status and the body for each way in which a call fails. */

import { reasonOf } from "../base/fs-errors.js";
import { isError } from "../base/realms.js";
import type { Failure } from "../client/replica/protocol.js";
import { HttpError } from "../http/http-error.js";
import { InputError, isOfAsyncSchema } from "../machine/inputs.js";
import { DataError } from "../machine/plain-data.js";
import { RaftError, StoppedError, TooLargeError } from "../node/errors.js";
import { isSlowCheck, OverloadedError } from "../replica/calls/limits.js";
import { KeyLimitError, KeyReusedError, SessionExpiredError } from "../replica/errors.js";
import { decodeOutcome, encodeError, isHandlerError } from "../replica/state/outcome.js";

const DEFINITE = [
  [SessionExpiredError, 410, "session expired"],
  [TooLargeError, 413, "too large"],
  [KeyReusedError, 422, "key reused"],
  [KeyLimitError, 429, "too many keys"],
  [OverloadedError, 503, "busy"],
  [StoppedError, 503, "shutting down"],
] as const;

const MASKED = "the call has failed on the server";

/** Returns the failure for an error, with all details of a handler's error. */
export function failureOf(error: unknown): Failure {
  const message = isError(error) ? reasonOf(error) : "the handler threw a value that is no Error";
  const handlerFailure = (): Failure => ({ status: 409, error: "handler threw", message, thrown: fieldsOf(error) });
  if (isHandlerError(error)) return handlerFailure();
  if (error instanceof HttpError)
    return { status: error.status, error: error.error, message, definite: error.definite };
  if (isCallerError(error))
    return { status: 403, error: "no permission", message: "the machine does not accept this caller", definite: true };
  if (error instanceof InputError) {
    const mark = isOfAsyncSchema(error) ? { async: true as const } : {};
    return { status: 400, error: "bad input", message, definite: true, issues: error.issues, ...mark };
  }
  if (error instanceof DataError && error.path.startsWith("input"))
    return { status: 400, error: "bad request", message, definite: true };
  if (isSlowCheck(error)) return { status: 503, error: "not applied", message, definite: true, slow: true };
  if (!(error instanceof RaftError)) return handlerFailure();
  if (!error.definite) return { status: 504, error: "outcome unknown", message, definite: false };
  const [, status, name] = DEFINITE.find(([kind]) => error instanceof kind) ?? [undefined, 503, "not applied"];
  return { status, error: name, message, definite: true };
}

/**
 * Reduces the failure of a handler to the name and the code of its error, and perhaps its message. The rest may quote
 * stored data.
 */
export function mask({ error, status, thrown = {} }: Failure, keepsMessage = false): Failure {
  const all = "name" in thrown ? thrown : (Object(thrown["value"]) as Record<string, unknown>);
  const { code, name } = all;
  const message = keepsMessage && typeof all["message"] === "string" ? all["message"] : MASKED;
  const fields = typeof code === "string" || typeof code === "number" ? { code } : {};
  const masked = { name: typeof name === "string" ? name : "Error", message, ...fields };
  return { status, error, message, thrown: masked };
}

/** Whether the machine's schema has refused the caller, or the caller is not plain data. */
export function isCallerError(error: unknown): boolean {
  if (isHandlerError(error)) return false;
  return (error instanceof InputError || error instanceof DataError) && error.path.startsWith("caller");
}

/** The fields of a handler's error, as a retry of its command would get them. */
function fieldsOf(thrown: unknown): Record<string, unknown> {
  const { error } = decodeOutcome(encodeError(thrown)) as { error: unknown };
  return isError(error) ? { ...error } : { value: error };
}
