/** Replicas in one process and in virtual time, on a network that loses, repeats and delays messages. A seed decides everything. */

import { vi } from "vitest";
import { TimeSlicer } from "../../../host/base/time-slicer.js";
import {
  type Machine,
  MemorySnapshotStore,
  MemoryStorage,
  RealTimers,
  type Replica,
  type Transport,
  type TransportEvents,
} from "../../../host/index.js";
import { ReplicaRecord } from "../../../host/member/directory/replica-record.js";
import type { MemberRuntime } from "../../../host/member/runtime.js";
import { Events } from "../../../host/replica/events.js";
import { fullNameOf, type ReplicaParts } from "../../../host/replica/parts.js";
import { createReplica } from "../../../host/replica/replica.js";
import { Random } from "../../../sim/base/random.js";
import { VirtualClock } from "../../support/clocks.js";
import { InProcessCluster } from "../../support/in-process-cluster.js";

const CAPACITY = { electionTimeout: 200, electionJitter: 200, heartbeat: 40, keepEntries: 0, windowBytes: 2 << 20 };

interface Disk {
  readonly storage: MemoryStorage;
  readonly snapshots: MemorySnapshotStore;
  record: string | undefined;
}

export class VirtualCluster extends InProcessCluster<Replica, VirtualClock> {
  readonly disks = new Map<number, Disk>();
  readonly isolated = new Set<number>();
  readonly notices: string[] = [];
  readonly random: Random;
  /** Of 100 messages, how many are lost; as many are repeated, and as many are late. */
  faults = 0;
  /** Gets each replica before it starts. */
  onCreated: (replica: Replica) => void = () => {};
  /** Drops the messages for which it returns true. */
  drops: (from: number, to: number, bytes: Uint8Array) => boolean = () => false;
  readonly #stations = new Map<number, TransportEvents>();
  readonly runtime: MemberRuntime;

  constructor(size: number, seed = 1) {
    super(size, new VirtualClock(5));
    this.random = new Random(seed);
    this.runtime = {
      ...this.clock.runtime,
      random: () => this.random.below(2 ** 30) / 2 ** 30,
      now: () => performance.now(),
      timeOfDay: () => Date.now(),
      turns: new TimeSlicer(this.clock.runtime.nextTurn),
    };
  }

  /** Starts a member, on the disk that it had before. With `contact`, it joins. */
  async open<State, C, Q, Caller>(
    machine: Machine<State, C, Q, Caller>,
    id: number,
    more: Partial<ReplicaParts> & { contact?: number } = {},
  ) {
    const disk = this.disks.get(id) ?? {
      storage: new MemoryStorage(),
      snapshots: new MemorySnapshotStore(),
      record: undefined,
    };
    this.disks.set(id, disk);
    const file = { read: () => disk.record, write: async (text: string) => void Object.assign(disk, { record: text }) };
    const events = new Events();
    events.on("notice", ({ message }) => this.notices.push(message));
    events.on("error", (error) => this.failures.push(error));
    const { contact, ...rest } = more;
    const member = (each: number) => ({ id: each, address: `virtual:${each}` });
    const created = await createReplica(machine as Machine, {
      id,
      members: this.ids.map(member),
      ...(contact === undefined ? {} : { join: { address: member(id).address, contact: async () => member(contact) } }),
      storage: disk.storage,
      snapshots: disk.snapshots,
      record: new ReplicaRecord(file, fullNameOf(machine as Machine), id),
      transport: this.#transport(id),
      timers: new RealTimers({ random: this.runtime.random }),
      runtime: this.runtime,
      events,
      ...rest,
      capacity: { ...CAPACITY, ...more.capacity },
    });
    const replica = created as unknown as Replica;
    this.onCreated(replica);
    await created.start();
    this.started(id, replica);
    return replica as unknown as Replica<Machine<State, C, Q, Caller>>;
  }

  start<State, C, Q, Caller>(
    machine: Machine<State, C, Q, Caller>,
    id: number,
    more: Parameters<VirtualCluster["open"]>[2] = {},
  ) {
    return this.settle(this.open(machine, id, more));
  }

  /**
   * Starts all members.
   * @returns them, the leader first
   */
  async startAll<State, C, Q, Caller>(
    machine: Machine<State, C, Q, Caller>,
    more: (id: number) => Partial<ReplicaParts> = () => ({}),
  ) {
    const replicas = await this.settle(Promise.all(this.ids.map((id) => this.open(machine, id, more(id)))));
    await this.until(() => replicas.every(({ version }) => version > 0) && replicas.some(({ isLeader }) => isLeader));
    type One = (typeof replicas)[number];
    return replicas.sort((one, other) => Number(other.isLeader) - Number(one.isLeader)) as [One, One, One];
  }

  /** Delivers a message that was sent earlier. */
  deliver(to: number, bytes: Uint8Array): void {
    this.#stations.get(to)?.message(bytes);
  }

  setTimeOfDay(ms: number): void {
    vi.setSystemTime(ms);
  }

  protected stopMember(replica: Replica): Promise<void> {
    return replica.stop();
  }

  #transport(id: number): Transport {
    const happens = () => this.random.below(100) < this.faults;
    return {
      start: async (events) => void this.#stations.set(id, events),
      stop: async () => void this.#stations.delete(id),
      addPeer: () => undefined,
      removePeer: () => undefined,
      send: (to, bytes) => {
        if (this.isolated.has(id) || this.isolated.has(to) || this.drops(id, to, bytes) || happens()) return;
        const copy = new Uint8Array(bytes);
        for (let copies = happens() ? 2 : 1; copies > 0; copies--) {
          setTimeout(() => this.#stations.get(to)?.message(copy), happens() ? this.random.below(600) : 1);
        }
      },
    };
  }
}
