/**
 * One member of `npm run bench -- --replicas`. Arguments: "replica" or "node", the id, a folder, and the three addresses.
 *
 * Like the members in peers/, it answers each line of its input: "role" with "leader", "follower" or "none"; and "load N MS" with the commands
 * a second that it completes while it keeps N in flight for MS ms.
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

const [kind, idText, folder = "", ...addresses] = process.argv.slice(2);
const id = Number(idText);

interface Member {
  readonly node: Pick<RaftNode<unknown>, "status" | "stop">;
  submit(): Promise<unknown>;
}

async function startAsReplica(): Promise<Member> {
  const counter = defineMachine({
    name: "counter",
    initial: () => ({ bytes: 0 }),
    commands: { count: (state, command: Uint8Array) => (state.bytes += command.length) },
  });
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const { commands, node } = await startReplica(counter, { id, data: folder, members });
  return { node, submit: () => commands.count(COMMAND) };
}

async function startAsNode(): Promise<Member> {
  const bytes = new Float64Array(1);
  const node = new RaftNode({
    cluster: 1n,
    id,
    members: addresses.map((address, at) => ({ id: at + 1, address })),
    transport: new TcpTransport({ cluster: 1n, id, ...parseAddress(addresses[id - 1] ?? "") }),
    storage: new WalStorage({ folder }),
    snapshots: new DiskSnapshotStore({ folder }),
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
  const [verb, inFlight, ms] = line.split(" ");
  const { leader } = member.node.status;
  const role = leader === id ? "leader" : leader === 0 ? "none" : "follower";
  process.stdout.write(`${verb === "role" ? role : await load(member, Number(inFlight), Number(ms))}\n`);
}
await member.node.stop();
process.exit();
