/** The refusals of the store's service as HTTP answers. */

import type { Need } from "../../../kv/auth/authorize.js";
import { StoreError, type StoreErrorName } from "../../../kv/errors.js";
import type { AccessControl, CallOptions, Permit } from "../../../kv/types.js";
import {
  badRequest,
  outcomeUnknown,
  Refusal,
  type RefusalName,
  unavailable,
  WRITE_WAY_OUT,
} from "../../net/http/http-error.js";

const UNAVAILABLE: Readonly<Partial<Record<StoreErrorName, RefusalName>>> = {
  ErrNoLeader: "no leader",
  ErrLeaderChanged: "not ready",
  ErrAuthOldRevision: "busy",
  ErrTooManyRequests: "busy",
  ErrStopped: "shutting down",
  ErrUnhealthy: "not ready",
  ErrNotSupportedForLearner: "no state",
  ErrTimeout: "no leader",
};

/** Browsers ask for name and password, and send them from then on. Tokens are taken, too. */
const CHALLENGE = 'Basic realm="metalraft", charset="UTF-8"';

/** Does something with the store. @throws {Refusal} in place of a StoreError */
export async function withStore<T>(act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    return refuse(error);
  }
}

/** {@link AccessControl.allow}, which usually answers at once. @throws {Refusal} in place of a StoreError */
export function permit(
  access: AccessControl,
  needs: () => readonly Need[],
  options: CallOptions,
): Permit | Promise<Permit> {
  const permitted = access.allow(needs, options);
  return permitted instanceof Promise ? permitted.catch(refuse) : permitted;
}

/** Throws an error again; a StoreError as a {@link Refusal}. */
export function refuse(error: unknown): never {
  throw error instanceof StoreError ? toRefusal(error) : error;
}

export function toRefusal({ code, definite, message }: StoreError): Refusal {
  const name = UNAVAILABLE[code];
  if (!definite) return outcomeUnknown(message, WRITE_WAY_OUT);
  if (name !== undefined) return unavailable(name, message);
  switch (code) {
    case "ErrUserEmpty":
    case "ErrAuthFailed":
    case "ErrInvalidAuthToken":
      return new Refusal(401, "not logged in", message, true, { "www-authenticate": CHALLENGE });
    case "ErrPermissionDenied":
      return new Refusal(403, "no permission", message, true);
    case "ErrNotCapable":
      return new Refusal(501, "not implemented", message, true);
    case "ErrLeaseNotFound":
    case "ErrKeyNotFound":
      return new Refusal(404, "not found", message, true);
    case "ErrCompacted":
      return new Refusal(410, "compacted", message, true);
    case "ErrNoSpace":
      return new Refusal(507, "full", message, true);
    case "ErrRequestTooLarge":
      return new Refusal(413, "too large", message, true);
    default:
      return badRequest(message);
  }
}
