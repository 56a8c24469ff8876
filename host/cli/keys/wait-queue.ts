/**
 * The wait queue of a lock. It consists of keys below the lock's name, one for each waiting process, with the lease of
 * that process. The oldest key holds the lock. Clients of etcd do the same, so they share locks with these commands.
 */

import type { IncomingMessage } from "node:http";
import type { ClusterClient } from "../../client/cluster-client.js";
import { UsageError } from "../process/output.js";
import { changesOf } from "./changes.js";
import { listSchema } from "./entries.js";
import { transact } from "./txn-response.js";

/** Most keys of one lock. */
const MAX_WAITING = "10000";

export interface HeldLock {
  /** The key that stands for the lock while it is held. */
  readonly key: string;
  /** The revision that created it: higher than that of every earlier holder. */
  readonly revision: number;
}

/**
 * Resolves when a lease holds the lock.
 * @param onWait is called with each key that comes before
 * @param signal ends the waiting
 */
export async function acquire(
  client: ClusterClient<IncomingMessage>,
  name: string,
  lease: string,
  onWait: (before: string) => void,
  signal: AbortSignal,
): Promise<HeldLock> {
  const prefix = `${name}/`;
  const key = `${prefix}${BigInt.asUintN(64, BigInt(lease)).toString(16)}`;
  const revision = await standInLine(client, key, lease);
  for (;;) {
    const query = new URLSearchParams({ prefix, values: "false", limit: MAX_WAITING });
    const line = await client.json(listSchema, { method: "GET", path: `/v1/keys?${query}` });
    if (!line.keys.some((one) => one.key === key))
      throw new UsageError(`the key ${key} is gone: try again`, "lock lost");
    const before = line.keys.filter(({ created }) => created < revision).sort((a, b) => b.created - a.created)[0];
    if (before === undefined) return { key, revision };
    const { key: next = "" } = before;
    onWait(next);
    await isGone(client, next, line.revision, signal);
    signal.throwIfAborted();
  }
}

/**
 * Joins a lock's wait queue under a key. A repeated call keeps its position.
 * @returns the revision that created the key
 */
async function standInLine(client: ClusterClient, key: string, lease: string): Promise<number> {
  const asked = {
    compare: [{ key, absent: true }],
    then: [{ put: { key, value: "", lease } }],
    else: [{ get: { key } }],
  };
  const { results, revision, succeeded } = await transact(client, asked, true);
  const [found] = results;
  return !succeeded && found !== undefined && "get" in found && found.get !== null ? found.get.created : revision;
}

/** Resolves when a key has been deleted since a revision, or may have been. */
async function isGone(
  client: ClusterClient<IncomingMessage>,
  key: string,
  since: number,
  signal: AbortSignal,
): Promise<void> {
  try {
    for await (const changes of changesOf(client, { key }, since, signal)) {
      if (changes.some(({ event }) => event === "delete")) return;
    }
  } catch (error) {
    if (!(error instanceof UsageError) || error.kind !== "compacted") throw error;
  }
}
