/** Puts together the parts that keep a machine's past as it was while its programs change. */

import { reasonOf } from "../base/fs-errors.js";
import { sleep } from "../base/runtime.js";
import { isMalformed } from "../machine/store-errors.js";
import { ClusterClock } from "./cluster/cluster-clock.js";
import type { ProgramContext } from "./context.js";
import { EditDetector } from "./history/edit-detector.js";
import { StateTransfer } from "./history/state-transfer.js";
import type { ReplicaSettings } from "./parts.js";
import { StateNeededError } from "./state/interpreter.js";
import { ChangedOutcomeError } from "./state/outcome-journal.js";
import { ActivationError, type MachineVersion, versionOf } from "./state/versions.js";
import { FailedActivations } from "./upgrades/failed-activations.js";
import { PeerMonitor, type PeerMonitorOptions } from "./upgrades/peer-monitor.js";
import { Rehearsals } from "./upgrades/rehearsals.js";
import { Upgrades, type UpgradesOptions } from "./upgrades/upgrades.js";

/** A larger state in memory is by default compared only after a snapshot. */
const MAX_PERIODIC_BYTES = 1 << 20;

export class ProgramGuards {
  readonly upgrades: Upgrades;
  readonly edits: EditDetector;
  readonly #context: ProgramContext;
  readonly #clock: ClusterClock;
  readonly #monitor: PeerMonitor;
  readonly #rehearsals: Rehearsals;
  readonly #failedActivations: FailedActivations;
  readonly #transfer: StateTransfer;
  /** The end of the log at the start. Activations up to here are no news. */
  #replayEnd = Number.POSITIVE_INFINITY;
  #isMalformed = false;
  #joinSnapshot: "none" | "begun" | "ended" = "none";

  constructor(context: ProgramContext, options: Pick<PeerMonitorOptions & UpgradesOptions, "versionOf" | "propose">) {
    const { interpreter, machine } = context;
    const [clock, edits, rehearsals] = [new ClusterClock(context), new EditDetector(context), new Rehearsals(context)];
    const release = versionOf(machine);
    const ownStatus = () => ({
      release,
      code: edits.status(),
      resumedAt: interpreter.resumedAt,
      stateIndex: Math.max(interpreter.resumedAt, interpreter.changedAt),
      failedActivations: context.record.facts.failedActivations,
      hasFirstState: interpreter.hasFirstState,
      cannotMigrate: rehearsals.isBackingOff,
    });
    this.#context = context;
    this.#clock = clock;
    if (context.record.facts.hasLog) context.queue.beforeEntries ??= () => this.#borrowOutcomes();
    this.#monitor = new PeerMonitor(context, { clock, edits, ownStatus, versionOf: options.versionOf });
    this.#rehearsals = rehearsals;
    this.#failedActivations = new FailedActivations(context, this.#monitor, rehearsals);
    this.#transfer = new StateTransfer(context);
    this.edits = edits;
    this.upgrades = new Upgrades(context, { monitor: this.#monitor, rehearsals, propose: options.propose });
  }

  start(): void {
    this.#replayEnd = this.#context.node.status.lastIndex;
    void this.#monitor.run(() => {
      this.#clock.check();
      this.#rehearsals.forgetStale();
      this.upgrades.reportWait();
    });
  }

  /** See `ComparisonPolicy`. */
  followsSnapshots(bytes: number, compare: ReplicaSettings["compare"]): boolean {
    const { durability, hashedBytes = 0 } = this.#context.store;
    if (compare !== undefined) return compare === "snapshot";
    return durability === undefined && Math.max(bytes, hashedBytes) > MAX_PERIODIC_BYTES;
  }

  leaderChanged(): void {
    this.#monitor.hurry();
  }

  /** The time for the leader's next commands; undefined if it must take none now. */
  stampTime(): number | undefined {
    if (this.upgrades.holdsCommands) return undefined;
    const time = this.#clock.now();
    if (time === undefined) this.#monitor.hurry();
    return time;
  }

  activated(before: MachineVersion, index: number): void {
    if (before.version > 0 && index > this.#replayEnd) this.upgrades.reportActivation(before, index);
    // The log does not hold a first state.
    if (this.#context.interpreter.resumedAt === index) void this.#snapshotSoon();
  }

  /**
   * For a member without a state, before its first entry. The log before the leader's last restart may have run with other code, so the member
   * takes the state in place of that part.
   */
  async skipEarlierPrograms(): Promise<void> {
    const { heartbeat, interpreter, node, peers, runtime, signal } = this.#context;
    while (!signal.aborted && !node.isLeader) {
      const peer = node.status.leader || peers()[0];
      if (peer === undefined) return;
      const status = await this.#monitor.poll(peer);
      const resumedAt = status?.resumedAt ?? 0;
      if (resumedAt > interpreter.index) await this.#takeState(resumedAt);
      if (status !== undefined) return;
      await sleep(runtime, heartbeat, signal);
    }
  }

  /**
   * Before the leader adds a member: takes a snapshot if the newest is from before this run. The member would otherwise receive both
   * that snapshot and the state.
   * @returns whether that is done
   */
  prepareJoin(): boolean {
    const { interpreter, node } = this.#context;
    const { snapshotIndex } = node.status;
    if (this.#joinSnapshot === "none" && snapshotIndex > 0 && snapshotIndex < interpreter.resumedAt) {
      this.#joinSnapshot = "begun";
      void this.#snapshotSoon().then(() => {
        this.#joinSnapshot = "ended";
      });
    }
    return this.#joinSnapshot !== "begun";
  }

