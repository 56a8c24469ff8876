/** The steps that a replica adds to the start of a member (member/lifecycle.ts). */

import { reasonOf } from "../../base/fs-errors.js";
import type { MemberLifecycle, StartHooks } from "../../member/lifecycle.js";
import { founderNotice } from "../../member/notices.js";
import { LostDataError } from "../../member/roster.js";
import { StoppedError } from "../../node/errors.js";
import type { Leadership } from "../cluster/leadership.js";
import type { Member, MemberChanges } from "../cluster/membership.js";
import type { SkippingTimers } from "../cluster/skipping-timers.js";
import type { ProgramContext } from "../context.js";
import type { Events } from "../events.js";
import { DEFAULT_TIMEOUT, type ReplicaParts } from "../parts.js";
import { versionOf } from "../state/versions.js";
import type { LoneStart } from "./lone-start.js";
import { checkMemberOptions, expectNoOwnCluster } from "./other-members.js";

export interface StartStepsOptions {
  readonly parts: ReplicaParts;
  readonly events: Events;
  readonly lifecycle: MemberLifecycle;
  readonly membership: MemberChanges;
  readonly leadership: Leadership;
  readonly lone: LoneStart;
  readonly timers: SkippingTimers;
  /** Called when the state has everything that the disk gives it. */
  onLoaded(): void;
}

export class StartSteps implements StartHooks {
  constructor(
    private readonly context: ProgramContext,
    private readonly options: StartStepsOptions,
  ) {}

  /** Does the steps that must precede the node's start, because that applies entries already. */
  beforeNode(): void {
    const { id, node, notice, record, store } = this.context;
    if (record.facts.hasLeft)
      throw new StoppedError(`member ${id} has left its cluster: join under a new id, with an empty directory`);
    if (store.durability === undefined) return;
    const effect = `after a restart, member ${id} may lack the outcomes of repeated commands`;
    this.options.parts.responses?.open({
      snapshotIndex: () => node.status.snapshotIndex,
      onError: (error) => notice({ kind: "responses-failed", message: `${effect}: ${reasonOf(error)}` }),
    });
  }

  checkState(isNew: boolean): void {
    const { id, interpreter, queue, record, store } = this.context;
    const { storedIndex } = interpreter;
    queue.abandonRestoration();
    // In a cluster, a store may be ahead of a log whose first write was lost in a crash. The roster tells that from a lost directory.
    const mayBeAhead = !this.#isAlone && record.facts.storages[id] !== undefined;
    if (isNew && storedIndex > (record.facts.restoredIndex ?? 0) && !mayBeAhead)
      throw new LostDataError(id, `the machine's store is at index ${storedIndex}, and there is no log`);
    if (storedIndex > 0)
      this.options.parts.stateObserver?.replaced?.(storedIndex, store.state, interpreter.versions.machine.version);
  }

  async accepted(): Promise<void> {
    await this.context.queue.drained();
    this.options.lone.check();
    expectNoOwnCluster(this.context, this.options.parts);
    this.#guardFounder();
    this.context.phases.loaded();
    this.options.onLoaded();
    const message = checkMemberOptions(this.context, this.options.parts);
    if (message !== undefined) this.context.notice({ kind: "members-ignored", message });
  }

  /**
   * Makes the first contact. Resolves when calls may be made: with `join` as a voter, alone as the leader, and
   * otherwise without waiting for a leader.
   */
  async join(isNew: boolean): Promise<void> {
    const { lifecycle, membership, parts } = this.options;
    if (parts.join !== undefined) return this.#joinCluster(parts.join);
    const isAlone = this.#isAlone;
    if (isNew) await lifecycle.roster.round();
    if (isAlone && membership.isVoter) await this.#leadAlone(isNew);
  }

  get #isAlone(): boolean {
    return this.options.lone.isAlone;
  }

  /**
   * Guards a member whose settings would create a second cluster on an empty directory. It does not start if it has
   * peers, and it warns when it gets the first one.
   */
  #guardFounder(): void {
    const { id, node, notices } = this.context;
    const { disk, join, members, needsDirectory, standalone } = this.options.parts;
    if (join !== undefined || members.length > 1 || disk === undefined || needsDirectory || standalone) return;
    const noticeFor = (present: readonly Member[]) => {
      const peer = present.find((member) => member.id !== id);
      const remedy = `restart it with join: "${peer?.address}" and its own address, and without members or restore`;
      return peer && founderNotice(id, remedy);
    };
    const refusal = noticeFor(node.members());
    if (refusal !== undefined) throw new RangeError(refusal.message);
    const warn = (present: readonly Member[]) => {
      const notice = noticeFor(present);
      if (notice !== undefined) notices.once(notice, "founder");
    };
    this.options.events.on("members", warn, []);
  }

  async #joinCluster(join: NonNullable<ReplicaParts["join"]>): Promise<void> {
    const { lifecycle, membership, parts } = this.options;
    const { replaces, signal, timeout = DEFAULT_TIMEOUT } = parts;
    const request = {
      address: join.address,
      replaces,
      release: versionOf(this.context.machine, this.context.runtime.maxClusterVersion),
    };
    if (membership.isVoter) {
      void membership.findCluster((signal) => join.contact(signal));
      if (replaces !== undefined) void membership.confirmPromotion(request);
      return;
    }
    await membership.join(await join.contact(), request, { timeout, signal }, async (peer) => {
      await lifecycle.roster.round([peer]);
      return this.context.transport.isOpen;
    });
  }

  /** Waits until a lone member leads, or until a member joins, which may take the lead or the quorum. */
  async #leadAlone(isNew: boolean): Promise<void> {
    const { events, leadership, lifecycle, parts, timers } = this.options;
    if (isNew && parts.disk !== undefined && parts.standalone !== true) await lifecycle.awaitCall();
    // With leases, a former leader may still rely on this member's wait.
    if ((parts.capacity?.leaseDrift ?? 0) === 0) timers.skip(this.context.electionTimeout);
    let check = () => {};
    const joined = new Promise<void>((resolve) => {
      check = () => void (this.#isAlone || resolve());
    });
    events.on("members", check, []);
    // The next member that joins must learn this address.
    const advertised = leadership.next().then(() => lifecycle.advertise());
    await Promise.race([advertised, joined]).finally(() => events.off("members", check));
    await this.options.lone.finish();
  }
}
