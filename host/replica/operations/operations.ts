/** The side of a running replica that operators use: readiness, backups, counters, and the administration of other members. */

import { expectText } from "../../base/checks.js";
import { sleep, succeeds } from "../../base/runtime.js";
import { StoreReopenedError } from "../../machine/durable-store.js";
import type { Machine } from "../../machine/machine.js";
import { encodeLabel } from "../../member/backup-label.js";
import type { ResyncOrder } from "../../member/directory/record.js";
import { checkReadiness, NO_VOTER_YET, STATE_DIFFERS } from "../../member/readiness.js";
import { type UpgradeStatus, upgradeStatusOf } from "../../member/upgrade-status.js";
import {
  BadChangeError,
  ChangePendingError,
  CorruptError,
  NoQuorumError,
  SnapshotError,
  StoppedError,
} from "../../node/errors.js";
import type { RaftNode } from "../../node/raft-node.js";
import { PREPARING } from "../../node/snapshot/progress.js";
import type { SnapshotInfo } from "../../storage/snapshot/store.js";
import type { NodeId } from "../../traits/transport.js";
import { type CallOptions, checkCallOptions, NotAppliedError } from "../calls/limits.js";
import type { MemberChanges } from "../cluster/membership.js";
import { platformOf } from "../cluster/platforms.js";
import { isResyncPending, nameMembers, type ProgramContext } from "../context.js";
import type { SkippedHandler } from "../faulty-code/skip-agreement.js";
import type { ProgramGuards } from "../guards.js";
import { backupOwnerOf, DEFAULT_TIMEOUT, type ReplicaParts } from "../parts.js";
import type { Standing } from "../standing.js";
import { CallMonitor } from "./call-monitor.js";
import { KEPT_SNAPSHOTS, type PinnedSnapshots, type SnapshotPin } from "./pinned-snapshots.js";
import { type ProgramView, RemoteAdmin } from "./remote-admin.js";

const PIECE_BYTES = 256 << 10;
/** ms between two attempts to reach a leader. */
const RETRY_MS = 20;

/** Stores or sends the contents of a backup. `info.bytes` is their length. */
export type BackupSink<Result> = (info: SnapshotInfo, pieces: AsyncIterable<Uint8Array>) => Promise<Result>;

export interface ResyncOptions {
  readonly refusesMinority?: boolean;
  /** Whether every later difference binds the members, although the cluster is older than that rule. */
  readonly isStrict?: boolean;
}

export class Operations {
  readonly machine: Machine;
  readonly calls: CallMonitor;
  readonly admin: RemoteAdmin;

  constructor(
    private readonly context: ProgramContext & { readonly node: RaftNode<void> },
    readonly parts: ReplicaParts,
    private readonly guards: ProgramGuards,
    private readonly snapshots: PinnedSnapshots,
    private readonly membership: Pick<MemberChanges, "hasLostPromotion">,
  ) {
    this.machine = context.machine;
    this.calls = new CallMonitor(context.runtime);
    this.admin = new RemoteAdmin(
      context.node,
      () => ({
        ...this.upgradeStatus,
        applied: this.appliedIndex,
        program: this.#programView(),
        // The node does not know of a snapshot that goes straight to a peer.
        ...(context.queue.isTakingSnapshot && { snapshotActivity: PREPARING }),
      }),
      (request) => guards.resync.begin(request),
      (target, isForced) => this.expectStateAmong(target, isForced),
    );
  }

  get standing(): Standing {
    return this.context.standing();
  }

  /** The index up to which the machine has applied the log. */
  get appliedIndex(): number {
    return this.context.queue.appliedIndex(this.context.node.status.applied);
  }

  get upgradeStatus(): UpgradeStatus {
    const { credentials, tlsMode } = this.parts;
    return upgradeStatusOf(this.context.interpreter.versions.clusterVersion, credentials !== undefined, tlsMode);
  }

  /** The handlers that METALRAFT_SKIP has turned off. */
  get skipped(): SkippedHandler[] {
    return this.guards.agreement.skipped;
  }