  /**
   * An entry could not be applied. Resolves if the state of a peer has made up for it, or all members skip the entry.
   * @throws the reason for stopping
   */
  async recover(cause: unknown): Promise<void> {
    if (cause instanceof ActivationError) {
      if (await this.#failedActivations.cancel(cause)) return void this.#snapshotSoon();
      return this.recover(new StateNeededError(cause.message, "start a member on which it has passed"));
    }
    const isBorrowed =
      cause instanceof ChangedOutcomeError && this.#context.interpreter.journal.isBorrowed(cause.index);
    const error = isBorrowed
      ? new StateNeededError(
          `command "${cause.command}" at index ${cause.index} had another outcome under an earlier program`,
          "start that program",
        )
      : cause;
    const isDamage = await this.#markIfMalformed(error);
    if ((isDamage || error instanceof StateNeededError) && (await this.#replaceState(error))) return;
    if (!isDamage) throw error;
    throw new Error(`${reasonOf(error)}. Start the member again: it then rebuilds its database`, { cause: error });
  }

  /** A query, a snapshot or a digest has failed. */
  readFailed(error: unknown): void {
    const { id, interpreter, notice, queue } = this.#context;
    const { resumedAt } = interpreter;
    if (!isMalformed(error) || this.#isMalformed) return;
    this.#isMalformed = true;
    void queue.exclusively(async () => {
      if (interpreter.resumedAt !== resumedAt) this.#isMalformed = false;
      else if ((await this.#markIfMalformed(error)) && !(await this.#replaceState(error))) {
        const message = `${reasonOf(error)}. Restart member ${id}: it then rebuilds its database`;
        notice({ kind: "damage-found", message });
      }
    });
  }

  /** At a clean stop: leaves no command for the next program to replay. A durable store has its state already. */
  async saveState(): Promise<void> {
    const { electionTimeout, interpreter, node, queue, runtime, store } = this.#context;
    await this.#catchUp();
    if (store.durability !== undefined || interpreter.versions.isMigratedEarly) return;
    // A replay may heal a state that went wrong in memory.
    if (node.isCorrupt && !this.edits.hasSeenEdit) return interpreter.journal.clear();
    if (!node.status.running || interpreter.versions.version === 0) return;
    const done = new AbortController();
    queue.sealAtNextSnapshot();
    // The node gives a notice of a failure.
    const abort = () => done.abort();
    node.snapshot().then(abort, abort);
    // A snapshot does not begin while a change of the members is uncommitted.
    do await sleep(runtime, electionTimeout, done.signal);
    while (!done.signal.aborted && (queue.isSealed || queue.isStreaming) && !node.status.diskHangs);
    queue.seal();
  }

  /** A follower hears of a commit a moment after the leader's caller, who may stop all members at once. */
  async #catchUp(): Promise<void> {
    const { heartbeat, node, queue, runtime } = this.#context;
    const done = new AbortController();
    const abort = () => done.abort();
    const reading = node.isLeader || node.status.leader === 0 ? Promise.resolve() : node.read("index");
    reading.finally(() => queue.drained()).then(abort, abort);
    await sleep(runtime, heartbeat, done.signal);
  }

  /** Before the first entry after a restart: the leader may have recorded outcomes that this member has missed. */
  async #borrowOutcomes(): Promise<void> {
    const { leader } = this.#context.node.status;
    const isUnknown = this.#monitor.statuses().some(([member, status]) => member === leader && status === undefined);
    if (isUnknown) await this.#monitor.poll(leader);
  }

  async #markIfMalformed(error: unknown): Promise<boolean> {
    const isolation = isMalformed(error) ? this.#context.store.durability?.isolation : undefined;
    await isolation?.markMalformed();
    return isolation !== undefined;
  }

  async #replaceState(cause: unknown): Promise<boolean> {
    const { id, interpreter, node, notice, peers } = this.#context;
    if (peers().length === 0 && node.roles() !== 0) return false;
    const reason = cause instanceof StateNeededError ? cause.reason : reasonOf(cause);
    notice({ kind: "state-needed", message: `member ${id} takes the state of another member, because ${reason}` });
    return this.#takeState(Math.max(interpreter.index, interpreter.storedIndex));
  }

  async #takeState(index: number): Promise<boolean> {
    if (!(await this.#transfer.receive(index))) return false;
    this.#isMalformed = false;
    void this.#snapshotSoon();
    return true;
  }

  async #snapshotSoon(): Promise<void> {
    const { heartbeat, interpreter, node, runtime, signal } = this.#context;
    while (interpreter.isAhead && !signal.aborted) await sleep(runtime, heartbeat, signal);
    if (!signal.aborted) await node.snapshot().catch(() => undefined);
  }
}
