/** The client for a running cluster's users and roles, over the JSON form of etcd's Auth API. */

import * as v from "#included/valibot";
import { failureOf, parseBody } from "../../client/replies.js";
import { type AdminFlags, clientOf } from "../admin/flags.js";
import { meaningOf } from "../process/etcd-errors.js";
import { UsageError } from "../process/output.js";

const PREFIX = "/v3/auth/";
const WAYS_IN = { user: "--user", needed: "this takes the role root" };
const NOT_LOGGED_IN = "user name is empty";

/**
 * Sends a request to the Auth API, and parses its response.
 * @param path what follows /v3/auth/
 * @param changes whether it changes something
 * @throws {UsageError} if it is refused, or no node answers
 */
export async function askAuth<Output>(
  flags: AdminFlags,
  path: string,
  body: Readonly<Record<string, unknown>>,
  schema: v.GenericSchema<unknown, Output>,
  changes = false,
): Promise<Output> {
  const request = { method: "POST", path: `${PREFIX}${path}`, json: body } as const;
  const reply = await clientOf(flags).send(request, flags.timeout * 1000);
  if (reply.kind === "done") return parseBody(schema, reply.body);
  if (reply.kind === "silent" && reply.mayBeDone && changes) {
    throw new UsageError(
      `${reply.problems.join("; ")}. The change may have been made: look before you try again`,
      "outcome unknown",
    );
  }
  const { kind, message } = failureOf(reply);
  throw new UsageError(meaningOf(message, WAYS_IN), message === NOT_LOGGED_IN ? "not logged in" : kind);
}

/** A request whose response says nothing more. */
export async function changeAuth(
  flags: AdminFlags,
  path: string,
  body: Readonly<Record<string, unknown>> = {},
): Promise<void> {
  await askAuth(flags, path, body, v.looseObject({}), true);
}