  /**
   * Whether the cluster is known to run this member's own bundle or version. During a replay, an earlier release is
   * active, and after a rollback that may be this very release.
   */
  get isReleaseActive(): boolean {
    return this.context.phases.hasReached("caught up") && this.guards.upgrades.isOwnActive;
  }

  /** By kind, the number of notices since the start. */
  get noticeCounts(): ReadonlyMap<string, number> {
    return this.context.notices.counts;
  }

  /** The digest of the bundle that this member runs. */
  get activeBundle(): string | undefined {
    return this.context.interpreter.release.bundle;
  }

  get hasStopped(): boolean {
    return this.context.signal.aborted;
  }

  /** Whether this member knows of members that differ, even if that is only reported. */
  get seesDifference(): boolean {
    return this.guards.seesDifference || this.context.node.health.corruption !== undefined;
  }

  /** Says why the replica is not ready; undefined if it is. */
  checkReadiness(): string | undefined {
    const { isReady, name, reason } = this.standing;
    if (this.hasStopped) return "the replica has stopped";
    if (isReady && this.membership.hasLostPromotion) return NO_VOTER_YET;
    // During a start, the node's reason is more exact. Its limit on the lag is turned off, because that would make all members of an
    // overloaded cluster unready.
    if (isReady || name === "starting") return checkReadiness(this.context.node, isReady, Number.POSITIVE_INFINITY);
    return reason;
  }

  /**
   * Takes a snapshot with everything that was acknowledged before the call, and reads it back. So a slow sink holds up no command,
   * and the machine's store never has two snapshots in progress.
   * @param options `timeout` limits only the wait for a leader
   */
  async backup<Result>(sink: BackupSink<Result>, options: CallOptions = {}): Promise<Result> {
    const { snapshots } = this;
    await this.#awaitCurrent(options);
    const info = await this.#takeSnapshot(options.signal);
    const label = encodeLabel(backupOwnerOf(this.machine));
    const labelled = { ...info, bytes: label.length + info.bytes };
    return snapshots.pin(info.index, (pin) => sink(labelled, this.#pieces(label, info, pin, options.signal)));
  }

  async backupToFile(file: string, options: CallOptions): Promise<SnapshotInfo> {
    expectText("the file of a backup", file);
    checkCallOptions("backup()", options, ["timeout", "signal"]);
    const { writeBackup } = this.parts;
    if (writeBackup === undefined) throw new TypeError("backup() needs files: call it in Node, Bun or Deno");
    return this.backup((position, pieces) => writeBackup(file, position, pieces), options);
  }

  /**
   * Begins a resync. The leader gives the order, because only it can compare the states; without a leader, this member does.
   * @param timeout in ms
   * @throws {RaftError}
   */
  async resync(from: NodeId, timeout: number, options: ResyncOptions = {}): Promise<ResyncOrder> {
    const { isStrict = false, refusesMinority = false } = options;
    const { id, leader } = this.context.node.status;
    const member = leader || id;
    const after = (await this.admin.send(member, { kind: "view" }, timeout)).program.resync.number;
    const order = (await this.admin.send(member, { kind: "resync", from, after, refusesMinority }, timeout)).program
      .resync;
    if (order.from !== from) throw new BadChangeError(`a resync from member ${order.from} has come first`);
    if (!isStrict) return order;
    // Without the order, this member could let a tie-break stop the source.
    await this.guards.monitor.round();
    this.guards.verdicts.prove();
    return order;
  }

  /**
   * On the leader: refuses a change of the members that would remove the only usable state.
   * @param isForced whether the operator relies on remaining members that do not respond, or that await a resync
   * @throws {ChangePendingError | NoQuorumError}
   */
  async expectStateAmong(target: readonly { readonly id: NodeId }[], isForced: boolean): Promise<void> {
    const { id, node, peers } = this.context;
    const leaving = [id, ...peers()].filter((member) => target.every((each) => each.id !== member));
    if (!node.isLeader || target.length === 0 || !(await this.guards.earlierPrograms.haveOnlyState(leaving))) return;
    const statuses = new Map(this.guards.monitor.statuses());
    const silent = target.filter((each) => statuses.get(each.id) === undefined);
    // Members that differ have states of their own, which the operator may prefer.
    if (target.every((each) => statuses.get(each.id)?.standing === "wrong")) return;
    if (isForced && (silent.length > 0 || target.some((each) => isResyncPending(this.context, each.id)))) return;
    if (silent.length === target.length) throw new NoQuorumError();
    // The commands try again after this error, so they wait for the copy.
    throw Object.assign(new ChangePendingError(), {
      message: `no other member that responds has copied the state of ${nameMembers(leaving)} yet`,
    });
  }

  #programView(): ProgramView {
    const { context, guards, snapshots, standing } = this;
    const { previous, version } = this.machine;
    const { activation, overwritten } = this.parts.record.facts;
    const later = snapshots.indexes.filter((index) => activation?.version === version && index >= activation.index);
    const { groups, parts = [] } = context.node.health.corruption ?? {};
    const use = later.length < KEPT_SNAPSHOTS ? "needed" : "unneeded";
    return {
      version,
      activeVersion: context.interpreter.activeVersion,
      bundle: this.machine.bundle,
      activeBundle: this.activeBundle,
      bundleRefusal: guards.bundles?.refusal,
      previous: previous === undefined ? "none" : use,
      standing: standing.name,
      skipped: this.skipped,
      activationFailure: guards.upgrades.failure,
      // `unreadyReason` and `corrupt` already report a start and a state that differs.
      fault: standing.name === "starting" || standing.reason === STATE_DIFFERS ? undefined : standing.reason,
      resync: guards.resync.order,
      overwritten,
      unreadyReason: this.checkReadiness(),
      platform: platformOf(context),
      seesDifference: this.seesDifference,
      difference: groups && { groups, parts },
    };
  }

  /** Takes the snapshot for a backup, and starts over if a release interrupts it. */
  #takeSnapshot(signal: AbortSignal | undefined): Promise<SnapshotInfo> {
    return this.context.node.snapshot().catch((error: Error) => {
      if (!(error.cause instanceof StoreReopenedError)) throw error;
      this.#expectWanted(signal);
      return this.#takeSnapshot(signal);
    });
  }

