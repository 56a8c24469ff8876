/** Nodes of the library in the test's process, with transport and storage in memory. */

import {
  type AppliesInSteps,
  type EntryPosition,
  MemoryNetwork,
  MemorySnapshotStore,
  MemoryStorage,
  MemoryTransport,
  RaftNode,
  type RaftNodeOptions,
  type StateMachine,
} from "../../host/index.js";
import { TickClock } from "./clocks.js";
import { InProcessCluster } from "./in-process-cluster.js";

export { until } from "./clocks.js";

/** Remembers the commands it applied, and answers with each one's position. */
export class Recorder implements StateMachine<EntryPosition>, AppliesInSteps<EntryPosition> {
  applied: string[] = [];
  /** How often it was restored from a snapshot. */
  restored = 0;
  /** Whether commands that begin with "slow" cannot be completed now. */
  waits = false;
  #slow: { readonly text: string; readonly position: EntryPosition } | undefined;

  get isBusy(): boolean {
    return this.#slow !== undefined;
  }

  proceed(): EntryPosition | undefined {
    if (this.waits || this.#slow === undefined) return undefined;
    const { position, text } = this.#slow;
    this.#slow = undefined;
    if (text === "slow explosion") throw new Error("this command explodes late");
    this.applied.push(text);
    return position;
  }

  apply(command: Uint8Array, position: EntryPosition): EntryPosition {
    const text = new TextDecoder().decode(command);
    if (text.startsWith("slow")) {
      this.#slow = { text, position };
      return { index: 0, term: 0 };
    }
    if (text === "explode") throw new Error("this command explodes");
    this.applied.push(text);
    return position;
  }

  /** One piece a command. */
  snapshot(): Iterable<Uint8Array> {
    return [...this.applied].map((command) => new TextEncoder().encode(`${command}\n`));
  }

  restore(snapshot: Uint8Array): void {
    this.restored++;
    this.#slow = undefined;
    const lines = new TextDecoder().decode(snapshot).split("\n");
    this.applied = lines.slice(0, -1);
  }
}

/** Short times, but for many round trips: the tests wait for elections. */
export const QUICK = { electionTimeout: 60, electionJitter: 60, heartbeat: 10 };

/** A small window and no entries kept after a snapshot: a follower that was away needs the snapshot. */
export const SMALL = {
  ...QUICK,
  windowEntries: 64,
  windowBytes: 16384,
  maxMessage: 2048,
  inflightBytes: 4096,
  uncommittedBytes: 8192,
  keepEntries: 0,
};

/** Any one id of a cluster. */
export interface Part {
  readonly node: RaftNode<EntryPosition>;
  readonly machine: Recorder;
  readonly storage: MemoryStorage;
  readonly snapshots: MemorySnapshotStore;
}

export class MemoryCluster extends InProcessCluster<Part, TickClock> {
  readonly network = new MemoryNetwork();
  readonly #disks = new Map<number, Pick<Part, "storage" | "snapshots">>();

  constructor(
    size: number,
    readonly options: Partial<RaftNodeOptions<EntryPosition>> = {},
  ) {
    super(size, new TickClock());
  }

  async startAll(): Promise<void> {
    for (const id of this.ids) await this.start(id);
  }

  /** Starts a node; on the storage it had before, if it was there before. */
  async start(id: number, options: Partial<RaftNodeOptions<EntryPosition>> = {}): Promise<Part> {
    const machine = new Recorder();
    const storage = this.#disks.get(id)?.storage ?? new MemoryStorage();
    const snapshots = this.#disks.get(id)?.snapshots ?? new MemorySnapshotStore();
    const node = new RaftNode({
      cluster: 77n,
      id,
      members: this.ids.map((member) => ({ id: member, address: `memory:${member}` })),
      transport: new MemoryTransport(this.network, id),
      storage,
      snapshots,
      timers: this.clock.timers(id),
      machine,
      capacity: QUICK,
      onFailure: (error) => this.failures.push(error),
      ...this.options,
      ...options,
    });
    await node.start();
    this.#disks.set(id, { storage, snapshots });
    return this.started(id, { node, machine, storage, snapshots });
  }

  /** Starts a node that is to be added to the cluster. */
  join(id: number, options: Partial<RaftNodeOptions<EntryPosition>> = {}): Promise<Part> {
    return this.start(id, { joins: true, ...options });
  }

  /** The part that leads, once there is one. */
  async leader(): Promise<Part> {
    return this.until(() => [...this.running.values()].find(({ node }) => node.isLeader));
  }

  /** A part that follows the one that leads. */
  async follower(): Promise<Part> {
    const { id } = (await this.leader()).node.status;
    return this.until(() => [...this.running.values()].find(({ node }) => !node.isLeader && node.status.leader === id));
  }

  protected async stopMember({ node }: Part, id: number): Promise<void> {
    await node.stop();
    this.clock.release(id);
  }
}

export function text(command: string): Uint8Array {
  return new TextEncoder().encode(command);
}
