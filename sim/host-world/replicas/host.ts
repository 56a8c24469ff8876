/** A member's machine: its disk, and the processes that run on it one after the other, each a production replica. */

import { reasonOf } from "../../../host/base/fs-errors.js";
import type { Machine, StateStore } from "../../../host/machine/machine.js";
import { LostDataError } from "../../../host/member/roster.js";
import { RaftError } from "../../../host/node/errors.js";
import { Events } from "../../../host/replica/events.js";
import type { ReplicaNotice } from "../../../host/replica/notices.js";
import type { ReplicaParts } from "../../../host/replica/parts.js";
import { createReplica, type RunningReplica } from "../../../host/replica/replica.js";
import { openDataDirectory } from "../../../host/replica/start/data-directory.js";
import { DIRECTORY } from "../disk/directory.js";
import { isSimulated } from "../disk/errors.js";
import { Mount } from "../disk/mount.js";
import { Volume } from "../disk/volume.js";
import type { ChaosTarget, Ending } from "../kernel/chaos.js";
import { Incarnation } from "../kernel/incarnation.js";
import { addressOf, SimTransport } from "../kernel/network.js";
import { Rng } from "../kernel/rng.js";
import { Supervisor } from "../kernel/supervisor.js";
import type { MemberHost, ProcessWatcher, ReplicaContext } from "./context.js";
import { MachineDirectory } from "./machine-directory.js";
import { SimulatedStore } from "./simulated-store.js";

/** Longest time until a process is started again, in microseconds. */
const RESTART_TIME = 600_000;
export const SEGMENT_BYTES = 16_384;
/** The time limit of calls, in ms. */
const CALL_TIMEOUT = 5000;
/** Separates the hosts' sequences of random numbers. */
const SEED_STRIDE = 0x9e37_79b1;

const DIGESTS_DIFFER =
  "digest() differs between members at one index, which raises the alarm CORRUPT. Either their stores differ, which a view would " +
  "show, or it depends on more than their contents.";

interface Process {
  readonly incarnation: Incarnation;
  readonly ended: Promise<void>;
  readonly resolveEnded: () => void;
  readonly isUpgraded: boolean;
  replica?: RunningReplica;
  store?: SimulatedStore;
  isUp: boolean;
}

export class ReplicaHost extends Supervisor<ReplicaContext> implements MemberHost, ChaosTarget {
  readonly volume: Volume;
  readonly directory = new MachineDirectory();
  state: MemberHost["state"] = "member";
  isLost = false;
  isUpgraded = false;
  skew = 0;
  /** The host's randomness. It is not forked from the world's, whose draws must not depend on a shrunk run's hosts. */
  readonly #random: Rng;
  #process: Process | undefined;
  /** Whether the disk was damaged at the process's start. A repair may replace the file, and the process still fail. */
  #wasDamaged = false;
  /** Whether a process has replaced a damaged record. The new storage id that follows may stop only a later one. */
  #hasLostRecord = false;

  constructor(world: ReplicaContext, id: number) {
    super(world, id);
    const { faults, queue, settings } = world;
    this.#random = new Rng((settings.seed + id * SEED_STRIDE) % 2 ** 53);
    const random = new Rng(this.#random.next());
    this.volume = new Volume({ node: id, queue, random, faults, mayDamage: () => world.mayDamage(this) });
  }

  get up(): RunningReplica | undefined {
    return this.#process?.isUp === true ? this.#process.replica : undefined;
  }

  /** The replica of the latest process, also while it starts or stops. */
  get replica(): RunningReplica | undefined {
    return this.#process?.replica;
  }

  /** Whether the member may be beyond repair, although its disk may look whole again. */
  get isDamaged(): boolean {
    return this.volume.isDamaged || this.#hasLostRecord;
  }

  get ended(): Promise<void> {
    return this.#process?.ended ?? Promise.resolve();
  }

  protected launch(): void {
    if (this.state === "retired" || this.isLost) return;
    const isRestart = this.#process !== undefined;
    const process = this.#createProcess();
    this.#process = process;
    this.#wasDamaged = this.volume.isDamaged;
    this.#start(process, isRestart).then(
      () => {
        process.isUp = process.incarnation.alive;
      },
      (error: unknown) => this.#failed(process, error, "does not start"),
    );
  }

  stop(): void {
    const process = this.#process;
    if (process?.isUp !== true) return;
    process.isUp = false;
    process.replica?.stop().then(
      () => process.incarnation.alive && this.end("kill"),
      (error: unknown) => this.#failed(process, error, "does not stop"),
    );
  }

  upgrade(): void {
    if (this.isUpgraded) return;
    this.isUpgraded = true;
    if (this.up === undefined) this.end("kill");
    else this.stop();
  }

  protected get incarnation(): Incarnation | undefined {
    return this.#process?.incarnation;
  }

  /** Stops this host's faults, and makes everything on its disk durable. */
  override spare(): void {
    super.spare();
    this.volume.settle();
  }

  retire(): void {
    this.state = "retired";
    this.end("kill");
  }

  /** Runs in each process before it opens the data directory. */
  protected prepare?(incarnation: Incarnation): Promise<void>;

  /** Changes the settings of a process. */
  protected configure?(parts: ReplicaParts, incarnation: Incarnation): ReplicaParts;