  async *#pieces(
    label: Uint8Array,
    { bytes, index }: SnapshotInfo,
    pin: SnapshotPin,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Uint8Array> {
    const { snapshots } = this;
    yield label;
    for (let at = 0; at < bytes; at += PIECE_BYTES) {
      const piece = new Uint8Array(Math.min(PIECE_BYTES, bytes - at));
      await snapshots.prefetch(index, at, piece.length);
      this.#expectWanted(signal);
      if (pin.isReplaced) throw new SnapshotError("a repair or a resync replaced the snapshot: take the backup again");
      snapshots.read(index, at, piece);
      yield piece;
    }
  }

  async #awaitCurrent({ signal, timeout = this.parts.timeout ?? DEFAULT_TIMEOUT }: CallOptions): Promise<void> {
    const { interpreter, node } = this.context;
    const { runtime } = this.parts;
    const deadline = runtime.now() + timeout;
    for (let attempt = this.#sync(); ; ) {
      const pause = sleep(runtime, RETRY_MS, this.context.signal);
      const isCurrent = await Promise.race([attempt, pause]);
      this.#expectWanted(signal);
      if (node.isCorrupt || (this.guards.previous.fault ?? this.guards.resync.fault) !== undefined)
        throw new CorruptError();
      if (isCurrent === true && interpreter.versions.version > 0) return;
      if (runtime.now() >= deadline) {
        const reason = `no leader has confirmed within ${Math.round(timeout)} ms that this member is up to date`;
        throw new NotAppliedError(`${reason}: a backup needs a majority of the members`);
      }
      if (isCurrent !== undefined) attempt = pause.then(() => this.#sync());
    }
  }

  #expectWanted(signal: AbortSignal | undefined): void {
    if (this.hasStopped) throw new StoppedError("the replica has stopped: there is no backup");
    if (signal?.aborted === true)
      throw new NotAppliedError("the signal was aborted: there is no backup", { cause: signal.reason });
  }

  #sync(): Promise<boolean> {
    return succeeds(this.context.phases.syncAndCheck());
  }
}
