/**
 * One member of `npm run bench -- --replicas`. Arguments: "bytes", "object", "sqlite", "starter" or "node", the id, a
 * directory, and the three addresses. It answers each line of its input. The members in peers/ answer the first three.
 * "bytes URL" and "starter URL" take the library from that URL.
 *
 *   role          "leader", "follower" or "none"
 *   cpu           the CPU time of the process so far, in microseconds
 *   load N MS     keeps N commands in flight for MS ms: the completed commands, the seconds, and p50 and p99 in ms
 *   memory        live and resident MB after a garbage collection
 *   snapshot MB   a sentence about a snapshot of so large a state
 *   serve         serves calls over HTTP: the URL
 *   watch N       has N watchers of one query from now on
 */

import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import {
  DiskSnapshotStore,
  defineDurableMachine,
  parseAddress,
  RaftNode,
  RealTimers,
  sqliteStore,
  startReplica,
  TcpTransport,
  WalStorage,
} from "../../../host/index.js";
import { SQLITE_DRIVER } from "../programs.js";
import { startStarter } from "./starter.js";

const COMMAND = new Uint8Array(128).fill(7);
/** About as long as the command, as JSON. */
const ORDER = {
  id: "order-0001234567",
  customer: "ada@example.com",
  amount: 1299,
  isPaid: true,
  items: [{ sku: "A-1001", count: 2 }],
};
/** One in so many clients reads the clock. */
const TIMED_CLIENTS = 16;
const SQLITE_ROWS = 1000;

/** Each takes about 200 bytes in a snapshot. */
const RECORDS_PER_MB = 5000;

const [variant = "", idText, directory = "", ...addresses] = process.argv.slice(2);
const [kind, library = "../../../host/index.js"] = variant.split(" ");
const id = Number(idText);
const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));

interface Member {
  readonly node: Pick<RaftNode<unknown>, "status" | "stop">;
  submit(): Promise<unknown>;
  snapshot?(megabytes: number): Promise<string>;
  serve?(): Promise<string>;
  watch?(count: number): number;
}

async function startAsReplica(): Promise<Member> {
  const { defineMachine, startReplica }: typeof import("../../../host/index.js") = await import(library);
  const counter = defineMachine({
    name: "counter",
    initial: () => ({ bytes: 0, records: new Map<number, { text: string }>() }),
    commands: {
      count: (state, command: Uint8Array) => (state.bytes += command.length),
      order: (state, { amount }: typeof ORDER) => (state.bytes += amount),
      grow({ records }) {
        for (let count = 0; count < RECORDS_PER_MB; count++)
          records.set(records.size, { text: String(records.size).padEnd(188) });
      },
    },
    queries: { bytes: (state) => state.bytes },
  });
  const replica = await startReplica(counter, { id, data: directory, members });
  const { commands, node } = replica;
  const serve = async () => {
    const { serveReplica } = await import("../../../host/server/index.js");
    return (await serveReplica(replica, { listen: "127.0.0.1:0", calls: true })).url;
  };
  let watching = new AbortController();
  const follow = async () => {
    for await (const _ of replica.watch.bytes(undefined, { signal: watching.signal }));
  };
  const watch = (count: number) => {
    watching.abort();
    watching = new AbortController();
    return Array.from({ length: count }, follow).length;
  };
  const snapshot = async (megabytes: number) => {
    for (let count = 0; count < megabytes; count++) await commands.grow();
    const [term, began] = [node.term, performance.now()];
    const { bytes } = await node.snapshot();
    const outcome = node.isLeader && node.term === term ? "stays" : "CHANGES";
    return `a snapshot of ${Math.round(bytes / 1e6)} MB takes ${Math.round(performance.now() - began)} ms, and the leader ${outcome}`;
  };
  return {
    node,
    snapshot,
    serve,
    watch,
    submit: kind === "object" ? () => commands.order(ORDER) : () => commands.count(COMMAND),
  };
}

async function startWithSqlite(): Promise<Member> {
  const Database = createRequire(import.meta.url)(SQLITE_DRIVER);
  const table = defineDurableMachine({
    name: "table",
    ...sqliteStore((file) => new Database(file)),
    initial: (db) => void db.exec("CREATE TABLE items (id INTEGER PRIMARY KEY, value BLOB)"),
    commands: {
      put: (db, value: Uint8Array, { index }) =>
        void db.prepare("REPLACE INTO items VALUES (?, ?)").run(index % SQLITE_ROWS, value),
    },
  });
  const { commands, node } = await startReplica(table, { id, data: directory, members });
  return { node, submit: () => commands.put(COMMAND) };
}

async function startAsNode(): Promise<Member> {
  const bytes = new Float64Array(1);
  const node = new RaftNode({
    cluster: 1n,
    id,
    members: addresses.map((address, at) => ({ id: at + 1, address })),
    transport: new TcpTransport({ cluster: 1n, id, ...parseAddress(addresses[id - 1] ?? "") }),
    storage: new WalStorage({ directory }),
    snapshots: new DiskSnapshotStore({ directory }),
    timers: new RealTimers(),
    machine: {
      apply: (command) => (bytes[0] = (bytes[0] ?? 0) + command.length),
      snapshot: () => new Uint8Array(bytes.slice().buffer),
      restore: (snapshot) => new Uint8Array(bytes.buffer).set(snapshot),
    },
  });
  await node.start();
  return { node, submit: () => node.propose(COMMAND) };
}

async function load({ submit }: Member, inFlight: number, ms: number): Promise<string> {
  const began = performance.now();
  let isOver = false;
  let completed = 0;
  setTimeout(() => (isOver = true), ms);
  const latencies: number[] = [];
  const client = async (isTimed: boolean) => {
    for (; !isOver; completed++) {
      const sent = isTimed ? performance.now() : 0;
      await submit();
      if (isTimed) latencies.push(performance.now() - sent);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, (_, nth) => client(nth % TIMED_CLIENTS === 0)));
  const seconds = (performance.now() - began) / 1000;
  const sorted = Float64Array.from(latencies).sort();
  return [completed, seconds, ...[0.5, 0.99].map((share) => sorted[Math.floor(share * sorted.length)])].join(" ");
}

async function respond(member: Member, line: string): Promise<string | number | undefined> {
  const [verb, count, ms] = line.split(" ");
  if (verb === "load") return load(member, Number(count), Number(ms));
  if (verb === "snapshot") return member.snapshot?.(Number(count));
  if (verb === "serve") return member.serve?.();
  if (verb === "watch") return member.watch?.(Number(count));
  if (verb === "cpu") {
    const { system, user } = process.cpuUsage();
    return system + user;
  }
  if (verb === "memory") {
    globalThis.gc?.();
    const { arrayBuffers, heapUsed, rss } = process.memoryUsage();
    return [heapUsed + arrayBuffers, rss].map((bytes) => Math.round(bytes / 1e6)).join(" / ");
  }
  const { leader } = member.node.status;
  return leader === id ? "leader" : leader === 0 ? "none" : "follower";
}

const STARTS: Record<string, () => Promise<Member>> = {
  node: startAsNode,
  sqlite: startWithSqlite,
  starter: async () => startStarter(await import(library), { id, data: directory, members }),
};
const member = await (STARTS[kind ?? ""] ?? startAsReplica)();
for await (const line of createInterface({ input: process.stdin }))
  process.stdout.write(`${await respond(member, line)}\n`);
await member.node.stop();
process.exit();
