/** Puts a replica together from a machine and its parts, starts it, and stops it. This is the only assembly: programs and simulators both use it. */

import { expectFunction } from "../base/checks.js";
import { describeError } from "../base/fs-errors.js";
import { sleep } from "../base/runtime.js";
import { TimeSlicer } from "../base/time-slicer.js";
import { warnOfUnknownOptions } from "../base/warning.js";
import { SERVER_CAPACITY } from "../core/plan.js";
import { StoreReopenedError } from "../machine/durable-store.js";
import type { Commands, Machine, Queries, StateStore } from "../machine/machine.js";
import { decisionsIn } from "../member/directory/record.js";
import { GatedTransport } from "../member/gate.js";
import { MemberLifecycle } from "../member/lifecycle.js";
import { removalNotice } from "../member/notices.js";
import { closeAll } from "../node/engine.js";
import { NodeFailedError, StoppedError } from "../node/errors.js";
import type { IdentityMonitor } from "../node/monitors/identity-monitor.js";
import { ownerIn } from "../node/owner.js";
import { RaftNode, type RaftNodeOptions } from "../node/raft-node.js";
import type { SnapshotInfo } from "../storage/snapshot/store.js";
import type { NodeId } from "../traits/transport.js";
import { NO_IDENTITY } from "../transport/cluster-identity.js";
import type { Replica, ReplicaMembers } from "./api.js";
import { Calls } from "./calls/calls.js";
import { Forwarding } from "./calls/forwarding.js";
import { KeyLimiter } from "./calls/key-limiter.js";
import { type CallOptions, checkCallOptions, checkSignal } from "./calls/limits.js";
import { monitorIdentity } from "./cluster/identity.js";
import { Leadership, type LeaderWork } from "./cluster/leadership.js";
import { type Member, MemberChanges } from "./cluster/membership.js";
import { SkippingTimers } from "./cluster/skipping-timers.js";
import { checkLeaderStore, checkRecoveredStore } from "./cluster/store-position.js";
import type { ProgramContext } from "./context.js";
import { saveState } from "./divergence/clean-stop.js";
import { Events, type LeaderEvent, type Listener, type ReplicaEvents } from "./events.js";
import { watchInitial } from "./faulty-code/stuck-handlers.js";
import { ProgramGuards } from "./guards.js";
import { Operations } from "./operations/operations.js";
import { PinnedSnapshots } from "./operations/pinned-snapshots.js";
import { restoreIfNew } from "./operations/restore.js";
import { Outboxes } from "./outbox/outboxes.js";
import { DEFAULT_MAX_PENDING, DEFAULT_TIMEOUT, type ReplicaParts } from "./parts.js";
import { Shutdown } from "./shutdown.js";
import { LoneStart } from "./start/lone-start.js";
import { comparisonPace, nodeOptionsOf } from "./start/node-options.js";
import { StartPhases } from "./start/phases.js";
import { StartSteps } from "./start/start-steps.js";
import type { BundleCode } from "./state/bundles.js";
import { type AppliedCommand, Interpreter, StateNeededError } from "./state/interpreter.js";
import { QueuedMachine } from "./state/queued-machine.js";
import { noteLeaderCheck } from "./state/running-command.js";
import { SkipRules } from "./state/skip-rules.js";
import { Skips } from "./state/skips.js";
import { type StallListener, StallMonitor } from "./state/stall-monitor.js";
import { noteBundle } from "./upgrades/bundle-guard.js";
import { expectCurrentImport } from "./upgrades/imported-database.js";
import { expectOwnMigrations } from "./upgrades/schema-guard.js";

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
    const bundles = await noteBundle(machine, parts);
    await restoreIfNew(parts, machine);
    const environment: Parameters<Machine["openStore"]>[0] = {
      id,
      slicer,
      directory: async () => parts.directory?.(),
      hasLog: parts.record.hasRun,
      notice(notice) {
        // Without a restore, the scripts run for the first time, so there is no earlier result that could differ.
        const isRestored = parts.record.facts.restoredIndex !== undefined;
        if (notice.kind !== "migration-ambiguous" || isRestored) parts.events?.notice(notice);
      },
    };
    const open = () => machine.openStore(environment);
    store = await (machine.isDurable === true ? open() : watchInitial(machine, parts, open, false));
    fence(store, parts);
    const storedIndex = (await store.durability?.appliedIndex()) ?? 0;
    await checkRecoveredStore(parts.record, storedIndex);
    expectOwnMigrations(machine, store, parts);
    await expectCurrentImport(machine, store, environment.directory);
    return new RunningReplica(machine, parts, { bundles, store, storedIndex }, slicer);
  } catch (error) {
    await closeAll([async () => store?.close?.(), async () => parts.release?.()]).catch(() => undefined);
    throw error;
  }
}

