/** A node of the library in the test's process that stands in for a board: it speaks UDP, and responds to a board's console lines. */

import { onTestFinished } from "vitest";
import {
  encodeCommand,
  KvMachine,
  MemorySnapshotStore,
  MemoryStorage,
  MICRO_CAPACITY,
  NO_SESSIONS,
  RaftNode,
  RealTimers,
} from "../../../host/index.js";
import type { KvResult } from "../../../host/kv/machine.js";
import { UdpTransport } from "../../../host/transport/udp/udp.js";
import type { AnyBoard, BoardOptions, BoardStatus } from "./board.js";
import { HOST } from "./http-client.js";

/** The boards' plan, but for the times: the tests wait for elections. */
const CAPACITY = { ...MICRO_CAPACITY, addressBytes: 64, keepEntries: 16, electionTimeout: 300, heartbeat: 30 };

/** It starts again on the same storage, as after a crash. */
export class LibraryNode implements AnyBoard {
  readonly #storage = new MemoryStorage();
  readonly #snapshots = new MemorySnapshotStore();
  machine = new KvMachine(NO_SESSIONS);
  node: RaftNode<KvResult> | undefined;

  constructor(private readonly options: Pick<BoardOptions, "cluster" | "id" | "members" | "port">) {
    onTestFinished(() => this.kill());
  }

  async start(): Promise<void> {
    const { cluster, id, members, port } = this.options;
    const rows = members?.split(",").map((row) => row.split("=")) ?? [];
    this.machine = new KvMachine(NO_SESSIONS);
    this.node = new RaftNode({
      cluster,
      id,
      members: rows.map(([member, address = ""]) => ({ id: Number(member), address })),
      joins: members === undefined,
      transport: new UdpTransport({ id, cluster, host: HOST, port, maxMessageBytes: 1400 }),
      storage: this.#storage,
      snapshots: this.#snapshots,
      snapshot: { entries: 60 },
      timers: new RealTimers(),
      machine: this.machine,
      capacity: CAPACITY,
      proposalTimeout: 10_000,
    });
    await this.node.start();
  }

  async kill(): Promise<void> {
    const { node } = this;
    this.node = undefined;
    await node?.stop();
  }

  async ask(line: string): Promise<string> {
    const [verb = "", first = "", second = ""] = line.split(" ");
    const { node } = this;
    if (node === undefined) return "gone";
    try {
      switch (verb) {
        case "transfer":
          return `ok ${await node.transfer(Number(first))}`;
        case "add":
          await node.addMember({ id: Number(first), address: second }, { promote: true });
          return "ok";
        case "remove":
          await node.removeMember(Number(first));
          return "ok";
        case "local": {
          const entry = this.machine.get(first);
          return entry === undefined ? "none" : `value ${entry.modIndex} ${new TextDecoder().decode(entry.value)}`;
        }
        default: {
          const value = new TextEncoder().encode(second);
          const result = await node.propose(encodeCommand({ kind: "put", key: first, value }));
          return `ok ${result.index}`;
        }
      }
    } catch (error) {
      return `refused: ${String(error)}`;
    }
  }

  status(): Promise<BoardStatus | undefined> {
    if (this.node === undefined) return Promise.resolve(undefined);
    const { applied, commit, id, lastIndex: last, leader, role, term } = this.node.status;
    const snapshot = { snapshot: 0, snapshots: 0, installs: 0 };
    const state = { keys: this.machine.size, digest: this.machine.digest() };
    return Promise.resolve({ id, role, term, leader, commit, applied, last, ...state, ...snapshot });
  }
}
