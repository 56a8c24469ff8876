/**
 * A large store on a node as `metalraft serve` runs it, alone in its cluster, with its log on the
 * disk. For each kind of work it prints the CPU time of the thread with the event loop, and how long the longest tick of the event
 * loop took, without what others did on the machine meanwhile. Unless stated, clients are in the same
 * process, and speak to the store directly.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type { StoreService } from "../../../host/server/service/store-service.js";
import type { Way } from "./range-reader.js";
import {
  answering,
  fill,
  findAddresses,
  HOST,
  keyOf,
  MS_PER_S,
  makeNode,
  memoryText,
  type NodeAddresses,
  PREFIX,
  print,
} from "./store-node.js";
import { TickMonitor, tickText } from "./tick-monitor.js";

const MAIN = fileURLToPath(new URL("./main.js", import.meta.url));
/** The first keys belong to a lease, and as many after them are deleted at once. */
const LEASED = 0.1;
const LEASE_CLIENTS = 32;

interface Range {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
}

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    changes: { type: "string", default: "10000000" },
    /** Of a value. */
    bytes: { type: "string", default: "100" },
    leases: { type: "string", default: "100000" },
    watchers: { type: "string", default: "10000" },
    /** For the processes that start again: where, and whether without watching the ticks, which takes a tenth of the time. */
    restart: { type: "string" },
    unwatched: { type: "boolean", default: false },
  },
});
const [keys, changes] = [Number(values.keys), Number(values.changes)];
const value = new Uint8Array(Number(values.bytes)).fill(118);

const leased = keys * LEASED;
const turns = new TickMonitor();

async function measure<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
  await endOfTick();
  turns.take();
  const begun = performance.now();
  const result = await work();
  const seconds = ((performance.now() - begun) / MS_PER_S).toFixed(1);
  await endOfTick();
  const report = turns.take();
  print(what, `${seconds.padStart(7)} s, ${(report.total / MS_PER_S).toFixed(1)} of CPU   ${tickText(report)}`);
  return result;
}

/**
 * Starts a client of a range in another process, where it waits. This has to happen while the store is empty: after starting a process,
 * this one has a page fault for each page that it writes again. A server starts no processes.
 */
async function startClient(
  program: string,
  { http }: NodeAddresses,
  { end, key }: Range,
  last: string,
): Promise<ChildProcess> {
  const range = [key, end].map((bytes) => String(Buffer.from(bytes)));
  const client = fork(new URL(program, import.meta.url), [`http://${HOST}:${http}`, ...range, last]);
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

/** Resolves when the watch knows all about the present tick. The collector's pauses are reported a tick later. */
async function endOfTick(): Promise<void> {
  await nextTurn();
  await nextTurn();
  await sleep(1);
}

/** Grants many leases without keys, of which half soon expire. */
async function useLeases(store: StoreService): Promise<void> {
  const count = Number(values.leases);
  let next = 0;
  const client = async () => {
    while (next < count) await store.leaseGrant({ ttl: next++ % 2 === 0 ? 3600 : 5 });
  };
  const living = async () => (await store.leases()).leases.length;
  await measure(`${count} leases`, () => Promise.all(Array.from({ length: LEASE_CLIENTS }, client)));
  await measure("their list, and the end of half", async () => {
    while ((await living()) > count / 2) await sleep(500);
  });
}

async function fillAndUse(place: NodeAddresses): Promise<void> {
  const startReader = (way: Way, range: Range = PREFIX) => startClient("range-reader.js", place, range, way);
  const [reader, transacter] = [await startReader("range"), await startReader("transaction")];
  const deleter = await startReader("deletion", { key: keyOf(leased), end: keyOf(2 * leased) });
  const watchers = await startClient("watchers.js", place, PREFIX, values.watchers);
  const node = makeNode(place);
  const { store } = node;
  await node.start();
  await answering(store);
  const { id: lease } = await store.leaseGrant({ ttl: 3600 });
  const putOf = (key: number) => ({ key: keyOf(key), value, lease: key < leased ? lease : 0n });
  await measure(`${keys} keys`, () => fill(store, keys, putOf));
  // Spread over all keys, and the same in each run; no key comes twice in a transaction.
  await measure(`${changes} changes`, () => fill(store, changes - keys, (number) => putOf((number * 7919) % keys)));
  await measure("a range of all keys", () => store.range(PREFIX));
  await measureClient("the same over gRPC", reader);
  await measureClient("the same in a transaction", transacter);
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
  await measureClient(`a watched deletion of ${leased} keys`, deleter);
  print("memory", memoryText());
  await measure("stop", () => node.stop({ handOver: false }));
}

/** In a process of its own, as after a real stop. */
async function restart(place: NodeAddresses): Promise<void> {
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
    print("memory", memoryText());
  } else await measure("another one, watched", work);
  const { count } = await node.store.range({ ...PREFIX, countOnly: true });
  const left = keys - 2 * leased;
  if (count !== left) throw new Error(`${count} keys are there after the restart, and ${left} were before`);
  if (!values.unwatched) await useLeases(node.store);
  await node.stop({ handOver: false });
}

if (values.restart === undefined) {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-store-"));
  try {
    const [place] = await findAddresses(directory, 1);
    if (place === undefined) throw new Error("there is no place for the node");
    await fillAndUse(place);
    const given = ["--keys", values.keys, "--leases", values.leases, "--restart", JSON.stringify(place)];
    for (const watching of [["--unwatched"], []]) {
      const [code] = await once(fork(MAIN, [...given, ...watching]), "exit");
      process.exitCode ||= Number(code ?? 1);
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
} else await restart(JSON.parse(values.restart) as NodeAddresses);
if (!values.unwatched) turns.stop();
