/** The client of the commands for keys. */

import { KeyClient } from "../../client/key-client.js";
import { type AdminFlags, nodesOf } from "../admin/flags.js";
import { sentence, tell } from "../process/output.js";

/** A client for the nodes that the flags name. It says on standard error when it has to retry. */
export function keyClientOf(flags: AdminFlags): KeyClient {
  return new KeyClient(nodesOf(flags), flags.timeout, ({ message }) =>
    tell(`${sentence(message)} Trying again for up to ${flags.timeout} s`),
  );
}

/**
 * The client of a command that keeps running. It knows all members, fails over in time, and outlasts a rate limit.
 * @param ttl the time to live of the command's lease in seconds, if it is known
 */
export async function lastingClientOf(flags: AdminFlags, ttl?: number): Promise<KeyClient> {
  const client = keyClientOf(flags);
  client.outlastRateLimits();
  await client.learn();
  client.failOverInTime(ttl);
  return client;
}
