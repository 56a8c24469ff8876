/** Nodes on simulated disks in virtual time, and damage to their files. */

import { MemberRole } from "../../../../host/core/abi.js";
import {
  DiskSnapshotStore,
  type EntryPosition,
  MemoryNetwork,
  MemoryTransport,
  type NodeNotice,
  RaftNode,
  type RaftNodeOptions,
  RealTimers,
  WalStorage,
} from "../../../../host/index.js";
import { VirtualClock } from "../../../support/clocks.js";
import { InProcessCluster } from "../../../support/in-process-cluster.js";
import { Recorder, SMALL, text } from "../../../support/memory-cluster.js";
import { drawFrom, FaultyDisk } from "../../storage/faulty-disk.js";

export const DIRECTORY = "/node";
export const LOG = /wal-\d+\.log$/;
export const SNAPSHOT = /\.image$/;
const SECTOR = 512;
const CAPACITY = { ...SMALL, electionTimeout: 200, electionJitter: 200, heartbeat: 40 };

export interface Member {
  readonly node: RaftNode<EntryPosition>;
  readonly machine: Recorder;
  readonly notices: NodeNotice[];
}

export interface DiskClusterOptions {
  readonly size?: number;
  readonly witness?: number;
  readonly segmentBytes?: number;
  readonly keepEntries?: number;
  readonly more?: (machine: Recorder) => Partial<RaftNodeOptions<EntryPosition>>;
}

/** The command of this number; five of them fill a sector. */
export function command(number: number): string {
  return `<${String(number).padStart(4, "0")}>`.padEnd(54, "x");
}

export class DiskCluster extends InProcessCluster<Member, VirtualClock> {
  readonly disks = new Map<number, FaultyDisk>();
  readonly network = new MemoryNetwork({ schedule: (task) => void setTimeout(task, 1) });
  /** The commands that were acknowledged. */
  readonly written: string[] = [];
  readonly #draw = drawFrom(7);

  constructor(readonly options: DiskClusterOptions = {}) {
    super(options.size ?? 3, new VirtualClock(10));
    for (const id of this.ids) this.disks.set(id, new FaultyDisk(SECTOR));
  }

  /** A cluster that runs, with so many commands. */
  static async with(commands: number, options: DiskClusterOptions = {}): Promise<DiskCluster> {
    const cluster = new DiskCluster(options);
    await cluster.start(...cluster.ids);
    await cluster.write(commands);
    await cluster.converged();
    return cluster;
  }

  disk(id: number): FaultyDisk {
    return this.disks.get(id) as FaultyDisk;
  }

  /** The messages of a node's notices of one kind. */
  said(id: number, kind: NodeNotice["kind"]): string[] {
    return this.member(id).notices.flatMap((notice) => (notice.kind === kind ? [notice.message] : []));
  }

