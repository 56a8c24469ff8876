/**
 * Many groups in one process: each group's node has its own leader, log and state machine. They share one core instance
 * with all their arenas, one transport, one write-ahead log, and one alarm.
 *
 * A host has one node id, which its nodes use in all groups. Quiescent groups cost memory and nothing else.
 */

import { expectFunction, expectObject, expectWhole } from "../base/checks.js";
import { reasonOf } from "../base/fs-errors.js";
import { succeeds } from "../base/runtime.js";
import { expectKnownOptions, warn, warnOfUnknownOptions } from "../base/warning.js";
import { type CoreModule, shippedCore } from "../core/module.js";
import type { Capacity } from "../core/plan.js";
import { LostDataError } from "../member/roster.js";
import { capacityHint, checkIdentity, TIMERS } from "../node/check-options.js";
import { closeAll } from "../node/engine.js";
import { NodeFailedError, StoppedError } from "../node/errors.js";
import { type NodeHealth, type NodeNotice, RaftNode, type RaftNodeOptions } from "../node/raft-node.js";
import { EVENT_LOOP, type Runtime } from "../node/runtime.js";
import type { SnapshotStore } from "../storage/snapshot/store.js";
import { RealTimers } from "../timer/real.js";
import type { LogRepair } from "../traits/repair.js";
import type { Timers } from "../traits/timer.js";
import type { NodeId, Transport } from "../traits/transport.js";
import { GROUP_CAPACITY } from "./capacity.js";
import { type Arena, GroupInstance } from "./instance.js";
import { type GroupRecovery, type RecoverOptions, recoverGroup } from "./recover.js";
import { HostRoster } from "./roster.js";
import { HostScrubber } from "./scrubber.js";
import { SnapshotStores } from "./snapshot-stores.js";
import { GroupStates } from "./states.js";
import { GroupTimers, type GroupTimersOptions } from "./timers.js";
import { GroupTransport, type GroupTransportStats } from "./transport.js";
import { withGroupHint } from "./wal/errors.js";
import type { GroupWal } from "./wal/wal.js";

/** Options that all nodes of a host share. */
type Shared = "cluster" | "group" | "id" | "transport" | "storage" | "timers" | "core" | "instance" | "onFailure";

/** Options of one group's node. `capacity` has the fields that differ from the host's. */
export type GroupOptions<Result> = Omit<RaftNodeOptions<Result>, Shared>;

export interface GroupHostOptions extends GroupTimersOptions {
  /** The cluster's id, not 0. */
  readonly cluster: bigint;
  /** This host's id, which is also that of its nodes in all groups. */
  readonly id: NodeId;
  /** The transport that all groups share. The host starts and stops it. */
  readonly transport: Transport;
  /** The write-ahead log that all groups share. The host opens and closes it. */
  readonly wal: GroupWal;
  /** The clock; only this host may use it. Default: RealTimers. */
  readonly clock?: Timers;
  /** The fields of the nodes' memory plan that differ from GROUP_CAPACITY. */
  readonly capacity?: Partial<Capacity>;
  readonly core?: CoreModule;
  /**
   * Called when a group's node cannot continue, and has stopped. The others continue, unless the log failed, which
   * stops all. Without this handler, the error is thrown where nobody can catch it.
   */
  readonly onFailure?: (group: number, error: NodeFailedError) => void;
  /** Receives the notices about the shared log, and those of each group that has no `onNotice` of its own. Default: process warnings. */
  readonly onNotice?: (notice: GroupNotice) => void;
  /** The clocks, scheduling and randomness of the host and its nodes. Simulations replace it. */
  readonly runtime?: Runtime;
}

export interface GroupNotice extends NodeNotice {
  /** The group that the notice is about; undefined for a notice about the shared log. */
  readonly group: number | undefined;
}

/** The state of a host's data. The counters begin at its start, and include the shared log and all groups. */
export interface GroupHostHealth {
  /** Whether the shared log or a group has damage that is not repaired yet. */
  readonly isDamaged: boolean;
  /** The groups with damage that is not repaired yet, whether or not they have been added to the host. */
  readonly damagedGroups: readonly number[];
  /** The groups that wait for entries of which no member has a copy. */
  readonly groupsWithLostEntries: readonly number[];
  /** The groups whose members' states differ. */
  readonly corruptGroups: readonly number[];
  /** Whether damage may have taken whole groups without a trace. See {@link GroupHost.confirmGroups}. */
  readonly mayLackGroups: boolean;
  /** How often damage was found. */
  readonly damageFound: number;
  /** How often damage was repaired. */
  readonly repairs: number;
}

