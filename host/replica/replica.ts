/** Puts a replica together from a machine and its parts, starts it, and stops it. This is the only assembly: programs and simulators both use it. */

import { expectFunction } from "../base/checks.js";
import { reasonOf } from "../base/fs-errors.js";
import { sleep } from "../base/runtime.js";
import { TimeSlicer } from "../base/time-slicer.js";
import { warnOfUnknownOptions } from "../base/warning.js";
import { SERVER_CAPACITY } from "../core/plan.js";
import { encodeData } from "../machine/codec.js";
import type { Commands, Machine, Queries, StateStore } from "../machine/machine.js";
import type { ClusterContext } from "../member/context.js";
import { GatedTransport } from "../member/gate.js";
import { bootstrapMembers, MemberLifecycle } from "../member/lifecycle.js";
import { LostDataError } from "../member/roster.js";
import { closeAll } from "../node/engine.js";
import { NodeFailedError, StoppedError } from "../node/errors.js";
import { IdentityMonitor } from "../node/monitors/identity-monitor.js";
import { ownerIn } from "../node/owner.js";
import { RaftNode, type RaftNodeOptions } from "../node/raft-node.js";
import type { SnapshotInfo } from "../storage/snapshot/store.js";
import type { NodeId } from "../traits/transport.js";
import { NO_IDENTITY } from "../transport/cluster-identity.js";
import type { Replica, ReplicaMembers } from "./api.js";
import { Calls } from "./calls/calls.js";
import { Forwarding } from "./calls/forwarding.js";
import { type CallOptions, checkCallOptions, checkSignal } from "./calls/limits.js";
import type { Submitter } from "./calls/submitter.js";
import { Leadership, type LeaderWork } from "./cluster/leadership.js";
import { type Member, MemberChanges } from "./cluster/membership.js";
import { SkippingTimers } from "./cluster/skipping-timers.js";
import { checkRecoveredStore, StoreAheadError } from "./cluster/store-position.js";
import { Events, type LeaderEvent, type Listener, type ReplicaEvents } from "./events.js";
import { ProgramGuards } from "./guards.js";
import { Operations } from "./operations/operations.js";
import { PinnedSnapshots } from "./operations/pinned-snapshots.js";
import { restoreIfNew } from "./operations/restore.js";
import { addressBytesFor, clusterOf, DEFAULT_MAX_PENDING, DEFAULT_TIMEOUT, type ReplicaParts } from "./parts.js";
import { EntryKind, encodeEntry } from "./state/entry.js";
import { type AppliedCommand, Interpreter, StateNeededError } from "./state/interpreter.js";
import { QueuedMachine } from "./state/queued-machine.js";
import { type MachineVersion, versionOf } from "./state/versions.js";

/** Opens the machine's store and starts a replica. It releases the parts if that fails. */
export async function openReplica(machine: Machine, parts: ReplicaParts): Promise<Replica> {
  const replica = await createReplica(machine, parts);
  await replica.start();
  return replica as unknown as Replica;
}

/** Like {@link openReplica}, for a caller that needs the replica while it starts. */
export async function createReplica(machine: Machine, parts: ReplicaParts): Promise<RunningReplica> {
  const { id, runtime } = parts;
  const slicer = runtime.turns ?? new TimeSlicer((task) => runtime.nextTurn(task));
  let store: StateStore | undefined;
  try {
    await restoreIfNew(parts);
    store = await machine.openStore({
      id,
      slicer,
      directory: async () => parts.directory?.(),
      hasLog: parts.record.hasRun,
      notice: (notice) => parts.events?.notice(notice),
    });
    const storedIndex = (await store.durability?.appliedIndex()) ?? 0;
    await checkRecoveredStore(parts.record, storedIndex);
    return new RunningReplica(machine, parts, store, storedIndex, slicer);
  } catch (error) {
    await closeAll([async () => store?.close?.(), async () => parts.release?.()]).catch(() => undefined);
    throw error;
  }
}

