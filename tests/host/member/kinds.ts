/** Every kind of member behind one interface, on real sockets and directories. Each replicates one number, from 5 to 30. */

import { writeFileSync } from "node:fs";
import {
  defineMachine,
  GroupHost,
  GroupWal,
  type RaftNode,
  startBoardMember,
  startReplica,
  TcpTransport,
} from "../../../host/index.js";
import { startServer } from "../../../host/server/index.js";
import { compileMachine } from "../../../host/wasm-machine/compile.js";
import { wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";

export interface Start {
  readonly id: number;
  readonly data: string;
  /** The port of each listed member. A server's API has the next one. */
  readonly ports: Readonly<Record<number, number>>;
  readonly electionTimeout: number;
  /** Further options. */
  readonly more: object;
  /** Takes the kind of a notice, or the message of a failure. */
  report(what: string): void;
}

export interface Running {
  isLeader(): boolean;
  write(value: number): Promise<unknown>;
  read(): Promise<number>;
  snapshot(): Promise<unknown>;
  /** On the leader. */
  remove(id: number): Promise<unknown>;
  /** The stored addresses, in any form. */
  addresses(): Promise<string>;
  stop(): Promise<void>;
}

export const addressAt = (port = 0) => `127.0.0.1:${port}`;

function byId<Value>({ ports }: Start, make: (port: number) => Value): Record<number, Value> {
  return Object.fromEntries(Object.entries(ports).map(([id, port]) => [id, make(port)]));
}

function timesOf({ electionTimeout }: Start) {
  return { electionTimeout, electionJitter: electionTimeout, heartbeat: electionTimeout / 5 };
}

function callsOf(node: Omit<RaftNode<unknown>, "propose">) {
  return {
    isLeader: () => node.isLeader,
    snapshot: () => node.snapshot(),
    remove: (id: number) => node.removeMember(id),
    addresses: async () => JSON.stringify(node.members()),
  };
}

async function server(start: Start): Promise<Running> {
  const { data, id, more, report } = start;
  const running = await startServer({
    id,
    data,
    members: byId(start, (port) => ({ raft: addressAt(port), http: addressAt(port + 1) })),
    ...timesOf(start),
    onLog: (line) => report(JSON.parse(line).event ?? ""),
    onError: (error) => report(String(error)),
    ...more,
  });
  const call = async (method: string, path: string, body: string | null = null) => {
    const response = await fetch(`${running.url}/v1/${path}`, { method, body, headers: { connection: "close" } });
    if (!response.ok) throw new Error(await response.text());
    return response.text();
  };
  return {
    isLeader: () => running.isLeader,
    write: (value) => call("PUT", "kv/value", String(value)),
    read: async () => Number(await call("GET", "kv/value")),
    snapshot: () => call("POST", "snapshot"),
    remove: (member) => call("DELETE", `members/${member}`),
    addresses: () => call("GET", "members"),
    stop: () => running.stop(),
  };
}

const register = defineMachine({
  name: "register",
  initial: () => ({ value: 0 }),
  commands: { write: (state, value: number) => void Object.assign(state, { value }) },
  queries: { read: (state) => state.value },
});

async function replica(start: Start): Promise<Running> {
  const { data, id, more, report } = start;
  const members = byId(start, addressAt);
  const running = await startReplica(register, {
    id,
    data,
    members,
    capacity: timesOf(start),
    onNotice: ({ kind }) => report(kind),
    ...more,
  });
  running.on("error", (error) => report(error.message));
  return {
    ...callsOf(running.node),
    write: running.commands.write,
    read: running.queries.read,
    stop: () => running.stop(),
  };
}

let thermostat: Promise<Uint8Array> | undefined;

/** Compiles the machine of the board members. That blocks the event loop for seconds. */
export function boardMachine(): Promise<Uint8Array> {
  thermostat ??= compileMachine("firmware/examples/thermostat.ts");
  return thermostat;
}

async function boardMember(start: Start): Promise<Running> {
  const { data, electionTimeout, id, more, ports, report } = start;
  const keyFile = `${data}.key`;
  writeFileSync(keyFile, "5a".repeat(32), { mode: 0o600 });
  const running = await startBoardMember(wasmMachine(await boardMachine()), {
    id,
    data,
    keyFile,
    listen: addressAt(ports[id]),
    members: byId(start, addressAt),
    electionTimeout,
    onNotice: ({ kind }) => report(kind),
    onFailure: (error) => report(error.message),
    ...more,
  });
  return {
    ...callsOf(running.node),
    write: (value) => running.propose(`set ${value}`),
    read: async () => Number(/\d+/.exec(await running.query(""))?.[0]),
    stop: () => running.stop(),
  };
}

async function groups(start: Start): Promise<Running> {
  const { data, id, more, ports, report } = start;
  const host = new GroupHost({
    cluster: 1n,
    id,
    transport: new TcpTransport({ cluster: 1n, id, host: "127.0.0.1", port: ports[id] ?? 0 }),
    wal: new GroupWal({ directory: data }),
    capacity: { ...timesOf(start), quiesceRounds: 0 },
    onNotice: ({ kind }) => report(kind),
    onFailure: (_, { message }) => report(message),
    ...more,
  });
  await host.start();
  const values: number[] = [];
  const members = Object.entries(ports).map(([member, port]) => ({ id: Number(member), address: addressAt(port) }));
  const node = await host.add(1, { members, machine: { apply: (command) => values.push(...command) } });
  return {
    ...callsOf(node),
    write: (value) => node.propose(Uint8Array.of(value)),
    read: () => node.read("index").then(() => values.at(-1) ?? 0),
    stop: () => host.close({ handOver: true }),
  };
}

export const KINDS = { server, replica, "board member": boardMember, groups };
export type Kind = keyof typeof KINDS;
