/** Requests whose response is an endless stream. */

import type { IncomingMessage } from "node:http";
import type { ClusterClient, Reader, RetryOptions } from "./cluster-client.js";
import { failureOf } from "./replies.js";

/** The ms after which the node of a quiet stream is probed, and for which it may then be silent on a fast link. */
const PROBE_MS = 3000;

/**
 * Opens a stream. It is closed after `silence` ms without data, or sooner if its node is frozen and there are others.
 * @throws {UsageError} if the request is refused, or nobody answers in time
 */
export async function openStream(
  client: ClusterClient<IncomingMessage>,
  path: string,
  silence: number,
  retry?: RetryOptions,
): Promise<IncomingMessage> {
  const begin: Reader<IncomingMessage, IncomingMessage> = async (response, node, ms) => {
    response.socket.setTimeout(silence);
    if (client.nodes.length > 1) closeIfFrozen(response, client.at(node), PROBE_MS + 2 * ms);
    return response;
  };
  const reply = await client.request({ method: "GET", path }, begin, retry);
  if (reply.kind !== "done") throw failureOf(reply);
  return reply.body;
}

/** Closes a quiet stream if its node ignores a probe for `limit` ms. The stream's own heartbeats are too rare. */
function closeIfFrozen(response: IncomingMessage, node: ClusterClient, limit: number): void {
  const { socket } = response;
  const closed = new AbortController();
  let seen = socket.bytesRead;
  const timer = setInterval(async () => {
    const before = seen;
    seen = socket.bytesRead;
    if (seen > before) return;
    const reply = await node.send({ method: "GET", path: "/livez", isLocal: true }, limit, closed.signal);
    if (reply.kind === "silent" && reply.isTimedOut && socket.bytesRead === before) response.destroy();
  }, PROBE_MS);
  response.once("close", () => {
    clearInterval(timer);
    closed.abort();
  });
}
