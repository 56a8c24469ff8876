/**
 * A machine in a world of group hosts: its disk, and the processes that run a production GroupHost on it, one after the other. A process
 * may fail because of an injected disk error, but for no other reason.
 */

import { lacksDescriptor } from "../../../host/base/fs-errors.js";
import { isError } from "../../../host/base/realms.js";
import { Header } from "../../../host/core/abi.js";
import { GroupHost, type GroupNotice } from "../../../host/groups/host.js";
import { GroupWal } from "../../../host/groups/wal/wal.js";
import { type MemberFacts, NO_FACTS, parseFacts, ROSTER_FILE } from "../../../host/member/directory/record.js";
import { LostDataError } from "../../../host/member/roster.js";
import type { RaftNode } from "../../../host/node/raft-node.js";
import { DiskSnapshotStore } from "../../../host/storage/snapshot/disk.js";
import type { EntryPosition } from "../../../host/traits/machine.js";
import { DamageError } from "../../../host/traits/storage.js";
import { isPacket } from "../../../host/transport/requests/format.js";
import { DIRECTORY } from "../disk/directory.js";
import { describeError, isSimulated } from "../disk/errors.js";
import { Mount } from "../disk/mount.js";
import { Volume } from "../disk/volume.js";
import type { ChaosTarget } from "../kernel/chaos.js";
import { Incarnation } from "../kernel/incarnation.js";
import { SimTransport } from "../kernel/network.js";
import { Supervisor } from "../kernel/supervisor.js";
import { CheckedMachine } from "../nodes/checked-machine.js";
import { type GroupContext, type HostOnDisk, snapshotDirectory } from "./context.js";
import { type GroupRecord, IndexMachine } from "./group-record.js";
import { rotAnywhere } from "./rot.js";

interface Process {
  readonly incarnation: Incarnation;
  readonly host: GroupHost<EntryPosition>;
  readonly machines: IndexMachine[];
  /** The groups whose nodes take part. */
  readonly started: Set<number>;
  isUp: boolean;
}

/**
 * What a host's program does with a group at its start. It adds an "outdated" group, which a recovery has left out, but
 * clients do not ask that node. It deletes a "removed" one.
 */
type Placement = "member" | "recovering" | "outdated" | "removed" | "joined";

class GroupVolume extends Volume {
  override rot(): boolean {
    return rotAnywhere(this);
  }
}

/** A transport that shows each group's record the messages that its node sends. */
class RecordingTransport extends SimTransport {
  constructor(
    private readonly world: GroupContext,
    private readonly process: Incarnation,
    private readonly isUnmounted: boolean,
  ) {
    super(world.network, process, () => undefined);
  }

  override send(to: number, bytes: Uint8Array): void {
    const group = new DataView(bytes.buffer, bytes.byteOffset).getUint32(Header.group, true);
    const { alive, id } = this.process;
    if (alive && !isPacket(bytes)) {
      if (this.isUnmounted) this.world.violate("members", `host ${id} has lost its data, and takes part under its id`);
      this.world.records[group]?.sent(id, to, bytes);
    }
    super.send(to, bytes);
  }
}

export class SimulatedGroupHost extends Supervisor<GroupContext> implements ChaosTarget, HostOnDisk {
  readonly state = "member";
  volume: Volume;
  /** Whether the host's disk was damaged since it was last known to be whole. */
  mayBeDamaged = false;
  #process: Process | undefined;
  #isUnmounted = false;
  readonly #placements = new Map<number, Placement>();
  /** The groups whose logs began with `joins`. */
  readonly #joined = new Set<number>();

  constructor(world: GroupContext, id: number) {
    super(world, id);
    this.volume = this.#newVolume();
  }

  /** The durable facts of the host's roster. */
  get facts(): MemberFacts {
    const file = this.volume.names.get(`${DIRECTORY}/${ROSTER_FILE}`);
    const isDurable = file !== undefined && this.volume.isIntact(`${DIRECTORY}/${ROSTER_FILE}`);
    return parseFacts<MemberFacts>(isDurable ? new TextDecoder().decode(file.durable.bytes) : undefined) ?? NO_FACTS;
  }