  /** Starts the nodes one after the other. */
  async start(...ids: readonly number[]): Promise<void> {
    const { keepEntries = 0, more, segmentBytes = 4096, witness } = this.options;
    const random = () => this.#draw(2 ** 30) / 2 ** 30;
    for (const id of ids) {
      const fileSystem = this.disk(id).mount();
      const machine = new Recorder();
      const notices: NodeNotice[] = [];
      const node = new RaftNode({
        cluster: 1n,
        id,
        members: this.ids.map((one) => ({
          id: one,
          roles: MemberRole.VOTER | (one === witness ? MemberRole.WITNESS : 0),
        })),
        transport: new MemoryTransport(this.network, id),
        storage: new WalStorage({ directory: DIRECTORY, fileSystem, segmentBytes, random: () => this.#draw(2 ** 31) }),
        snapshots: new DiskSnapshotStore({ directory: DIRECTORY, fileSystem }),
        timers: new RealTimers({ random }),
        machine,
        capacity: { ...CAPACITY, keepEntries },
        runtime: { ...this.clock.runtime, random },
        onNotice: (notice) => notices.push(notice),
        onFailure: (error) => this.failures.push(error),
        ...more?.(machine),
      });
      this.started(id, { node, machine, notices });
      await this.settle(node.start());
    }
  }

  /** Ends the nodes with their files as they are now: without a last checkpoint. */
  async kill(...ids: readonly number[]): Promise<void> {
    const disks = ids.map((id) => FaultyDisk.of(this.disk(id).contents(), SECTOR));
    await this.stop(...ids);
    for (const [i, id] of ids.entries()) this.disks.set(id, disks[i] as FaultyDisk);
  }

  get leaderNow(): number | undefined {
    return [...this.running].find(([, { node }]) => node.isLeader)?.[0];
  }

  /** The leader, and then the others. */
  async roles(): Promise<[number, number, number]> {
    await this.until(() => this.leaderNow !== undefined);
    const leader = this.leaderNow as number;
    return [leader, ...this.ids.filter((id) => id !== leader)] as [number, number, number];
  }

  /**
   * Commits further commands.
   * @param atOnce how many share a batch
   */
  async write(count: number, atOnce = 1): Promise<void> {
    const { node } = this.member((await this.roles())[0]);
    for (let left = count; left > 0; left -= atOnce) {
      const batch = Array.from({ length: Math.min(left, atOnce) }, (_, i) => command(this.written.length + i));
      await this.settle(Promise.all(batch.map((one) => node.propose(text(one)))));
      this.written.push(...batch);
    }
  }

  async snapshot(...ids: readonly number[]): Promise<void> {
    await this.converged();
    await this.settle(Promise.all(ids.map((id) => this.member(id).node.snapshot())));
    await this.sleep(50);
  }

  /** Waits until every node that was started runs, and has exactly the acknowledged commands. */
  async converged(): Promise<void> {
    const expected = this.written.join();
    const hasAll = ([id, { machine, node }]: [number, Member]) =>
      node.status.running && (id === this.options.witness || machine.applied.join() === expected);
    await this.until(() => [...this.running].every(hasAll));
  }

  /** The files of a node that match, in the order of their names. */
  files(id: number, pattern: RegExp): string[] {
    return [...this.disk(id).names.keys()].filter((name) => pattern.test(name)).sort();
  }

  /** The last location in a node's log that holds a command. */
  find(id: number, number: number): { file: string; at: number } {
    const contents = this.disk(id).contents();
    const ports = this.files(id, LOG).map((file) => ({
      file,
      at: Buffer.from(contents.get(file) ?? []).lastIndexOf(command(number)),
    }));
    const place = ports.findLast(({ at }) => at >= 0);
    if (place === undefined) throw new Error(`node ${id} has no command ${number} in its log`);
    return place;
  }

  flip(id: number, { at, file }: { file: string; at: number }): void {
    const inode = this.disk(id).names.get(file);
    for (const { bytes } of inode === undefined ? [] : [inode.cached, inode.durable])
      bytes.fill((bytes[at] ?? 0) ^ 1, at, at + 1);
  }

  /** Fills the sector around a location with zeros. */
  wipe(id: number, { at, file }: { file: string; at: number }): void {
    const inode = this.disk(id).names.get(file);
    const from = at - (at % SECTOR);
    for (const { bytes } of inode === undefined ? [] : [inode.cached, inode.durable])
      bytes.fill(0, from, from + SECTOR);
  }

  /** Fills a file from the sector around a location on. */
  fill(id: number, { at, file }: { file: string; at: number }, byte: number): void {
    const inode = this.disk(id).names.get(file);
    for (const { bytes } of inode === undefined ? [] : [inode.cached, inode.durable])
      bytes.fill(byte, at - (at % SECTOR));
  }

  /** Ends a file at a location. */
  cut(id: number, { at, file }: { file: string; at: number }): void {
    const inode = this.disk(id).names.get(file);
    for (const content of inode === undefined ? [] : [inode.cached, inode.durable]) content.resize(at);
  }

  /** Makes reads of the sector around a location fail with EIO. */
  makeUnreadable(id: number, { at, file }: { file: string; at: number }): void {
    const inode = this.disk(id).names.get(file);
    const from = at - (at % SECTOR);
    const before = inode?.durable.bytes.slice(from, from + SECTOR) ?? new Uint8Array(0);
    inode?.rot({ at: from, before, bytes: before, isUnreadable: true });
  }

  remove(id: number, pattern: RegExp): void {
    for (const file of this.files(id, pattern)) this.disk(id).volume.changeName({ remove: file });
  }

  protected stopMember({ node }: Member): Promise<void> {
    return node.stop();
  }

  protected override diagnostics(): readonly unknown[] {
    const notices = [...this.running].flatMap(([id, { notices }]) => notices.map(({ message }) => `${id}: ${message}`));
    return [...notices, ...this.failures];
  }
}
