/**
 * A large store on a node as `metalraft serve` runs it, alone in its cluster, with its log on the
 * disk. For each kind of work it prints the CPU time of the thread with the event loop, and how long the longest turn of the event
 * loop took, without what others did on the machine meanwhile. Unless stated, clients are in the same
 * process, and speak to the store directly.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { pino } from "#included/pino";
import { findFreePorts } from "../../host/cli/ports.js";
import { ServingNode } from "../../host/cli/serving-node.js";
import { DEFAULT_SNAPSHOT_BYTES, DEFAULT_SNAPSHOT_ENTRIES } from "../../host/node/options.js";
import { Turns } from "../../host/node/turns.js";
import { DEFAULT_HISTORY_BYTES, DEFAULT_QUOTA_BYTES } from "../../host/server/service/limits.js";
import type { KeyService } from "../../host/server/service/store-service.js";
import type { TxnOperation } from "../../host/server/service/types.js";
import { TurnWatch } from "./turn-watch.js";

const MAIN = fileURLToPath(new URL("./large-store.js", import.meta.url));
const HOST = "127.0.0.1";
const FIRST_PORT = 24_100;
const VALUE = new Uint8Array(100).fill(118);
/** Changes in a transaction, and transactions under way at a time: the disk is not what is measured, and neither is a turn with more changes than
 * many clients would send at once. */
const CHANGES = 100;
const CLIENTS = 4;
const MS_PER_S = 1000;
const MIB = 2 ** 20;
/** The first keys belong to a lease, and as many after them are deleted at once. */
const LEASED = 0.1;
const PREFIX = { key: Buffer.from("key/"), end: Buffer.from("key0") } as const;

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    changes: { type: "string", default: "10000000" },
    watchers: { type: "string", default: "10000" },
    /** For the processes that start again: where, and whether without watching the turns, which takes a tenth of the time. */
    restart: { type: "string" },
    unwatched: { type: "boolean", default: false },
  },
});
const [keys, changes] = [Number(values.keys), Number(values.changes)];

function print(what: string, result: string): void {
  process.stdout.write(`${what.padEnd(34)} ${result}\n`);
}

const leased = keys * LEASED;
const turns = new TurnWatch();
/** Clients far away would not all come in the same turn. */
const clients = new Turns();

async function measure<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
  // What came before belongs to a turn that has ended.
  await nextTurn();
  await nextTurn();
  turns.take();
  const begun = performance.now();
  const result = await work();
  const seconds = ((performance.now() - begun) / MS_PER_S).toFixed(1);
  // The collector's pauses are reported a turn later.
  await new Promise((resolve) => setTimeout(resolve, 1));
  const { collector, cpu, longest, total } = turns.take();
  print(
    what,
    `${seconds.padStart(7)} s, ${(total / MS_PER_S).toFixed(1)} of CPU   longest turn ${longest.toFixed(1)} ms ` +
      `(${cpu.toFixed(1)} of CPU, the collector ${collector.toFixed(1)})`,
  );
  return result;
}

