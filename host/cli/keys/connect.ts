/** The client of the commands for keys. */

import type { IncomingMessage } from "node:http";
import type { ClusterClient } from "../../client/cluster-client.js";
import { type AdminFlags, clientOf, nodesOf } from "../admin/flags.js";
import { sentence, tell } from "../process/output.js";

/** A client for the nodes that the flags name. It says on standard error when it has to retry. */
export function keyClientOf(flags: AdminFlags, failsOnRateLimit = true): ClusterClient<IncomingMessage> {
  const onRetry = ({ message }: Error) => tell(`${sentence(message)} Trying again for up to ${flags.timeout} s`);
  // The hint of the default address is about replicas, which have no keys.
  const nodes = nodesOf(flags).map(({ host, port }) => ({ host, port }));
  return clientOf(flags, { failsOnRateLimit, onRetry }, nodes);
}

/**
 * The client of a command that keeps running. It knows all members, fails over in time, and outlasts a rate limit.
 * @param ttl the time to live of the command's lease in seconds, if it is known
 */
export async function lastingClientOf(flags: AdminFlags, ttl?: number): Promise<ClusterClient<IncomingMessage>> {
  const client = keyClientOf(flags, false);
  client.failOverInTime(ttl);
  await client.discover();
  return client;
}