export interface GroupHostStats extends GroupTransportStats {
  readonly groups: number;
  /** Bytes of the nodes' arenas. */
  readonly arenaBytes: number;
  /** Pages of 64 KiB of the instance's memory. */
  readonly memoryPages: number;
}

interface Placed<Result> {
  readonly node: RaftNode<Result>;
  readonly arena: Arena;
  readonly snapshots: SnapshotStore | undefined;
}

/** The highest group number: a message's header has 32 bits for it. */
const MAX_GROUP = 0xffffffff;
const OPTIONS = [
  "cluster",
  "id",
  "transport",
  "wal",
  "clock",
  "capacity",
  "core",
  "onFailure",
  "onNotice",
  "runtime",
  "tick",
  "random",
] satisfies (keyof GroupHostOptions)[];

/**
 * The nodes of many Raft groups in one process, on one transport and one log.
 * @example
 * const host = new GroupHost({ cluster: 7n, id: 1, transport, wal: new GroupWal({ directory: "data/1" }) });
 * await host.start();
 * const node = await host.add(17, { members, machine });
 */
export class GroupHost<Result> {
  readonly #options: GroupHostOptions;
  readonly #instance: GroupInstance;
  readonly #core: CoreModule;
  readonly #transport: GroupTransport;
  readonly #timers: GroupTimers;
  readonly #scrubber: HostScrubber;
  readonly #groups = new Map<number, Placed<Result>>();
  readonly #states = new GroupStates();
  readonly #stores: SnapshotStores;
  /** The groups whose nodes wait for peers before they can start. */
  readonly #waiting = new Set<number>();
  /** The counts of damage and repairs in the shared log, and in the nodes that are gone. */
  #damageFound = 0;
  #repairs = 0;
  /** It exists once the log is open. */
  #roster: HostRoster | undefined;
  #stage: "new" | "running" | "stopped" = "new";
  #started: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;

  /** @throws {TypeError | RangeError} for options from which no host can be made */
  constructor(options: GroupHostOptions) {
    expectObject("the options object of a host", options);
    checkIdentity(options);
    expectObject("wal", options.wal, ["open", "storage", "remove", "close"]);
    if (options.clock !== undefined) expectObject("clock", options.clock, TIMERS);
    expectFunction("onFailure", options.onFailure);
    expectFunction("onNotice", options.onNotice);
    expectKnownOptions("GroupHost", options, OPTIONS, capacityHint);
    this.#options = options;
    this.#core = options.core ?? shippedCore();
    this.#instance = new GroupInstance(this.#core);
    const { runtime } = options;
    const schedule = runtime && ((task: () => void) => runtime.nextTurn(task));
    this.#transport = new GroupTransport(options.transport, (group, peer) => this.#concerns(group, peer), schedule);
    this.#stores = new SnapshotStores(options.wal, this.#states);
    this.#scrubber = new HostScrubber(options.wal, runtime ?? EVENT_LOOP, () => this.#roster?.scrub());
    this.#timers = new GroupTimers(options.clock ?? new RealTimers(), options);
  }