  /** Checks a notice of a live process. */
  protected noticed({ kind, message }: ReplicaNotice): void {
    // A state in memory is compared by value after each command.
    if (this.#process?.store === undefined) return;
    if (kind === "digest-failed") this.world.violate("digests", `${message}.`);
    if (kind === "corrupt") this.world.violate("digests", DIGESTS_DIFFER);
  }

  /** Whether a process with an intact disk may fail with this error. */
  protected isExpected(error: unknown): boolean {
    return isSimulated(error) || this.state === "leaving";
  }

  #createProcess(): Process {
    const incarnation = new Incarnation({
      id: this.id,
      queue: this.world.queue,
      random: new Rng(this.#random.next()),
      rate: 1,
      skew: () => this.skew,
      isTearable: () => this.volume.isTearable,
      onEvent: () => undefined,
      onEnd: () => this.crash(),
    });
    let resolveEnded = () => {};
    const ended = new Promise<void>((resolve) => {
      resolveEnded = resolve;
    });
    return { incarnation, ended, resolveEnded, isUpgraded: this.isUpgraded, isUp: false };
  }

  async #start(process: Process, isRestart: boolean): Promise<void> {
    const { id, isUpgraded, world } = this;
    const { capacity, faults, members, snapshotEntries } = world.settings;
    const { incarnation } = process;
    const { machine, observer, started, watcher } = world.programOf({
      id,
      isRestart,
      isUpgraded,
      isAlive: () => incarnation.alive,
    });
    if (this.prepare !== undefined) await this.prepare(incarnation);
    const fileSystem = new Mount(this.volume, incarnation);
    watcher?.watchDisk(fileSystem);
    const data = await openDataDirectory(DIRECTORY, machine, id, {
      fileSystem,
      segmentBytes: SEGMENT_BYTES,
      random: () => Math.floor(incarnation.random() * 2 ** 32),
    });
    const events = new Events();
    events.on("notice", ({ kind, message }) => {
      world.probe(`notice: ${kind}`);
      if (kind === "record-damaged" && (this.#wasDamaged || this.volume.isDamaged)) this.#hasLostRecord = true;
      if (incarnation.alive) this.noticed({ kind, message });
    });
    events.on("error", (error) => this.#failed(process, error, "stops"));
    const memberOf = (member: number) => ({ id: member, address: addressOf(member) });
    const contact = async () =>
      memberOf(world.hosts.find(({ state, up }) => state === "member" && up !== undefined)?.id ?? 1);
    const parts: ReplicaParts = {
      ...data,
      ...(id > members && { join: { address: addressOf(id), contact } }),
      // Traced replays spend a run's steps on writes to the disk.
      progress: faults.has("skip") || faults.has("bad-release") ? data.progress : undefined,
      directory: async () => this.directory.open(),
      id,
      members: Array.from({ length: members }, (_, at) => memberOf(at + 1)),
      transport: new SimTransport(world.network, incarnation, () => undefined),
      timers: incarnation.timers,
      runtime: incarnation,
      capacity,
      snapshot: { entries: snapshotEntries, bytes: 0 },
      timeout: CALL_TIMEOUT,
      keys: world.settings.keys,
      stateObserver: observer,
      events,
    };
    process.replica = await createReplica(
      this.#withSimulatedStore(machine, process, watcher),
      this.configure?.(parts, incarnation) ?? parts,
    );
    watcher?.watchReplica(process.replica);
    await process.replica.start();
    if (incarnation.alive) started?.(process.replica, incarnation);
  }

  #withSimulatedStore(machine: Machine, process: Process, watcher: ProcessWatcher | undefined): Machine {
    const { realWork } = this.world;
    const { incarnation } = process;
    const { initialColumns } = machine;
    const wrap = (store: StateStore) => {
      if (store.durability !== undefined)
        process.store = new SimulatedStore(store, store.durability, {
          realWork,
          isAlive: () => incarnation.alive,
          crashPoint: () => incarnation.onCall(),
          restored: () => this.directory.markDurable(),
        });
      watcher?.watchStore(process.store ?? store);
      return process.store ?? store;
    };
    return {
      ...machine,
      ...(initialColumns && { initialColumns: (...given) => realWork.track(initialColumns(...given)) }),
      openStore: (environment) => realWork.track(Promise.resolve(machine.openStore(environment)).then(wrap)),
    };
  }

  protected override exited(): void {
    const process = this.#process as Process;
    process.isUp = false;
    process.store?.close().catch(() => undefined);
    process.resolveEnded();
  }

  protected override interruptDisk(ending: Ending, outage: number): void {
    this.directory.crash(ending === "power" && this.#random.oneIn(2));
    super.interruptDisk(ending, outage);
  }

  protected override drawRestartTime(): number {
    return this.#random.below(RESTART_TIME);
  }

  /** Checks a process's failure. It may fail only for a fault of its disk, or while it joins or leaves. */
  #failed(process: Process, error: unknown, what: string): void {
    if (!process.incarnation.alive) return;
    const isJoining = process.replica !== undefined && !process.isUp && this.id > this.world.settings.members;
    if (this.isExpected(error)) this.world.probe("processes that failed");
    else if (this.#wasDamaged || this.volume.isDamaged || (this.#hasLostRecord && error instanceof LostDataError)) {
      this.isLost = true;
      this.world.lose(this);
    } else if (!isJoining || !(error instanceof RaftError)) {
      if (this.#lacksActiveVersion(process, error)) this.isUpgraded = true;
      else this.world.violate("members run", `member ${this.id} ${what}: ${reasonOf(error)}`);
    }
    this.end("kill");
  }

  /** Whether the old program has met the new version. Neither a founding nor an activation waits for a latecomer. */
  #lacksActiveVersion(process: Process, error: unknown): boolean {
    const isOutdated = !process.isUpgraded && this.world.hosts.some(({ isUpgraded }) => isUpgraded);
    return isOutdated && reasonOf(error).includes("the cluster runs version");
  }
}
