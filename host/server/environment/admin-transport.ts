/** Lets an `AdminClient` send its requests through a server's `MemberClient`. */

import { type AdminTransport, MAX_RESPONSE_BYTES, UnsentError } from "../../client/admin-client.js";
import type { MemberClient } from "./member-client.js";

/** @param headers further headers for each request, such as a login */
export function viaMemberClient(
  client: MemberClient,
  headers: () => Readonly<Record<string, string>> = () => ({}),
): AdminTransport {
  return async (node, request, timeout) => {
    const outcome = await client.request(node, {
      method: request.method,
      target: request.path,
      headers: { ...headers(), ...request.headers },
      body: Buffer.from(request.body),
      timeout,
      maxResponseBytes: MAX_RESPONSE_BYTES,
    });
    if (outcome.kind === "answer") return { status: outcome.response.status, text: outcome.response.body.toString() };
    const { cause = new Error(outcome.reason) } = outcome;
    throw outcome.kind === "unreachable" ? new UnsentError(cause.message, { cause }) : cause;
  };
}
