/** The results of the administration, and its errors as etcd's. */

import { resultIn } from "../../../cluster/forwarder.js";
import type { Outcome } from "../../../cluster/leader-router.js";
import { Code, type RpcError } from "../../../net/grpc/status.js";
import { HttpError } from "../../../net/http/http-error.js";
import { etcdError, NO_LEADER } from "../errors.js";

/** @throws {RpcError} */
export function resultOf<Result>(outcome: Promise<Outcome<Result>>): Promise<Result> {
  return refusedAs(outcome.then((done) => (done.kind === "applied" ? done.result : resultIn<Result>(done.response))));
}

/** @throws {RpcError} in place of an HttpError */
export async function refusedAs<Result>(done: Promise<Result>): Promise<Result> {
  try {
    return await done;
  } catch (error) {
    throw error instanceof HttpError ? errorOf(error.error, error.message) : error;
  }
}

function errorOf(name: string, message: string): RpcError {
  switch (name) {
    case "unknown node":
      return etcdError(Code.NOT_FOUND, "member not found");
    case "not caught up":
      return etcdError(Code.FAILED_PRECONDITION, "can only promote a learner member which is in sync with leader");
    case "no quorum":
      return etcdError(Code.FAILED_PRECONDITION, "re-configuration failed due to not enough started members");
    case "transfer failed":
      return etcdError(Code.UNAVAILABLE, "request timed out");
    case "outcome unknown":
      return etcdError(Code.UNAVAILABLE, "request timed out");
    case "no leader":
    case "not leader":
    case "unreachable leader":
      return NO_LEADER;
    default:
      return etcdError(Code.FAILED_PRECONDITION, message);
  }
}
