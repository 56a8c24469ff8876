/** Hosts of many groups in the test's process, with simulated disks and a network in memory. */

import { GroupTimers } from "../../../host/groups/timers.js";
import {
  DiskSnapshotStore,
  type EntryPosition,
  GroupHost,
  type GroupNotice,
  type GroupOptions,
  GroupWal,
  type ManualTimers,
  MemoryNetwork,
  MemoryTransport,
  NotLeaderError,
  type RaftNode,
  type SnapshotThresholds,
  type TransportEvents,
} from "../../../host/index.js";
import { EVENT_LOOP, type Runtime } from "../../../host/node/runtime.js";
import type { Inode } from "../../../sim/host-world/disk/inode.js";
import { TickClock } from "../../support/clocks.js";
import { InProcessCluster } from "../../support/in-process-cluster.js";
import { QUICK, Recorder, text } from "../../support/memory-cluster.js";
import { drawFrom, FaultyDisk } from "../storage/faulty-disk.js";

const HOSTS = [1, 2, 3];
/** The number of the timers for a host's alarms is so much above its id. */
const ALARMS = 100;
export const MEMBERS = HOSTS.map((id) => ({ id, address: `memory:${id}` }));

/** A transport whose connections a test can break. */
class BreakableTransport extends MemoryTransport {
  events: TransportEvents | undefined;

  override start(events: TransportEvents): Promise<void> {
    this.events = events;
    return super.start(events);
  }
}

/** What belongs to one host; disk and snapshots outlive it. */
export interface HostPart {
  readonly id: number;
  readonly host: GroupHost<EntryPosition>;
  readonly wal: GroupWal;
  readonly transport: BreakableTransport;
  readonly clock: ManualTimers;
  readonly machines: Map<number, Recorder>;
}

export class GroupCluster extends InProcessCluster<HostPart, TickClock> {
  readonly network = new MemoryNetwork();
  readonly disks: Map<number, FaultyDisk>;
  readonly notices: (GroupNotice & { readonly id: number })[] = [];
  /** Whether the groups have snapshot stores, and compare their states. */
  hasSnapshots = true;
  comparesStates = false;
  /** The transports of crashed hosts, whose code may run on until it fails at the dead disk. */
  readonly #crashed = new Set<BreakableTransport>();
  readonly #groups: readonly number[];
  readonly #thresholds: SnapshotThresholds;

  constructor(groups: number, thresholds: SnapshotThresholds = {}, sectorBytes?: number) {
    super(HOSTS.length, new TickClock());
    this.#groups = Array.from({ length: groups }, (_, i) => i + 1);
    this.#thresholds = thresholds;
    this.disks = new Map(HOSTS.map((id) => [id, new FaultyDisk(sectorBytes)]));
  }

  async startAll(): Promise<void> {
    for (const id of HOSTS) await this.start(id);
  }

