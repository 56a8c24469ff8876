/**
 * The common base of the benchmarks of a large store: nodes as `metalraft serve` runs them, and clients in their
 * process.
 */

import { join } from "node:path";
import { pino } from "#included/pino";
import { TimeSlicer } from "../../../host/base/time-slicer.js";
import { findFreePorts } from "../../../host/cli/process/ports.js";
import type { PutRequest, TxnOperation } from "../../../host/kv/types.js";
import { DEFAULT_SNAPSHOT_BYTES, DEFAULT_SNAPSHOT_ENTRIES } from "../../../host/node/options.js";
import { Server } from "../../../host/server/server.js";
import { DEFAULT_HISTORY_BYTES, DEFAULT_QUOTA_BYTES } from "../../../host/server/service/limits.js";
import type { StoreService } from "../../../host/server/service/store-service.js";

export const HOST = "127.0.0.1";
export const MS_PER_S = 1000;
export const MIB = 2 ** 20;
/** How many entries a node keeps before its snapshot. */
export const KEPT_ENTRIES = 1000;
/** All keys. */
export const PREFIX = { key: Buffer.from("key/"), end: Buffer.from("key0") } as const;

const FIRST_PORT = 24_100;
/** Changes in a transaction, and transactions in flight at a time: the disk is not what is measured, and neither is a tick with more changes than
 * many clients would send at once. */
const CHANGES = 100;
const CLIENTS = 4;

/** Clients far away would not all come in the same tick. */
const clients = new TimeSlicer();

export interface NodeAddresses {
  readonly id: number;
  readonly directory: string;
  readonly raft: number;
  readonly http: number;
  readonly priority?: number;
  readonly witness?: boolean;
}

/** Directories and ports for nodes with ids from 1 on. */
export async function findAddresses(directory: string, count: number): Promise<NodeAddresses[]> {
  const ports = await findFreePorts(HOST, FIRST_PORT, 2 * count);
  return Array.from({ length: count }, (_, i) => {
    const [raft = 0, http = 0] = ports.slice(2 * i);
    return { id: i + 1, directory: join(directory, String(i + 1)), raft, http };
  });
}

export function makeNode(own: NodeAddresses, members: readonly NodeAddresses[] = [own]): Server {
  return new Server({
    id: own.id,
    cluster: 0xbe7cn,
    data: own.directory,
    origin: "first",
    join: [],
    boards: undefined,
    members: members.map(({ http, id, priority = 0, raft, witness = false }) => {
      return { id, priority, witness, raft: `${HOST}:${raft}`, http: `${HOST}:${http}` };
    }),
    listen: { host: HOST, port: own.raft },
    http: { host: HOST, port: own.http },
    log: pino({ level: "error" }),
    electionTimeout: 1000,
    electionJitter: 100,
    heartbeat: 100,
    requestTimeout: 600_000,
    snapshotEntries: DEFAULT_SNAPSHOT_ENTRIES,
    snapshotBytes: DEFAULT_SNAPSHOT_BYTES,
    keepEntries: KEPT_ENTRIES,
    leaseDrift: 0,
    quiesceRounds: 0,
    historyBytes: DEFAULT_HISTORY_BYTES,
    quotaBytes: DEFAULT_QUOTA_BYTES,
  });
}

export function keyOf(number: number): Uint8Array {
  return Buffer.from(`key/${String(number).padStart(10, "0")}`);
}

/** Makes `count` puts, some at a time. */
export async function fill(store: StoreService, count: number, putAt: (number: number) => PutRequest): Promise<void> {
  let next = 0;
  const client = async () => {
    while (next < count) {
      await clients.next();
      const success: TxnOperation[] = [];
      for (; next < count && success.length < CHANGES; next++) success.push({ kind: "put", request: putAt(next) });
      await store.txn({ compare: [], success, failure: [] });
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
}

/**
 * Resolves when the store answers.
 * @returns the number of its keys
 */
export async function answering(store: StoreService): Promise<number> {
  for (;;) {
    try {
      return (await store.range({ ...PREFIX, countOnly: true })).count;
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

/** Of this process. */
export function memoryText(): string {
  const [now, most] = [process.memoryUsage.rss() / MIB, process.resourceUsage().maxRSS / 1024];
  return `${Math.round(now)} MiB, ${Math.round(most)} at most`;
}

export function print(what: string, result: string): void {
  process.stdout.write(`${what.padEnd(34)} ${result}\n`);
}