export class RunningReplica implements ReplicaMembers<Commands<unknown>, Queries<unknown>> {
  readonly commands: Calls["commands"];
  readonly queries: Calls["queries"];
  readonly watch: Calls["watch"];
  readonly calls: Calls;
  readonly id: NodeId;
  readonly node: RaftNode<void>;
  readonly stopped: Promise<void>;
  readonly operations: Operations;
  readonly #machine: Machine;
  readonly #parts: ReplicaParts;
  readonly #store: StateStore;
  readonly #context: ClusterContext;
  readonly #events: Events;
  readonly #interpreter: Interpreter;
  readonly #queue: QueuedMachine;
  readonly #submitter: Submitter;
  readonly #lifecycle: MemberLifecycle<MachineVersion>;
  /** The members that the directory names as the initial ones. */
  readonly #initial: readonly NodeId[] | undefined;
  readonly #membership: MemberChanges;
  readonly #leadership: Leadership;
  readonly #guards: ProgramGuards;
  readonly #identity: IdentityMonitor;
  readonly #timers: SkippingTimers;
  readonly #running = new AbortController();
  #resolveStopped = () => {};
  #stopping: Promise<void> | undefined;
  #hasStarted = false;
  #failure: Error | undefined;

  constructor(machine: Machine, parts: ReplicaParts, store: StateStore, storedIndex: number, slicer: TimeSlicer) {
    const { id, maxPending = DEFAULT_MAX_PENDING, record, runtime, timeout = DEFAULT_TIMEOUT } = parts;
    const { electionTimeout, heartbeat } = { ...SERVER_CAPACITY, ...parts.capacity };
    this.id = id;
    this.#machine = machine;
    this.#parts = parts;
    this.#store = store;
    this.#initial = record.hasRun ? ownerIn(parts.storage.owner)?.members : undefined;
    this.#timers = new SkippingTimers(parts.timers);
    this.#events = parts.events ?? new Events();
    this.stopped = new Promise((resolve) => {
      this.#resolveStopped = resolve;
    });

    const interpreter = this.#createInterpreter(storedIndex);
    const queue = this.#createQueue(interpreter, slicer);
    const listed = parts.join === undefined ? parts.members : [];
    const transport = new GatedTransport(parts.transport, runtime, listed);
    parts.disk?.noticeListeners.add((notice) => this.#events.notice(notice));
    const snapshots = new PinnedSnapshots(parts.snapshots);
    const options = { ...this.#nodeOptions(queue, transport), snapshots };
    const node = new RaftNode(parts.wrapNodeOptions?.(options) ?? options);
    this.#interpreter = interpreter;
    this.#queue = queue;
    this.node = node;

    const { versions } = interpreter;
    const forwarding = new Forwarding(node, runtime, electionTimeout / 2, () => this.#guards.stampTime());
    const { signal } = this.#running;
    this.operations = new Operations({ machine, parts, node, queue, snapshots, version: () => this.version, signal });
    this.calls = new Calls({
      machine,
      node,
      forwarding,
      queue,
      interpreter,
      store,
      runtime,
      timeout,
      maxPending,
      replayEnd: Math.max(interpreter.journal.last, record.facts.hasLog ? 1 : 0),
      onError: (error) => this.#guards.readFailed(error),
      monitor: this.operations.calls,
      keys: parts.keys,
      notice: (notice) => this.#events.notice(notice),
    });
    this.#submitter = this.calls.submitter;
    this.commands = this.calls.commands;
    this.queries = this.calls.queries;
    this.watch = this.calls.watch;

    const release = versionOf(machine);
    this.#context = {
      id,
      node,
      transport,
      record,
      runtime,
      electionTimeout,
      heartbeat,
      signal: this.#running.signal,
      notice: (notice) => this.#events.notice(notice),
    };
    this.#lifecycle = new MemberLifecycle(this.#context, {
      release,
      joins: parts.join !== undefined,
      listed,
      address: parts.join?.address ?? listed.find((member) => member.id === id)?.address,
      hasIdentity: () => record.identity !== NO_IDENTITY,
      identity: () => record.identity,
      onRemoved: () => this.#removed(),
      onFailure: (error) => this.#fail(error),
    });
    this.#membership = new MemberChanges(this.#context, versions, () => this.#guards.prepareJoin());
    this.#guards = this.#createGuards(forwarding);
    this.#leadership = new Leadership(this.#context, { queue, upgrades: this.#guards.upgrades });
    this.#identity = this.#identityMonitor(forwarding);
    if (Symbol.asyncDispose !== undefined)
      Object.defineProperty(this, Symbol.asyncDispose, { value: () => this.stop() });
  }

  get address(): string {
    return this.members.find(({ id }) => id === this.id)?.address ?? "";
  }

  get isLeader(): boolean {
    return this.node.isLeader;
  }

  get isReady(): boolean {
    return this.unreadyReason === undefined;
  }

  get unreadyReason(): string | undefined {
    return this.operations.checkReadiness();
  }

  get isRemoved(): boolean {
    return this.#lifecycle.isRemoved;
  }

  get leader(): NodeId {
    const { leader, running } = this.node.status;
    return running ? leader : 0;
  }