/** Sets the keys with these numbers, some at a time. */
async function fill(store: KeyService, count: number, keyAt: (number: number) => number, lease: bigint): Promise<void> {
  let next = 0;
  const client = async () => {
    while (next < count) {
      await clients.next();
      const success: TxnOperation[] = [];
      for (; next < count && success.length < CHANGES; next++) {
        const key = keyAt(next);
        const put = { key: keyOf(key), value: VALUE, lease: key < leased ? lease : 0n };
        success.push({ kind: "put", request: put });
      }
      await store.txn({ compare: [], success, failure: [] });
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
}

function keyOf(number: number): Uint8Array {
  return Buffer.from(`key/${String(number).padStart(10, "0")}`);
}

interface Place {
  readonly folder: string;
  readonly raft: number;
  readonly http: number;
}

function makeNode({ folder, http, raft }: Place): ServingNode {
  return new ServingNode({
    ...{ id: 1, cluster: 0xbe7cn, data: folder, origin: "first", join: [], boards: undefined },
    members: [{ id: 1, priority: 0, witness: false, raft: `${HOST}:${raft}`, http: `${HOST}:${http}` }],
    ...{ listen: { host: HOST, port: raft }, http: { host: HOST, port: http } },
    log: pino({ level: "warn" }),
    onLeader: () => undefined,
    calledOff: new AbortController().signal,
    ...{ electionTimeout: 1000, electionJitter: 100, heartbeat: 100, requestTimeout: 600_000, keepEntries: 1000 },
    ...{ snapshotEntries: DEFAULT_SNAPSHOT_ENTRIES, snapshotBytes: DEFAULT_SNAPSHOT_BYTES },
    ...{ leaseDrift: 0, quiesceRounds: 0, historyBytes: DEFAULT_HISTORY_BYTES, quotaBytes: DEFAULT_QUOTA_BYTES },
  });
}

/**
 * Starts a client of all keys in another process, where it waits. This has to happen while the store is empty: after starting a process,
 * this one has a page fault for each page that it writes again. A server starts no processes.
 */
async function startClient(program: string, { http }: Place, ...args: string[]): Promise<ChildProcess> {
  const range = [String(PREFIX.key), String(PREFIX.end)];
  const client = fork(new URL(program, import.meta.url), [`http://${HOST}:${http}`, ...range, ...args]);
  await once(client, "message");
  return client;
}

/** Measures the node while a client works, and prints what that reports. */
async function measureClient(what: string, client: ChildProcess): Promise<void> {
  const reports: unknown[] = [];
  client.on("message", (report) => reports.push(report));
  const [code] = await measure(what, () => {
    const end = once(client, "exit");
    client.send("begin");
    return end;
  });
  if (code !== 0) throw new Error(`${what}: the client ended with ${code}`);
  for (const report of reports) print("", String(report));
}

/** Resolves when the store answers. */
async function answering(store: KeyService): Promise<void> {
  for (;;) {
    try {
      await store.range({ ...PREFIX, countOnly: true });
      return;
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function printMemory(): void {
  const [now, most] = [process.memoryUsage.rss() / MIB, process.resourceUsage().maxRSS / 1024];
  print("memory", `${Math.round(now)} MiB, ${Math.round(most)} at most`);
}

async function fillAndUse(place: Place): Promise<void> {
  const reader = await startClient("range-reader.js", place);
  const watchers = await startClient("watchers.js", place, values.watchers);
  const node = makeNode(place);
  const { store } = node;
  await node.start();
  await answering(store);
  const { id: lease } = await store.leaseGrant({ ttl: 3600 });
  await measure(`${keys} keys`, () => fill(store, keys, (number) => number, lease));
  // Spread over all keys, and the same in each run; no key comes twice in a transaction.
  await measure(`${changes} changes`, () => fill(store, changes - keys, (number) => (number * 7919) % keys, lease));
  await measure("a range of all keys", () => store.range(PREFIX));
  await measureClient("the same over gRPC", reader);
  await measure("the same, sorted by revision", () =>
    store.range({ ...PREFIX, limit: 10, sort: { target: "mod", descending: true } }),
  );
  await measure("a hash", () => store.hash());
  await measure("a compaction", () => store.compact(store.status().header.revision, { physical: true }));
  await measureClient(`${values.watchers} watchers over gRPC`, watchers);
  await store.deleteRange({ key: PREFIX.key });
  await measure(`the end of a lease with ${leased} keys`, async () => {
    await store.leaseRevoke(lease);
    while (store.status().keys > keys - leased) await new Promise((resolve) => setTimeout(resolve, 10));
  });
  const range = { key: keyOf(leased), end: keyOf(2 * leased) };
  await measure(`a deletion of ${leased} keys`, () => store.deleteRange(range));
  printMemory();
  await measure("stop", () => node.stop({ handOver: false }));
}

/** In a process of its own, as after a real stop. */
async function restart(place: Place): Promise<void> {
  const node = makeNode(place);
  const work = async () => {
    await node.start();
    await answering(node.store);
  };
  if (values.unwatched) {
    turns.stop();
    const begun = performance.now();
    await work();
    print("restart", `${((performance.now() - begun) / MS_PER_S).toFixed(1).padStart(7)} s`);
    printMemory();
  } else await measure("another one, watched", work);
  const { count } = await node.store.range({ ...PREFIX, countOnly: true });
  const left = keys - 2 * leased;
  if (count !== left) throw new Error(`${count} keys are there after the restart, and ${left} were before`);
  await node.stop({ handOver: false });
}

if (values.restart === undefined) {
  const folder = mkdtempSync(join(tmpdir(), "metalraft-store-"));
  try {
    const [raft = 0, http = 0] = await findFreePorts(HOST, FIRST_PORT, 2);
    const place = { folder, raft, http };
    await fillAndUse(place);
    const given = ["--keys", values.keys, "--restart", JSON.stringify(place)];
    for (const watching of [["--unwatched"], []]) {
      const [code] = await once(fork(MAIN, [...given, ...watching]), "exit");
      process.exitCode ||= Number(code ?? 1);
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
} else await restart(JSON.parse(values.restart) as Place);
if (!values.unwatched) turns.stop();