/** Keeps a process that has lost its data directory from applying entries again. `sqliteStore` checks that itself. */
function fence({ durability }: StateStore, { expectOwner }: ReplicaParts): void {
  if (durability === undefined || durability.isolation !== undefined || expectOwner === undefined) return;
  const transaction = durability.transaction.bind(durability);
  durability.transaction = (index, apply, kind) => {
    expectOwner();
    return transaction(index, apply, kind);
  };
}

/** What a start finds on the disk. */
interface Loaded {
  readonly bundles: BundleCode | undefined;
  readonly store: StateStore;
  readonly storedIndex: number;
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
  readonly outboxes: Outboxes;
  readonly #parts: ReplicaParts;
  readonly #context: ProgramContext;
  readonly #events: Events;
  readonly #shutdown: Shutdown;
  readonly #lifecycle: MemberLifecycle;
  /** The members that the directory names as the initial ones. */
  readonly #initial: readonly NodeId[] | undefined;
  readonly #membership: MemberChanges;
  readonly #leadership: Leadership;
  readonly #forwarding: Forwarding;
  readonly #guards: ProgramGuards;
  readonly #identity: IdentityMonitor;
  readonly #lone: LoneStart;
  readonly #timers: SkippingTimers;

  constructor(machine: Machine, parts: ReplicaParts, loaded: Loaded, slicer: TimeSlicer) {
    const { store, storedIndex } = loaded;
    const { id, maxPending = DEFAULT_MAX_PENDING, record, runtime, timeout = DEFAULT_TIMEOUT } = parts;
    const { electionTimeout, heartbeat } = { ...SERVER_CAPACITY, ...parts.capacity };
    this.id = id;
    this.#parts = parts;
    this.#initial = record.hasRun ? ownerIn(parts.storage.owner)?.members : undefined;
    this.#timers = new SkippingTimers(parts.timers);
    this.#events = parts.events ?? new Events();
    this.#shutdown = new Shutdown(this.#events, (isGraceful) => this.#close(isGraceful));
    this.stopped = this.#shutdown.stopped;
    const { fail, signal } = this.#shutdown;
    const notice: ProgramContext["notice"] = (each) => this.#events.notice(each);

    const stalls = this.#createStallMonitor();
    const interpreter = this.#createInterpreter(machine, loaded, stalls);
    const queue = this.#createQueue(interpreter, store, slicer);
    const joins = parts.join !== undefined;
    const listed = joins ? [] : parts.members;
    const transport = new GatedTransport(parts.transport, runtime, listed);
    const snapshots = new PinnedSnapshots(parts.snapshots);
    const options: RaftNodeOptions<void> = {
      ...nodeOptionsOf(machine, parts, this.#initial, storedIndex),
      ...this.#nodeCallbacks(queue, store),
      machine: queue,
      transport,
      snapshots,
      timers: this.#timers,
    };
    const node = new RaftNode(parts.wrapNodeOptions?.(options) ?? options);
    const member = { id, node, transport, record, runtime, electionTimeout, heartbeat, signal, notice };
    const { notices } = this.#events;
    const phases = new StartPhases({ ...member, interpreter, queue }, () => this.#guards.checkProgram());
    const peers = () => this.#lifecycle.roster.peers();
    const standing = () => this.#guards.standing();
    const context = { ...member, machine, store, interpreter, queue, notices, phases, peers, standing };
    this.node = node;
    this.#context = context;
    this.#lone = new LoneStart(context, parts);

    const keyLimiter = new KeyLimiter(node, interpreter, notices);
    const forwarding = new Forwarding(node, runtime, keyLimiter, electionTimeout / 2, () => this.#guards.stampTime());
    this.#forwarding = forwarding;
    const propose = (entry: Uint8Array, time?: number) => forwarding.propose(entry, time);
    const guards = this.#createGuards(propose, snapshots, stalls);
    this.#guards = guards;
    this.#membership = new MemberChanges(context, interpreter.versions, guards.earlierPrograms);
    this.operations = new Operations(context, parts, guards, snapshots, this.#membership);
    this.outboxes = new Outboxes(context, {
      stalls,
      isDevelopment: parts.development === true,
      stampTime: () => guards.stampTime(),
      onFailure: fail,
    });
    this.calls = new Calls({
      ...context,
      forwarding,
      timeout,
      maxPending,
      stalls,
      onError: (error) => this.#guards.recovery.readFailed(error),
      activationFailure: () => guards.upgrades.failureSummary,
      describeOutage: () => guards.monitor.describeOutage(),
      onThrow: (error) => this.#guards.missingNames.callFailed(error),
      onChange: () => this.outboxes.wake(),
      monitor: this.operations.calls,
      keys: parts.keys,
    });
    interpreter.calls = this.calls;
    this.commands = this.calls.commands;
    this.queries = this.calls.queries;
    this.watch = this.calls.watch;

    this.#lifecycle = new MemberLifecycle(context, {
      joins,
      listed,
      address: parts.join?.address ?? listed.find((member) => member.id === id)?.address,
      hasIdentity: () => record.identity !== NO_IDENTITY,
      identity: () => record.identity,
      onRemoved: () => this.#removed(),
      onFailure: fail,
    });
    this.#leadership = new Leadership(context, guards.upgrades, { onStuck: (why) => this.#lone.upgradeFailed(why) });
    this.#identity = monitorIdentity(context, propose);
    if (Symbol.asyncDispose !== undefined)
      Object.defineProperty(this, Symbol.asyncDispose, { value: () => this.stop() });
  }

  get address(): string {
    return this.members.find(({ id }) => id === this.id)?.address ?? "";
  }

  get isLeader(): boolean {
    noteLeaderCheck();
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
    noteLeaderCheck();
    const { leader, running } = this.node.status;
    return running ? leader : 0;
  }

  get members(): readonly Member[] {
    return this.node.members().map(({ address, id }) => ({ id, address }));
  }

  get version(): number {
    return this.#context.interpreter.activeVersion;
  }

  /**
   * Starts the replica. Resolves when calls may be made: with `join` as a voter, alone as the leader, and otherwise
   * without waiting for a leader.
   */
  start(): Promise<void> {
    const steps = new StartSteps(this.#context, {
      parts: this.#parts,
      events: this.#events,
      lifecycle: this.#lifecycle,
      membership: this.#membership,
      leadership: this.#leadership,
      lone: this.#lone,
      timers: this.#timers,
      onLoaded: () => {
        if (!this.#context.queue.isComparable || this.#parts.compare === "never") this.node.clearAlarm();
        this.#guards.start();
        this.whileLeader((signal, term) => this.calls.runTimers(signal, term)).catch(this.#shutdown.fail);
      },
    });
    return this.#shutdown.guardStart(async () => {
      this.#open();
      steps.beforeNode();
      await this.node.start();
      await this.#lifecycle.start(this.#initial, steps);
    });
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

  outbox(options: object): void {
    const { runtime } = this.#context;
    this.outboxes.open(options, {
      commands: this.commands,
      queries: this.queries,
      now: () => runtime.now(),
      after: (ms, task) => runtime.after(ms, task),
      whileLeader: (work) => this.whileLeader(work),
    });
  }

  backup(file: string, options: CallOptions = {}): Promise<SnapshotInfo> {
    return this.operations.backupToFile(file, options);
  }

  async leave(options: CallOptions = {}): Promise<void> {
    checkCallOptions("leave()", options, ["timeout", "signal"]);
    if (this.isRemoved) return this.#shutdown.stop(false);
    if (this.#shutdown.hasBegun) throw new StoppedError("the replica has stopped");
    const { signal, timeout = this.#parts.timeout ?? DEFAULT_TIMEOUT } = options;
    await this.outboxes.whileDrained(async () => {
      await this.calls.submitter.drain(this.#context.electionTimeout);
      await this.#lifecycle.leave(() => this.#membership.leave({ timeout, signal }));
    });
    await closeAll([() => this.#parts.record.update({ hasLeft: true }), () => this.#shutdown.stop(false)]);
  }

  stop(): Promise<void> {
    return this.outboxes.whileDrained(() => this.#shutdown.stop(true));
  }

  /** Lets the parts write their files and respond to their peers. Their constructors have had no effects. */
  #open(): void {
    this.#parts.disk?.noticeListeners.add(this.#context.notice);
    this.#parts.outcomes?.start();
    for (const part of [this.#forwarding, this.#membership, this.#leadership, this.operations.admin, this.#guards])
      part.open();
  }

  #createStallMonitor(): StallMonitor {
    const listener: StallListener = {
      advise: (handler) => this.#guards.stuck.advise(handler),
      stalled: (handler) => this.#guards.stuck.stalled(handler),
      finished: (handler, ms) => this.#guards.stuck.finished(handler, ms),
    };
    return new StallMonitor(this.#parts.runtime, listener, this.#parts);
  }

  #createInterpreter(machine: Machine, loaded: Loaded, stalls: StallMonitor): Interpreter {
    const parts = this.#parts;
    const isDevelopment = parts.development === true;
    const changed = (index: number, command?: AppliedCommand) =>
      this.#events.emit(
        "change",
        command === undefined ? { index } : { index, command: command.name, input: command.input, ...command.outcome },
      );
    const onChange = () => (this.#events.has("change") ? changed : undefined);
    return new Interpreter({
      onVersionEntry: (index, entry) => this.#parts.record.keepVersionEntry(index, entry),
      machine,
      ...loaded,
      id: this.id,
      journal: parts.outcomes?.journal,
      failedActivations: () => parts.record.facts.failedActivations,
      skips: new Skips(parts.record),
      rules: new SkipRules(parts.record, parts.skipValues),
      stalls,
      responses: loaded.store.durability && parts.responses,
      isDevelopment,
      onUnusable: (digest, error) => this.#guards.bundles?.reportUnusable(digest, error),
      mayLackCode: (version) => this.#lone.isAlone || version < (parts.record.facts.copiedVersion ?? 0),
      acceptsEdit: isDevelopment ? (...edit) => this.#lone.acceptsEdit(...edit) : undefined,
      onActivated: (before, index) => {
        this.#lone.activated(before.version, index);
        this.#guards.activated(before, index);
      },
      onRaised: (index) => this.#guards.raised(index),
      onLoaded: (stateVersion) => {
        expectOwnMigrations(machine, loaded.store, parts);
        this.#guards.stateChecks.loaded(stateVersion, isDevelopment);
      },
      beforeCopy: (index, version) => this.#guards.replacement.beforeRestore(index, version),
      isProven: () => this.#guards.verdicts.isProven,
      beforeSnapshot: (index) => this.#guards.resync.beforeSnapshot(index),
      observer: parts.stateObserver,
      onChange,
    });
  }

  #createQueue(interpreter: Interpreter, store: StateStore, slicer: TimeSlicer): QueuedMachine {
    const { id, runtime } = this.#parts;
    const onFailure = (cause: unknown) => {
      // A stop has ended the wait for that state.
      if (cause instanceof StateNeededError && this.#shutdown.hasBegun) return;
      this.#shutdown.fail(new NodeFailedError(`member ${id} stopped: ${describeError(cause)}`, { cause }));
    };
    const onReadError = (error: unknown) => this.#guards.recovery.readFailed(error);
    const onDigestError = (error: unknown) => {
      if (error instanceof StoreReopenedError) return;
      const message = `member ${id} is not compared with the others, because its digest failed: ${describeError(error)}`;
      this.#events.notice({ kind: "digest-failed", message });
    };
    return new QueuedMachine({
      interpreter,
      store,
      slicer,
      now: () => runtime.now(),
      beforeEntries: () => this.#guards.beforeEntries(),
      beforeActivation: (entry) => this.#guards.failedActivations.prepare(entry),
      beforeRequested: (entry) => this.#guards.agreement.decide(entry),
      tracer: () => this.#guards.tracer,
      recover: (error) => this.#guards.recovery.applyFailed(error),
      onFailure,
      onDigestError,
      onReadError,
    });
  }

  #createGuards(
    propose: (entry: Uint8Array) => Promise<void>,
    snapshots: PinnedSnapshots,
    stalls: StallMonitor,
  ): ProgramGuards {
    return new ProgramGuards(this.#context, {
      stalls,
      compares: this.#parts.compare !== "never",
      files: this.#parts,
      schemas: this.#parts.schemas,
      kept: this.#parts.bundles,
      oldestBase: () => snapshots.oldestBase,
      onFailure: this.#shutdown.fail,
      progress: this.#parts.progress,
      joins: this.#parts.join !== undefined,
      propose,
      onMigrationFailed: (message) => this.#lone.upgradeFailed(message),
      onWrong: (reason) => {
        this.calls.close(reason);
        this.#leadership.changed();
      },
      onChecked: () => {
        this.calls.giveUpIfCorrupt();
        this.#leadership.changed();
        this.calls.submitter.refuseParked();
      },
    });
  }

  #nodeCallbacks(queue: QueuedMachine, store: StateStore): Partial<RaftNodeOptions<void>> {
    const { compare } = this.#parts;
    return {
      onLeader: (leader, term) => this.#leaderChanged(leader, term),
      aroundTransfer: (transfer) => this.outboxes.whileDrained(transfer),
      onConfiguration: () => this.#events.emit("members", this.members),
      comparedState: queue.isComparable && compare !== "never" ? () => queue.comparedState() : undefined,
      comparison: {
        ...comparisonPace(store, compare),
        explain: () => this.#guards.edits.explain(),
        onResult: (differing, compared) => this.#guards.noteComparison(differing, compared),
        isCorrupt: (byComparison) => this.#guards.isCorrupt(byComparison),
        withholdsState: () => this.#guards.withholdsState,
        decisions: decisionsIn(this.#parts.record),
        parts: () => store.comparedParts,
        rule: () => this.#guards.verdicts.rule,
        trusted: () => this.#guards.resync.trusted ?? this.#guards.previous.deployedMembers(),
        method: () => this.#context.interpreter.versions.comparisonMethod,
      },
      onNotice: (notice) => {
        this.#lifecycle.noticed(notice);
        this.#events.notice(notice);
      },
      onFailure: this.#shutdown.fail,
    };
  }

  #leaderChanged(leader: NodeId, term: number): void {
    this.#guards.monitor.hurry();
    const error = this.node.isLeader ? checkLeaderStore(this.#context) : undefined;
    if (error !== undefined) this.#shutdown.fail(error);
    this.#lifecycle.leaderChanged();
    this.#guards.check();
    this.#identity.check();
    this.#context.phases.leaderChanged();
    this.calls.submitter.wake();
    this.#events.emit("leader", this.#leaderEvent(leader, term));
  }

  #leaderEvent(leader: NodeId, term: number): LeaderEvent {
    return { leader, term, isLeader: leader === this.id };
  }

  #removed(): void {
    const { electionTimeout, id, notice, runtime, signal } = this.#context;
    notice(removalNotice(id));
    this.calls.close(`member ${id} was removed from its cluster`);
    // A leader that has removed itself still has responses to send, and a successor to call.
    sleep(runtime, electionTimeout, signal)
      .then(() => this.#shutdown.stop(false))
      .catch(this.#shutdown.fail);
  }

  async #close(isGraceful: boolean): Promise<void> {
    const { outcomes, record, release } = this.#parts;
    const { electionTimeout, interpreter, queue } = this.#context;
    const hadLeader = this.leader !== 0;
    this.#guards.stuck.beginStop();
    this.calls.submitter.seal();
    if (isGraceful && hadLeader) await this.calls.submitter.drain(electionTimeout);
    this.#identity.stop();
    this.calls.close();
    await closeAll([
      async () => (isGraceful && outcomes !== undefined ? saveState(this.#context) : undefined),
      () => this.node.close({ handOver: isGraceful }),
      () => queue.close(),
      () => this.#guards.stuck.closeStore(),
      async () => outcomes?.close(),
      async () => interpreter.responses?.close(),
      () => record.idle(),
      async () => release?.(),
    ]).finally(() => {
      if (hadLeader) this.#events.emit("leader", this.#leaderEvent(0, this.node.term));
    });
  }
}