  /** Restarts the host on an empty volume. Returns a function that restarts it on its own. */
  unmount(): () => void {
    const own = this.volume;
    const restartOn = (volume: Volume) => {
      this.end("kill");
      this.spare();
      this.volume = volume;
      this.#isUnmounted = volume !== own;
    };
    restartOn(this.#newVolume());
    return () => restartOn(own);
  }

  get running(): GroupHost<EntryPosition> | undefined {
    return this.#process?.isUp === true && this.#process.incarnation.alive ? this.#process.host : undefined;
  }

  /** The node of group 0, while it is up. Chaos and diagrams see only that node. */
  get up(): { readonly node: RaftNode<EntryPosition> } | undefined {
    const node = this.running?.node(0);
    return node && { node };
  }

  /** A group's node, if clients may ask it. */
  node(group: number): RaftNode<EntryPosition> | undefined {
    return this.#placements.get(group) === "outdated" ? undefined : this.running?.node(group);
  }

  restartWith(group: number, placement: Placement): void {
    this.end("kill");
    this.#placements.set(group, placement);
    if (placement === "joined") this.#joined.add(group);
  }

  /** The indexes of the commands that a group's machine has applied. */
  applied(group: number): readonly number[] {
    return this.#process?.machines[group]?.indexes ?? [];
  }

  protected launch(): void {
    this.#process = this.#start();
  }

  stop(): void {
    const process = this.#process;
    if (process === undefined || this.running === undefined) return;
    process.isUp = false;
    process.host.stop().then(
      () => {
        if (!process.incarnation.alive) return;
        const { openFiles, owner } = this.volume;
        if (openFiles > 0 || owner !== undefined) {
          this.world.violate("leaks", `host ${this.id} was stopped and holds ${openFiles} files or the lock`);
        }
        this.end("kill");
      },
      (error: unknown) => this.#failed(process.incarnation, error),
    );
  }

  protected get incarnation(): Incarnation | undefined {
    return this.#process?.incarnation;
  }

  /** Checks the nodes that have begun to take part. */
  look(): void {
    const process = this.#process;
    this.mayBeDamaged ||= this.volume.isDamaged;
    if (this.#isUnmounted) return;
    if (process?.incarnation.alive !== true || process.started.size === this.world.records.length) return;
    for (const record of this.world.records) {
      const status = process.started.has(record.group) ? undefined : process.host.node(record.group)?.status;
      if (status?.running !== true) continue;
      process.started.add(record.group);
      record.started(status);
    }
  }

  #newVolume(): Volume {
    const { faults, queue } = this.world;
    // No sync lies and no write strays: they lose data without a trace, and nobody replaces a host here.
    return new GroupVolume({ node: this.id, queue, random: this.world.fork(), faults, mayDamage: () => false });
  }

  #start(): Process {
    const { id, volume, world } = this;
    const { queue, settings } = world;
    const random = world.fork();
    const incarnation = new Incarnation({
      id,
      queue,
      random,
      rate: 1,
      isTearable: () => volume.isTearable,
      onEvent: () => undefined,
      onEnd: () => this.crash(),
    });
    const fileSystem = new Mount(volume, incarnation);
    const wal = new GroupWal({
      directory: DIRECTORY,
      segmentBytes: settings.segmentBytes,
      fileSystem,
      random: () => random.next(),
      schedule: (task) => incarnation.nextTurn(task),
    });
    const host = new GroupHost<EntryPosition>({
      cluster: 1n,
      id,
      transport: new RecordingTransport(world, incarnation, this.#isUnmounted),
      wal,
      clock: incarnation.timers,
      runtime: incarnation,
      random: () => incarnation.random(),
      capacity: settings.capacity,
      core: world.module,
      onNotice: (notice) => void (incarnation.alive && this.#noticed(process, notice)),
      onFailure: (group, error) => this.#failed(incarnation, error, group),
    });
    const process: Process = { incarnation, host, machines: [], started: new Set(), isUp: false };
    const start = async () => {
      await host.start();
      for (const record of world.records) await this.#add(process, record, fileSystem);
      process.isUp = true;
    };
    start().catch((error: unknown) => this.#failed(incarnation, error));
    return process;
  }

  async #add({ host, incarnation, machines }: Process, record: GroupRecord, fileSystem: Mount): Promise<void> {
    const { id, world } = this;
    const machine = new IndexMachine();
    machines.push(machine);
    const { group } = record;
    const placement = this.#placements.get(group);
    const snapshots = new DiskSnapshotStore({ directory: snapshotDirectory(group), fileSystem });
    if (placement === "removed") return host.remove(group, { snapshots });
    if (placement === "recovering") {
      await host.recover(group, { members: [{ id, address: world.network.addressOf(id) }], snapshots });
      if (incarnation.alive) this.#placements.set(group, "member");
    }
    await host.add(group, {
      joins: this.#joined.has(group),
      members: world.hosts.map((member) => ({ id: member.id, address: world.network.addressOf(member.id) })),
      machine: new CheckedMachine(id, machine, record.applications, () => incarnation.alive),
      snapshots,
      snapshot: { entries: world.settings.snapshotEntries, bytes: 0 },
      onLeader: (leader, term) => {
        if (incarnation.alive && leader === id && record.leads(id, term)) world.elections++;
      },
    });
  }

  #noticed({ started }: Process, { group, kind, message }: GroupNotice): void {
    const { id, volume, world } = this;
    // A file that cannot be read or written counts as damaged.
    const hadErrors = world.faults.counts.eio + world.faults.counts["fsync-fail"] > 0;
    if (kind === "damage-found" && !this.mayBeDamaged && !volume.isDamaged && !hadErrors) {
      world.violate("torn tails", `host ${id} takes a crash for damage: ${message}`);
    }
    if (group !== undefined && message.endsWith("takes no part until that is repaired")) started.delete(group);
    if (kind === "entries-lost") world.probe("groups that report lost entries");
    if (kind !== "repaired") return;
    if (group === undefined)
      world.probe(started.size > 0 ? "shared logs repaired while running" : "shared logs rebuilt");
    else world.probe(started.has(group) ? "groups repaired while running" : "groups repaired at a start");
  }

  #failed(incarnation: Incarnation, error: unknown, group?: number): void {
    if (!incarnation.alive) return;
    const cause = isError(error) && error.cause !== undefined ? error.cause : error;
    // More has rotted since the group's log was opened. The next start repairs it.
    const isLate = cause instanceof DamageError && this.mayBeDamaged && this.running === undefined;
    // A group that waits for a repair starts after its host is up, and any start may fail for lack of descriptors.
    const isStarting = group !== undefined && this.#process?.started.has(group) === false;
    if (this.#isUnmounted && cause instanceof LostDataError) this.world.probe("empty volumes refused");
    else if (isLate) this.world.probe("damage met while starting");
    else if (isStarting && lacksDescriptor(error)) this.world.probe("starts that met an error of the disk");
    else if (!isSimulated(error)) this.world.violate("node failure", `host ${this.id}: ${describeError(error)}`);
    this.end("kill");
  }
}