  get members(): readonly Member[] {
    return this.node.members().map(({ address, id }) => ({ id, address }));
  }

  get version(): number {
    return this.#interpreter.versions.version;
  }

  /** Resolves when calls may be made: with `join` as a voter, alone as the leader, and otherwise without waiting for a leader. */
  async start(): Promise<void> {
    try {
      if (this.#parts.record.facts.hasLeft)
        throw new StoppedError(`member ${this.id} has left its cluster: join under a new id, with an empty directory`);
      this.#openResponses();
      await this.node.start();
      // The members that a damaged one needs may be started only after this call.
      if (this.#lifecycle.awaitsRepair) return this.#enterWhenRepaired();
      await this.#enter();
      if (this.#running.signal.aborted) throw new StoppedError("the replica was stopped before it had started");
    } catch (error) {
      const failure = this.#failure ?? error;
      await this.#shutDown(false).catch(() => undefined);
      throw failure;
    }
    this.#hasStarted = true;
    this.#lifecycle.run();
  }

  on<Name extends keyof ReplicaEvents>(name: Name, listener: Listener<Name>): () => void {
    const present: Partial<ReplicaEvents> = {
      leader: this.#leaderEvent(this.leader, this.node.term),
      members: this.members,
    };
    this.#events.on(name, listener, name === "leader" && this.leader === 0 ? undefined : present[name]);
    return () => this.off(name, listener);
  }

  off<Name extends keyof ReplicaEvents>(name: Name, listener: Listener<Name>): void {
    this.#events.off(name, listener);
  }

  async whileLeader(work: LeaderWork, options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    const { signal } = options;
    warnOfUnknownOptions("whileLeader", options, ["signal"]);
    expectFunction("the work", work ?? null);
    checkSignal(signal);
    await this.#leadership.whileLeader(work, signal);
  }

  backup(file: string, options: CallOptions = {}): Promise<SnapshotInfo> {
    return this.operations.backupToFile(file, options);
  }

  async leave(options: CallOptions = {}): Promise<void> {
    checkCallOptions("leave()", options, ["timeout", "signal"]);
    if (this.isRemoved) return this.#shutDown(false);
    if (this.#stopping !== undefined) throw new StoppedError("the replica has stopped");
    const { signal, timeout = this.#parts.timeout ?? DEFAULT_TIMEOUT } = options;
    await this.#submitter.drain(this.#context.electionTimeout);
    await this.#lifecycle.leave(() => this.#membership.leave({ timeout, signal }));
    await closeAll([() => this.#parts.record.update({ hasLeft: true }), () => this.#shutDown(false)]);
  }

  stop(): Promise<void> {
    return this.#shutDown(true);
  }

  /** Calls wait meanwhile, as they do for a leader. */
  #enterWhenRepaired(): void {
    this.#hasStarted = true;
    const enter = async () => {
      if (!(await this.node.repaired())) return;
      await this.#enter();
      this.#lifecycle.run();
    };
    enter().catch((error: Error) => this.#running.signal.aborted || this.#fail(error));
  }

  #createInterpreter(storedIndex: number): Interpreter {
    const [machine, parts, store] = [this.#machine, this.#parts, this.#store];
    const changed = (index: number, command?: AppliedCommand) =>
      this.#events.emit(
        "change",
        command === undefined ? { index } : { index, command: command.name, input: command.input, ...command.outcome },
      );
    const onChange = () => (this.#events.has("change") ? changed : undefined);
    return new Interpreter({
      onVersionEntry: (index, entry) => this.#parts.record.keepVersionEntry(index, entry),
      machine,
      store,
      storedIndex,
      id: this.id,
      journal: parts.outcomes?.journal,
      failedActivations: parts.record.facts.failedActivations,
      onActivated: (before, index) => this.#guards.activated(before, index),
      observer: parts.stateObserver,
      onChange,
    });
  }

  #openResponses(): void {
    if (this.#store.durability === undefined) return;
    const effect = `after a restart, member ${this.id} may lack the outcomes of repeated commands`;
    this.#interpreter.responses = this.#parts.responses?.open({
      snapshotIndex: () => this.node.status.snapshotIndex,
      onError: (error) => this.#events.notice({ kind: "responses-failed", message: `${effect}: ${reasonOf(error)}` }),
    });
  }

  #createQueue(interpreter: Interpreter, slicer: TimeSlicer): QueuedMachine {
    const { id, runtime } = this.#parts;
    const onFailure = (cause: unknown) => {
      // A stop has ended the wait for that state.
      if (cause instanceof StateNeededError && this.#stopping !== undefined) return;
      this.#fail(new NodeFailedError(`member ${id} stopped: ${reasonOf(cause)}`, { cause }));
    };
    const onReadError = (error: unknown) => this.#guards.readFailed(error);
    const onDigestError = (error: unknown) =>
      this.#events.notice({
        kind: "digest-failed",
        message: `member ${id} is not compared with the others, because its digest failed: ${reasonOf(error)}`,
      });
    return new QueuedMachine({
      interpreter,
      store: this.#store,
      slicer,
      now: () => runtime.now(),
      recover: (error) => this.#guards.recover(error),
      onFailure,
      onDigestError,
      onReadError,
    });
  }

  #createGuards(forwarding: Forwarding): ProgramGuards {
    const { join, outcomes, record } = this.#parts;
    const [machine, store, interpreter, queue] = [this.#machine, this.#store, this.#interpreter, this.#queue];
    const isStoreEmpty = store.durability !== undefined && interpreter.storedIndex === 0;
    if (record.facts.hasLog ? isStoreEmpty : join !== undefined)
      queue.beforeEntries = () => this.#guards.skipEarlierPrograms();
    outcomes?.start();
    return new ProgramGuards(
      {
        ...this.#context,
        record,
        machine,
        store,
        interpreter,
        queue,
        notice: (notice) => this.#events.notice(notice),
        peers: () => this.#lifecycle.roster.peers(),
      },
      { versionOf: (peer) => this.#lifecycle.roster.versionOf(peer), propose: (entry) => forwarding.propose(entry) },
    );
  }

  #nodeOptions(machine: QueuedMachine, transport: GatedTransport): RaftNodeOptions<void> {
    const { capacity, cluster, core, id, join, members, observer, runtime, snapshot, storage } = this.#parts;
    const optional = Object.entries({ core, observer, snapshot }).filter(([, value]) => value !== undefined);
    return {
      ...Object.fromEntries(optional),
      cluster: cluster ?? clusterOf(this.#machine),
      id,
      capacity: { addressBytes: addressBytesFor(capacity), ...capacity },
      members: join === undefined ? bootstrapMembers(members, this.#initial) : [],
      joins: join !== undefined,
      standalone: this.#parts.standalone === true,
      machine,
      transport,
      storage,
      timers: this.#timers,
      runtime,
      onLeader: (leader, term) => {
        this.#guards.leaderChanged();
        if (this.node.isLeader) this.#checkStore();
        this.#lifecycle.leaderChanged();
        this.#leadership.changed();
        this.#identity.check();
        this.operations.leaderChanged();
        this.#submitter.wake();
        this.#events.emit("leader", this.#leaderEvent(leader, term));
      },
      onConfiguration: () => this.#events.emit("members", this.members),
      comparedState:
        machine.isComparable && this.#parts.compare !== "never" ? () => machine.comparedState() : undefined,
      comparison: {
        followsSnapshots: (bytes) => this.#guards.followsSnapshots(bytes, this.#parts.compare),
        explain: () => this.#guards.edits.explain(),
      },
      onNotice: (notice) => {
        this.#lifecycle.noticed(notice);
        this.#events.notice(notice);
      },
      onFailure: (error) => this.#fail(error),
    };
  }

  #identityMonitor(forwarding: Forwarding): IdentityMonitor {
    const { record, runtime } = this.#parts;
    const propose = async (identity: bigint, replaces: bigint) => {
      await forwarding.propose(encodeEntry(EntryKind.IDENTIFY, encodeData([identity, replaces])));
      await this.#queue.drained();
    };
    return new IdentityMonitor({
      node: this.node,
      store: record,
      log: { isSupported: () => true, applied: () => this.#interpreter.identity, propose },
      runtime: {
        after: (ms, task) => runtime.after(ms, task),
        randomBytes: (length) => Uint8Array.from({ length }, () => runtime.random() * 256),
      },
    });
  }

  #leaderEvent(leader: NodeId, term: number): LeaderEvent {
    return { leader, term, isLeader: leader === this.id };
  }

  /** The node has recovered, and has written nothing yet. */
  async #enter(): Promise<void> {
    const { id, join, record, stateObserver } = this.#parts;
    const isNew = this.#lifecycle.isEmpty;
    const { storedIndex } = this.#interpreter;
    const isAlone = join === undefined && this.#lifecycle.roster.peers().length === 0;
    this.#queue.abandonRestoration();
    // In a cluster, a store may be ahead of a log whose first write was lost in a crash. The roster tells that from a lost directory.
    if (
      isNew &&
      storedIndex > (record.facts.restoredIndex ?? 0) &&
      (isAlone || record.facts.storages[id] === undefined)
    ) {
      throw new LostDataError(id, `the machine's store is at index ${storedIndex}, and there is no log`);
    }
    if (storedIndex > 0)
      stateObserver?.replaced?.(storedIndex, this.#store.state, this.#interpreter.versions.machine.version);
    await this.#lifecycle.begin(this.#initial, isNew);
    await this.#queue.drained();
    this.#guards.start();
    this.whileLeader((signal, term) => this.calls.runTimers(signal, term)).catch((error: Error) => this.#fail(error));
    if (join !== undefined) await this.#join(join);
    else if (isNew) await this.#lifecycle.roster.round();
    if (!isAlone || !this.#membership.isVoter) return;
    if (isNew && this.#parts.disk !== undefined && this.#parts.standalone !== true) await this.#lifecycle.awaitCall();
    // With leases, a former leader may still rely on this member's wait.
    if ((this.#parts.capacity?.leaseDrift ?? 0) === 0) this.#timers.skip(this.#context.electionTimeout);
    await this.#leadAlone();
  }

  /** The wait ends when a member joins, which may take the lead or the quorum. */
  async #leadAlone(): Promise<void> {
    let unsubscribe = () => {};
    const joined = new Promise<void>((resolve) => {
      unsubscribe = this.on("members", (members) => members.length > 1 && resolve());
    });
    // The next member that joins must learn this address.
    const advertised = this.#leadership.next(0).then(() => this.#lifecycle.advertise());
    await Promise.race([advertised, joined]).finally(unsubscribe);
  }

  async #join(join: NonNullable<ReplicaParts["join"]>): Promise<void> {
    if (this.#membership.isVoter) return void this.#membership.findCluster((signal) => join.contact(signal));
    const { signal, timeout = DEFAULT_TIMEOUT } = this.#parts;
    const request = { address: join.address, replaces: this.#parts.replaces, release: versionOf(this.#machine) };
    await this.#membership.join(await join.contact(), request, { timeout, signal }, async (peer) => {
      await this.#lifecycle.roster.round([peer]);
      return this.#context.transport.isOpen;
    });
  }

  /** A new leader's first entry comes after everything that was ever committed. */
  #checkStore(): void {
    const { storedIndex } = this.#interpreter;
    const { lastIndex } = this.node.status;
    if (storedIndex < lastIndex) return;
    // Otherwise each restart would add an entry, until the log had passed the store.
    this.#parts.record.update({ intactIndex: lastIndex - 1 }).catch(() => undefined);
    this.#fail(new StoreAheadError(storedIndex, lastIndex - 1));
  }

  #removed(): void {
    const reason = `member ${this.id} was removed from its cluster`;
    this.calls.close(reason);
    // A leader that has removed itself still has responses to send, and a successor to call.
    const { electionTimeout, runtime, signal } = this.#context;
    sleep(runtime, electionTimeout, signal)
      .then(() => this.#shutDown(false))
      .catch((error: Error) => this.#fail(error));
  }

  #fail(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    const isReported = this.#hasStarted;
    const report = () => {
      if (!isReported) return;
      if (!this.#events.has("error")) throw error;
      this.#events.emit("error", error);
    };
    this.#shutDown(false).then(report, report);
  }

  #shutDown(isGraceful: boolean): Promise<void> {
    this.#stopping ??= this.#close(isGraceful).finally(this.#resolveStopped);
    return this.#stopping;
  }

  async #close(isGraceful: boolean): Promise<void> {
    const { outcomes, record, release } = this.#parts;
    const hadLeader = this.leader !== 0;
    // A listener of the signal may call stop(), which must find this call in progress.
    queueMicrotask(() => this.#running.abort());
    this.#submitter.seal();
    if (isGraceful && hadLeader) await this.#submitter.drain(this.#context.electionTimeout);
    this.#identity.stop();
    this.calls.close();
    await closeAll([
      async () => (isGraceful && outcomes !== undefined ? this.#guards.saveState() : undefined),
      () => this.node.close({ handOver: isGraceful }),
      () => this.#queue.close(),
      async () => this.#store.close?.(),
      async () => outcomes?.close(),
      async () => this.#interpreter.responses?.close(),
      () => record.idle(),
      async () => release?.(),
    ]).finally(() => {
      if (hadLeader) this.#events.emit("leader", this.#leaderEvent(0, this.node.term));
    });
  }
}
