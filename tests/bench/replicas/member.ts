/**
 * One member of `npm run bench -- --replicas`. Arguments: "replica" or "node", the id, a directory, and the three
 * addresses.
 *
 * Like the members in peers/, it answers each line of its input: "role" with "leader", "follower" or "none"; and "load N MS" with the commands
 * a second that it completes while it keeps N in flight for MS ms. A replica also answers "snapshot MB" with a sentence about a snapshot of so large a state.
 */

import { createInterface } from "node:readline";
import {
  DiskSnapshotStore,
  defineMachine,
  parseAddress,
  RaftNode,
  RealTimers,
  startReplica,
  TcpTransport,
  WalStorage,
} from "../../../host/index.js";

const COMMAND = new Uint8Array(128).fill(7);

/** Each takes about 200 bytes in a snapshot. */
const RECORDS_PER_MB = 5000;

const [kind, idText, directory = "", ...addresses] = process.argv.slice(2);
const id = Number(idText);

interface Member {
  readonly node: Pick<RaftNode<unknown>, "status" | "stop">;
  submit(): Promise<unknown>;
  snapshot?(megabytes: number): Promise<string>;
}

async function startAsReplica(): Promise<Member> {
  const counter = defineMachine({
    name: "counter",
    initial: () => ({ bytes: 0, records: new Map<number, { text: string }>() }),
    commands: {
      count: (state, command: Uint8Array) => (state.bytes += command.length),
      grow({ records }) {
        for (let count = 0; count < RECORDS_PER_MB; count++)
          records.set(records.size, { text: String(records.size).padEnd(188) });
      },
    },
  });
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const { commands, node } = await startReplica(counter, { id, data: directory, members });
  const snapshot = async (megabytes: number) => {
    for (let count = 0; count < megabytes; count++) await commands.grow();
    const [term, began] = [node.term, performance.now()];
    const { bytes } = await node.snapshot();
    const outcome = node.isLeader && node.term === term ? "stays" : "CHANGES";
    return `a snapshot of ${Math.round(bytes / 1e6)} MB takes ${Math.round(performance.now() - began)} ms, and the leader ${outcome}`;
  };
  return { node, snapshot, submit: () => commands.count(COMMAND) };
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

async function load({ submit }: Member, inFlight: number, ms: number): Promise<number> {
  const began = performance.now();
  let isOver = false;
  let completed = 0;
  setTimeout(() => (isOver = true), ms);
  const client = async () => {
    for (; !isOver; completed++) await submit();
  };
  await Promise.all(Array.from({ length: inFlight }, client));
  return (1000 * completed) / (performance.now() - began);
}

const member = await (kind === "replica" ? startAsReplica() : startAsNode());
for await (const line of createInterface({ input: process.stdin })) {
  const [verb, count, ms] = line.split(" ");
  const { leader } = member.node.status;
  const role = leader === id ? "leader" : leader === 0 ? "none" : "follower";
  const measure = () => (verb === "load" ? load(member, Number(count), Number(ms)) : member.snapshot?.(Number(count)));
  process.stdout.write(`${verb === "role" ? role : await measure()}\n`);
}
await member.node.stop();
process.exit();
