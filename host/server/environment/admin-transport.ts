/** Lets a `ClusterClient` send its requests through a server's `MemberClient`. */

import { MAX_RESPONSE_BYTES } from "../../client/cluster-client.js";
import { type NodeTransport, UnsentError } from "../../client/node-transport.js";
import type { MemberClient } from "./member-client.js";

/** @param headers further headers for each request, such as a login */
export function viaMemberClient(
  client: MemberClient,
  headers: () => Readonly<Record<string, string>> = () => ({}),
): NodeTransport {
  return async (node, request) => {
    const outcome = await client.request(node, {
      method: request.method,
      target: request.path,
      headers: { ...headers(), ...request.headers },
      body: Buffer.from(request.body),
      timeout: request.timeout,
      maxResponseBytes: MAX_RESPONSE_BYTES,
    });
    if (outcome.kind === "answer") {
      const { body, status } = outcome.response;
      return {
        statusCode: status,
        async *[Symbol.asyncIterator]() {
          yield body;
        },
      };
    }
    const { cause = new Error(outcome.reason) } = outcome;
    throw outcome.kind === "unreachable" ? new UnsentError(cause.message, { cause }) : cause;
  };
}
