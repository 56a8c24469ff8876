/** A virtual cluster whose members keep their outcomes, and are restarted with other programs. */

import { type Machine, MemorySnapshotStore, MemoryStorage } from "../../../../host/index.js";
import { type Facts, ReplicaRecord } from "../../../../host/member/directory/replica-record.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { OutcomeFile } from "../../../../host/replica/state/outcome-file.js";
import { OUTCOMES_FILE } from "../../../../host/replica/state/outcome-journal.js";
import type { FileSystem, WalFile } from "../../../../host/storage/fs/file-system.js";
import { VirtualCluster } from "../virtual-cluster.js";

export class Deployment extends VirtualCluster {
  /** By member, the contents of its file of outcomes. */
  readonly outcomes = new Map<number, Buffer>();

  override open<State, C, Q>(
    machine: Machine<State, C, Q>,
    id: number,
    more: Parameters<VirtualCluster["open"]>[2] = {},
  ) {
    const contents = this.outcomes.get(id) ?? Buffer.alloc(1 << 16);
    this.outcomes.set(id, contents);
    const file: Partial<WalFile> = {
      size: () => contents.length,
      read: (into) => contents.copy(into),
      write: async (bytes, at) => contents.set(bytes, at),
      close: () => undefined,
    };
    const fileSystem: Partial<FileSystem> = { list: () => [OUTCOMES_FILE], open: () => file as WalFile };
    return super.open(machine, id, { outcomes: new OutcomeFile("", fileSystem as FileSystem), ...more });
  }

  /** Gives the members disks that note across restarts that they are outliers. */
  keepOutliers(): void {
    for (const id of this.ids) {
      const setOutlier = async (isOutlier: boolean): Promise<unknown> => Object.assign(repair, { isOutlier });
      const repair = { isOutlier: false, setOutlier, committed() {}, paceScrubbing() {} };
      const storage = Object.assign(new MemoryStorage(), { repair });
      this.disks.set(id, { storage, snapshots: new MemorySnapshotStore(), record: undefined });
    }
  }

  operationsOf(id: number) {
    return (this.member(id) as unknown as RunningReplica).operations;
  }

  /** Ends members without the snapshot of a clean stop. */
  async crash(...ids: number[]): Promise<void> {
    await this.settle(Promise.all(ids.map((id) => this.member(id).node.stop())));
    await this.stop(...ids);
  }

  /** Changes the record of a member that is down. */
  editRecord(id: number, change: Partial<Facts>): Promise<void> {
    const disk = this.disks.get(id) ?? { record: "" };
    const write = async (text: string) => void Object.assign(disk, { record: text });
    const record = new ReplicaRecord(
      { read: () => disk.record, write },
      JSON.parse(`${disk.record}`).facts.machine,
      id,
    );
    return record.update(change);
  }

  /** Cuts a member off, and waits until the others lead without it. */
  async isolate(id: number): Promise<void> {
    this.isolated.add(id);
    await this.until(() => this.member(id).leader === 0 && this.#leader);
  }

  async remove(id: number): Promise<void> {
    await this.sleep(1000);
    await this.settle((await this.until(() => this.#leader)).node.removeMember(id));
  }

  /** Gives the leader the order of `metalraft remove`. */
  async orderRemoval(id: number, force = false): Promise<void> {
    const { node, operations } = (await this.until(() => this.#leader)) as unknown as RunningReplica;
    await this.sleep(50);
    const { index: base, members } = node.configuration();
    const target = members.filter((member) => member.id !== id);
    await this.settle(
      operations.admin.send(node.status.id, { kind: "reconfigure", target, options: { base, force } }, 5000),
    );
  }

  get #leader() {
    return [...this.running.values()].find(({ id, isLeader }) => isLeader && !this.isolated.has(id));
  }

  /** Restarts members one after the other. */
  async roll<State, C, Q>(machine: Machine<State, C, Q>, ...ids: number[]): Promise<void> {
    for (const id of ids) {
      await this.stop(id);
      await this.start(machine, id);
      await this.sleep(800);
    }
  }

  command(id: number, name: string, input?: unknown): Promise<unknown> {
    return this.settle(Promise.resolve(this.member(id).commands[name]?.(input, { timeout: 3000 })));
  }

  /** The result of a query on each running member. */
  queryAll(name: string): Promise<unknown[]> {
    return this.settle(Promise.all([...this.running.values()].map(({ queries }) => queries[name]?.())));
  }

  get versions(): number[] {
    return [...this.running.values()].map(({ version }) => version);
  }

  /** All notices so far, one on each line. */
  get told(): string {
    return this.notices.join("\n");
  }
}
