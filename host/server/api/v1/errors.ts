/** The errors of the store's service, as HTTP errors. */

import { isInstance } from "../../../base/realms.js";
import { badRequest, HttpError, type HttpErrorName, unavailable } from "../../../http/http-error.js";
import type { RequiredPermission } from "../../../kv/auth/authorize.js";
import { StoreError, type StoreErrorName } from "../../../kv/errors.js";
import { outcomeUnknown, WRITE_HINT } from "../../../port/cluster/cluster-error.js";
import { CHALLENGE, fromCluster } from "../../../port/cluster/http-errors.js";
import type { AccessControl, CallOptions, Permit } from "../../auth/access-control.js";

const UNAVAILABLE: Readonly<Partial<Record<StoreErrorName, HttpErrorName>>> = {
  ErrNoLeader: "no leader",
  ErrLeaderChanged: "not ready",
  ErrAuthOldRevision: "busy",
  ErrTooManyRequests: "busy",
  ErrStopped: "shutting down",
  ErrUnhealthy: "not ready",
  ErrNotSupportedForLearner: "no state",
  ErrTimeout: "no leader",
};

/**
 * Runs a store operation, and converts its errors.
 * @throws {HttpError} in place of a StoreError
 */
export async function withStore<T>(act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    return refuse(error);
  }
}

/**
 * {@link AccessControl.allow}, which usually answers at once.
 * @throws {HttpError} in place of a StoreError
 */
export function permit(
  access: AccessControl,
  required: () => readonly RequiredPermission[],
  options: CallOptions,
): Permit | Promise<Permit> {
  const permitted = access.allow(required, options);
  return isInstance(permitted, Promise) ? permitted.catch(refuse) : permitted;
}

/** Rethrows an error, converting a StoreError into an {@link HttpError}. */
export function refuse(error: unknown): never {
  throw error instanceof StoreError ? toHttpError(error) : error;
}

export function toHttpError({ code, definite, message }: StoreError): HttpError {
  const name = UNAVAILABLE[code];
  if (!definite) return fromCluster(outcomeUnknown(message, WRITE_HINT));
  if (name !== undefined) return unavailable(name, message);
  switch (code) {
    case "ErrUserEmpty":
    case "ErrAuthFailed":
    case "ErrInvalidAuthToken":
      return new HttpError(401, "not logged in", message, true, CHALLENGE);
    case "ErrPermissionDenied":
      return new HttpError(403, "no permission", message, true);
    case "ErrNotCapable":
      return new HttpError(501, "not implemented", message, true);
    case "ErrLeaseNotFound":
    case "ErrKeyNotFound":
      return new HttpError(404, "not found", message, true);
    case "ErrCompacted":
      return new HttpError(410, "compacted", message, true);
    case "ErrNoSpace":
      return new HttpError(507, "full", message, true);
    case "ErrRequestTooLarge":
      return new HttpError(413, "too large", message, true);
    default:
      return badRequest(message);
  }
}