  /** Starts a host on the disk it had before, with a node in every group. */
  async start(id: number): Promise<HostPart> {
    const wal = new GroupWal({ directory: "/groups", fileSystem: this.disk(id).mount(), segmentBytes: 32 * 1024 });
    const transport = new BreakableTransport(this.network, id);
    const clock = this.clock.timers(id);
    const host = new GroupHost<EntryPosition>({
      cluster: 5n,
      id,
      transport,
      wal,
      clock,
      tick: 1,
      random: random(id),
      capacity: QUICK,
      runtime: runtimeOn(this.clock.timers(ALARMS + id)),
      onNotice: (notice) => this.notices.push({ ...notice, id }),
      onFailure: (_group, error) => this.#crashed.has(transport) || this.failures.push(error),
    });
    const part = { id, host, wal, transport, clock, machines: new Map<number, Recorder>() };
    await host.start();
    this.started(id, part);
    for (const group of this.#groups) await this.add(part, group);
    return part;
  }

  async add(
    { host, machines, wal }: HostPart,
    group: number,
    options: Partial<GroupOptions<EntryPosition>> = {},
  ): Promise<RaftNode<EntryPosition>> {
    const machine = new Recorder();
    const stored = this.hasSnapshots ? { snapshots: snapshotsOf(wal, group), snapshot: this.#thresholds } : {};
    const compared = this.comparesStates ? { comparedState: () => machine.applied.map(text) } : {};
    const node = await host.add(group, { members: MEMBERS, machine, ...stored, ...compared, ...options });
    machines.set(group, machine);
    return node;
  }

  /** Lets so many ms pass on the hosts' clocks. */
  async idle(ms: number): Promise<void> {
    for (let i = 0; i < ms; i++) await new Promise(setImmediate);
  }

  /** Lets time pass until the probe holds, for at most a hundred election timeouts. */
  async soon(probe: () => boolean | undefined): Promise<void> {
    for (let ms = 0; probe() !== true; ms++) {
      if (ms > 100 * QUICK.electionTimeout) throw new Error(`this never came true: ${probe}`);
      await this.idle(1);
    }
  }

  /** The messages of the notices of a kind, about a group or about the shared logs. */
  told(kind: GroupNotice["kind"], group?: number): string[] {
    return this.notices
      .filter((notice) => notice.kind === kind && notice.group === group)
      .map(({ message }) => message);
  }

  /** Power fails: the host is gone, and its disk has what was durable and parts of the rest. */
  async crash(id: number): Promise<void> {
    const { transport } = this.member(id);
    this.#crashed.add(transport);
    this.running.delete(id);
    this.clock.release(id);
    this.clock.release(ALARMS + id);
    await transport.stop();
    this.disk(id).crash(drawFrom(id));
  }

  /** Gives a stopped host an empty disk. */
  loseDisk(id: number): void {
    this.disks.set(id, new FaultyDisk());
  }

  disk(id: number): FaultyDisk {
    const disk = this.disks.get(id);
    if (disk === undefined) throw new RangeError(`there is no host ${id}`);
    return disk;
  }

  /** The nodes of a group. */
  nodes(group: number): RaftNode<EntryPosition>[] {
    return [...this.running.values()].map(({ host }) => host.node(group)).filter((node) => node !== undefined);
  }

  /** The commands that each node of a group has applied. */
  applied(group: number): string[][] {
    return [...this.running.values()].map(({ machines }) => machines.get(group)?.applied ?? []);
  }

  leader(group: number): RaftNode<EntryPosition> | undefined {
    return this.nodes(group).find((node) => node.isLeader);
  }

  allHaveLeaders(): Promise<boolean> {
    return this.until(() => this.#groups.every((group) => this.leader(group) !== undefined));
  }

  allQuiescent(): Promise<boolean> {
    return this.until(() => this.#groups.every((group) => this.nodes(group).every((node) => node.status.quiescent)));
  }

  /** Proposes at a host, as a client does: goes to the leader that it names, and tries again while there is none. */
  async write(at: number, group: number, command: string): Promise<void> {
    let id = at;
    for (;;) {
      try {
        await this.running.get(id)?.host.node(group)?.propose(text(command));
        return;
      } catch (error) {
        if (!(error instanceof NotLeaderError)) throw error;
        id = error.leader === 0 || !this.running.has(error.leader) ? at : error.leader;
      }
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  protected async stopMember({ host }: HostPart, id: number): Promise<void> {
    await host.stop();
    this.clock.release(id);
    this.clock.release(ALARMS + id);
  }
}

export function snapshotsOf({ fileSystem }: GroupWal, group: number): DiskSnapshotStore {
  return new DiskSnapshotStore({ directory: `/snapshots/${group}`, fileSystem });
}

/** Gives a disk a durable file. */
export function putFile({ volume }: FaultyDisk, name: string, bytes: Uint8Array): void {
  volume.changeName({ name, inode: FaultyDisk.of(new Map([[name, bytes]])).names.get(name) as Inode });
  volume.settle();
}

/** Flips a bit in the last copy of this text in each of the files under a path that has it. */
export function flipBit(disk: FaultyDisk, content: string, path = "/groups/wal-"): void {
  const found = [...disk.names].flatMap(([name, inode]) => {
    const at = name.startsWith(path) ? Buffer.from(inode.durable.bytes).lastIndexOf(content) : -1;
    return at < 0 ? [] : [{ inode, at }];
  });
  if (found.length === 0) throw new Error(`no file has "${content}"`);
  for (const { at, inode } of found) {
    const before = inode.durable.bytes.slice(at, at + 1);
    inode.scatter({ at, before, bytes: before.map((byte) => byte ^ 1) });
  }
}

/** A runtime whose alarms follow these timers. */
function runtimeOn(clock: ManualTimers): Runtime {
  const timers = new GroupTimers(clock, { tick: 1 });
  timers.start();
  const after = (ms: number, task: () => void) => {
    const alarm = timers.node();
    alarm.start(task);
    alarm.arm(0, ms, 0);
    return () => alarm.stop();
  };
  return { ...EVENT_LOOP, after };
}

function random(seed: number): () => number {
  const draw = drawFrom(seed * 7919);
  return () => draw(1 << 20) / (1 << 20);
}