  /** Opens the log, replaces its damaged files, and starts receiving. Add the groups afterwards: until then, their messages are dropped. Rejects if
   * the log or the transport cannot be opened, or if the host is stopped meanwhile. */
  async start(): Promise<void> {
    if (this.#stage !== "new") throw new StoppedError("a host can start only once: create a new one");
    this.#stage = "running";
    this.#started = this.#open();
    await this.#started;
    if (this.#stage !== "running") throw new StoppedError("the host was stopped before it had started");
  }

  async #open(): Promise<void> {
    const { wal } = this.#options;
    let isOpen = false;
    try {
      await wal.open(({ kind, message }) => {
        if (kind === "repaired") this.#repairs++;
        else if (kind === "damage-found") this.#damageFound++;
        this.#notice({ kind, message, group: undefined });
      });
      isOpen = true;
      this.#timers.start();
      await this.#startRoster();
      await this.#transport.start();
      this.#scrubber.start();
    } catch (error) {
      this.#stage = "stopped";
      // A storage that this host has not opened may belong to another host.
      if (isOpen) {
        this.#timers.stop();
        await wal.close();
      }
      throw error;
    }
  }

  #startRoster(): Promise<void> {
    const { id, runtime = EVENT_LOOP, wal } = this.#options;
    this.#roster = new HostRoster({
      id,
      wal,
      runtime,
      transport: this.#transport,
      now: () => this.#timers.now(),
      requestsOf: (group) => this.node(group)?.requests,
      notice: ({ message }) => this.#notice({ kind: "members-missing", message, group: undefined }),
    });
    this.#transport.gate = this.#roster;
    return this.#roster.start();
  }

  /** Creates a group's node and starts it. It continues from what the log has of the group. Resolves when it runs,
   * or waits for its peers to repair it (`node.repaired()`). Rejects like RaftNode.start, and with a
   * `LostDataError` once a peer has shown that this host has lost its directory. */
  async add(group: number, options: GroupOptions<Result>): Promise<RaftNode<Result>> {
    this.#expectRunning();
    expectWhole("the group", group, 0, MAX_GROUP);
    return this.#states.admit("add", group, () => this.#add(group, options));
  }

  async #add(group: number, options: GroupOptions<Result>): Promise<RaftNode<Result>> {
    this.#expectRunning();
    const { failure } = this.#options.wal;
    if (failure instanceof LostDataError) throw failure;
    expectObject("the options object of a group", options);
    if (options.snapshots !== undefined) expectObject("snapshots", options.snapshots, ["open", "begin"]);
    const snapshots = options.snapshots && this.#stores.guard(group, options.snapshots);
    const node = this.#make(group, snapshots === undefined ? options : { ...options, snapshots });
    const placed = { node, arena: this.#instance.newest, snapshots };
    this.#groups.set(group, placed);
    const started = this.#startNode(group, placed, options);
    // Each group would wait an election timeout for the same peers, and the intact groups would wait behind them.
    if (this.#waiting.size === 0 || this.#options.wal.log?.isDamaged(group) !== true) await started;
    else started.catch((error: unknown) => this.#failedToStart(group, error));
    return node;
  }

  /**
   * Makes a group go on from this host's data alone, with these members. It is for a group that has lost entries on all hosts, or a majority
   * for good. Close the group on all hosts before, and `remove` it on the others afterwards.
   * @returns the log that is left, and the entries that are dropped
   * @throws {BadConfigurationError} unless this host is a voter among the members
   * @example
   * const members = [{ id: 1, address: "10.0.0.1:8201" }];
   * const { dropped } = await host.recover(17, { members, snapshots });
   * await host.add(17, { members, machine, snapshots });
   */
  async recover(group: number, options: RecoverOptions): Promise<GroupRecovery> {
    this.#expectRunning();
    expectWhole("the group", group, 0, MAX_GROUP);
    return this.#states.admit("recover", group, () => this.#recover(group, options));
  }

  #recover(group: number, options: RecoverOptions): Promise<GroupRecovery> {
    this.#expectRunning();
    expectObject("the options object of a recovery", options);
    expectKnownOptions("recover", options, ["members", "snapshots", "dryRun"]);
    const { id, wal } = this.#options;
    const log = wal.expectWritable();
    if (!log.has(group) && !log.isDamaged(group)) throw new RangeError(`this host has no log of group ${group}`);
    this.#stores.expectOwn(group, options.snapshots);
    const repair = wal.storage(group).repair as LogRepair;
    return this.#states.during(group, "recovering", () => recoverGroup(id, repair, options));
  }

  /**
   * Ends the state `health.mayLackGroups`, in which every group without records counts as damaged. Afterwards only the listed ones do, and
   * any other is new. Does nothing outside that state.
   * @param groups every group that has run on this host and was not removed. One that is left out may vote twice, or lose a committed entry
   * @throws {RangeError} if a group without records has a node here, and is not listed
   * @example
   * await host.confirmGroups([1, 2, 3]);
   */
  async confirmGroups(groups: readonly number[]): Promise<void> {
    this.#expectRunning();
    if (!Array.isArray(groups)) throw new TypeError("groups is no array: list every group that has run on this host");
    for (const group of groups) expectWhole("a group", group, 0, MAX_GROUP);
    const { wal } = this.#options;
    const log = wal.expectWritable();
    if (log.lacksGroups) {
      const listed = new Set(groups);
      const unlisted = this.groups.find((group) => !listed.has(group) && !log.has(group));
      if (unlisted !== undefined)
        throw new RangeError(`group ${unlisted} has a node on this host: list it, or close it first if it is new`);
      log.confirmGroups(groups);
    }
    await wal.flush();
  }

  /** The host's damage, repairs, and results of comparing states. `node(group).health` has those of one group. */
  get health(): GroupHostHealth {
    const { wal } = this.#options;
    const nodes = [...this.#groups].map(([group, { node }]) => ({ group, health: node.health }));
    const groupsWith = (has: (health: NodeHealth) => boolean) =>
      nodes.filter(({ health }) => has(health)).map(({ group }) => group);
    const inLog = wal.groups.filter((group) => wal.log?.isDamaged(group));
    const damagedGroups = [...new Set([...inLog, ...groupsWith(({ isDamaged }) => isDamaged)])].sort((a, b) => a - b);
    return {
      isDamaged: wal.isDamaged || damagedGroups.length > 0,
      damagedGroups,
      groupsWithLostEntries: groupsWith(({ hasLostEntries }) => hasLostEntries),
      corruptGroups: groupsWith(({ corruption }) => corruption !== undefined),
      mayLackGroups: wal.log?.lacksGroups === true,
      damageFound: nodes.reduce((sum, { health }) => sum + health.damageFound, this.#damageFound),
      repairs: nodes.reduce((sum, { health }) => sum + health.repairs, this.#repairs),
    };
  }

  /** The node of a group on this host. */
  node(group: number): RaftNode<Result> | undefined {
    return this.#groups.get(group)?.node;
  }

  /** The groups on this host. */
  get groups(): readonly number[] {
    return [...this.#groups.keys()];
  }

  get stats(): GroupHostStats {
    let arenaBytes = 0;
    for (const { arena } of this.#groups.values()) arenaBytes += arena.size;
    const { memoryPages } = this.#instance;
    return { ...this.#transport.stats, groups: this.#groups.size, arenaBytes, memoryPages };
  }

  /** Stops a group's node and frees its arena. The node object must not be used afterwards. What it wrote stays in the
   * log, and `add` continues from it. */
  close(group: number): Promise<void>;
  /**
   * Stops the host like {@link stop}. With `handOver`, all groups that it leads first transfer their leadership, at the
   * same time, if another member can take over in time.
   */
  close(options: { readonly handOver?: boolean }): Promise<void>;
  close(what: number | { readonly handOver?: boolean }): Promise<void> {
    if (typeof what === "object") return this.#stop(what);
    return this.#states.admit("close", what, async () => {
      if (this.#groups.has(what)) await this.#states.during(what, "closing", () => this.#stopNode(what));
    });
  }

  async #stopNode(group: number): Promise<void> {
    const placed = this.#groups.get(group);
    await placed?.node.stop().finally(() => this.#release(group, placed));
  }

  /** Like `close`, and also deletes what the group wrote: its log and its snapshots. Give `snapshots` unless the group was added to
   * this host since it started. Only for a node that was removed from the group's members, or a group that is given up on all hosts:
   * the node must not return under the same id. Resolves when the removal is durable. */
  async remove(group: number, options: Pick<RecoverOptions, "snapshots"> = {}): Promise<void> {
    warnOfUnknownOptions("remove", options, ["snapshots"]);
    return this.#states.admit("remove", group, () => {
      this.#expectRunning();
      this.#stores.expectOwn(group, options.snapshots);
      return this.#states.during(group, "removing", () => this.#remove(group, options));
    });
  }

  async #remove(group: number, options: Pick<RecoverOptions, "snapshots">): Promise<void> {
    const { wal } = this.#options;
    const store = options.snapshots ?? this.#stores.of(group) ?? this.#groups.get(group)?.snapshots;
    await this.#stopNode(group);
    wal.expectWritable();
    // The log goes last, so that it still lists a group whose removal a crash has interrupted.
    await this.#stores.empty(group, store);
    await wal.storage(group).repair?.setOutlier(false);
    wal.remove(group);
    this.#stores.forget(group);
    await wal.flush();
  }

  /** Stops all nodes, completes the removals and recoveries that have begun, then stops everything that is shared. */
  stop(): Promise<void> {
    return this.#stop({});
  }

  #stop(options: { readonly handOver?: boolean }): Promise<void> {
    this.#stopped ??= this.#close(options);
    return this.#stopped;
  }

  async #close(options: { readonly handOver?: boolean }): Promise<void> {
    const wasRunning = this.#stage === "running";
    this.#stage = "stopped";
    // If the start fails, it closes everything itself.
    const isOpen = await (this.#started && succeeds(this.#started));
    if (!wasRunning || isOpen !== true) return;
    this.#scrubber.stop();
    const stopped = await Promise.allSettled([...this.#groups.values()].map(({ node }) => node.close(options)));
    await this.#states.settled();
    await this.#stores.idle();
    await this.#roster?.stop();
    const failed = stopped.filter((result) => result.status === "rejected");
    await closeAll([
      ...failed.map(
        ({ reason }) =>
          () =>
            Promise.reject(reason),
      ),
      async () => this.#timers.stop(),
      () => this.#transport.stop(),
      () => this.#options.wal.close(),
    ]);
  }

  #expectRunning(): void {
    if (this.#stage !== "running") throw new StoppedError("the host is not running");
  }

  async #startNode(group: number, placed: Placed<Result>, { snapshots }: GroupOptions<Result>): Promise<void> {
    const { node } = placed;
    this.#states.move(group, "closed", "starting");
    try {
      await node.start();
    } catch (error) {
      this.#release(group, placed);
      throw withGroupHint(error);
    }
    this.#stores.assign(group, snapshots);
    this.#states.move(group, "starting", "running");
    void node.stopped.then(() => this.#states.move(group, "running", "failed"));
    if (!node.health.isDamaged) return;
    this.#waiting.add(group);
    void node.repaired().then(() => this.#waiting.delete(group));
  }

  /** Reports the failure of a node's start for which no caller waits any more. */
  #failedToStart(group: number, cause: unknown): void {
    if (cause instanceof StoppedError) return;
    const error = new NodeFailedError(`the node could not start: ${reasonOf(cause)}`, { cause });
    if (this.#options.onFailure === undefined) throw error;
    this.#options.onFailure(group, error);
  }

  #notice(notice: GroupNotice): void {
    const { id, onNotice } = this.#options;
    const { group, kind, message } = notice;
    if (onNotice === undefined) warn(kind, `node ${id}${group === undefined ? "" : ` of group ${group}`}: ${message}`);
    else onNotice(notice);
  }

  #make(group: number, options: GroupOptions<Result>): RaftNode<Result> {
    const { cluster, id, onFailure, runtime = EVENT_LOOP, wal } = this.#options;
    const capacity = { ...GROUP_CAPACITY, ...this.#options.capacity, ...options.capacity };
    const node = new RaftNode({
      runtime,
      onNotice: (notice) => this.#notice({ ...notice, group }),
      ...options,
      cluster,
      group,
      id,
      capacity,
      transport: this.#transport.port(group),
      storage: wal.storage(group),
      timers: this.#timers.node(),
      core: this.#core,
      instance: this.#instance,
      ...(onFailure === undefined ? {} : { onFailure: (error: NodeFailedError) => onFailure(group, error) }),
    });
    this.#roster?.attach(node.requests, capacity);
    return node;
  }

  /** Frees the arena of a node that has stopped, unless another call has done so already. */
  #release(group: number, placed: Placed<Result>): void {
    if (this.#groups.get(group) !== placed) return;
    const { address, size } = placed.arena;
    const { damageFound, repairs } = placed.node.health;
    this.#damageFound += damageFound;
    this.#repairs += repairs;
    this.#groups.delete(group);
    this.#states.move(group, "starting", "closed");
    this.#instance.release(address, size);
  }

  /** Whether a group must be told that a peer is unreachable. A quiescent group cares only about its leader. */
  #concerns(group: number, peer: NodeId): boolean {
    const placed = this.#groups.get(group);
    if (placed === undefined) return false;
    const { leader, quiescent } = placed.node.status;
    return !quiescent || leader === peer;
  }
}
