/** Turns the failures that a member reports into the errors that a replica's caller would get. */

import { InputError } from "../../machine/inputs.js";
import { OutcomeUnknownError, RaftError } from "../../node/errors.js";
import { KeyLimitError, KeyReusedError } from "../../replica/errors.js";
import type { Failure } from "./protocol.js";

/** The `error` of a response from something between the client and the members, such as a proxy. */
export const NOT_FROM_REPLICA = "unexpected";

/** A member has refused the request, such as for its token, its size, or an unknown name. */
export class RequestError extends RaftError {
  override readonly name = "RequestError";
  /** False only for a command in a browser, which may have sent it twice by itself. */
  readonly definite: boolean = true;
  constructor(
    message: string,
    /** The HTTP status. */
    readonly status: number,
  ) {
    super(message);
  }
}

/** Whether a later attempt, or another member, may do better. */
export function isTransient({ error, status }: Failure): boolean {
  return status === 408 || (status === 429 && error !== "too many keys") || (status >= 500 && status !== 501);
}

/** Whether a failure says that the member serves no command or query of the requested name. */
export function isUnknownName({ error, status }: Failure): boolean {
  return status === 404 && error !== NOT_FROM_REPLICA;
}

/** Whether a command's refusal does not depend on the state or the login, which the command itself may change. */
export function isConstant({ async, error }: Failure): boolean {
  return async !== true && ["bad request", "bad input", "too large", "too many keys"].includes(error);
}

export function errorOf({ definite, error, issues, message, status, thrown }: Failure): unknown {
  if (thrown !== undefined) return "name" in thrown ? Object.assign(new Error(message), thrown) : thrown["value"];
  if (issues !== undefined) return new InputError(message, issues);
  if (error === "key reused") return new KeyReusedError(message);
  if (error === "too many keys") return new KeyLimitError(message);
  return definite === true ? new RequestError(message, status) : new OutcomeUnknownError(message);
}
