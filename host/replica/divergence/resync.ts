/**
 * `metalraft resync`: the members that differ from a chosen source copy its state.
 *
 * The order is a fact in each member's record, and spreads with the members' statuses. So it outlasts any crash, needs no leader, and reaches a
 * member that is down at its next start. Only a member itself leaves the list `unsaved`, once no file of its own can bring another state back:
 *
 *   state     the member                                            next
 *   done      is not in `unsaved`                                   copying if it differs, and otherwise saving
 *   copying   applies nothing, and waits for the source             saving
 *   saving    replaces its snapshots and its log by a new snapshot   done, or copying if a later order has another source
 *
 * The source saves too, before it sends anything: a replay, or a new member, might compute another state from its log.
 * So a member that keeps its state saves only after its replay, or the snapshot would leave the disputed commands out.
 * A member that differs is *pending* until it is done. Its standing is "copying", and it passes no outcome on.
 *
 * An order that is given in touch with a majority overrules all that were given without one and that it has not met. If
 * the source is removed and no member has its state, the lowest pending member gives a new order with itself as source.
 */

import { reasonOf } from "../../base/fs-errors.js";
import { invariant } from "../../base/invariant.js";
import { sleep, succeeds } from "../../base/runtime.js";
import { NO_RESYNC, type ResyncOrder } from "../../member/directory/record.js";
import { BadChangeError } from "../../node/errors.js";
import type { NodeId } from "../../traits/transport.js";
import { ComparisonAttempts } from "../cluster/comparison-attempts.js";
import type { PeerMonitor, PeerSubscriber } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import {
  describeMinority,
  isMajority,
  isResyncPending,
  isResyncSource,
  type ProgramContext,
  peersToAsk,
} from "../context.js";
import { backupOfState } from "../copying/state-backup.js";
import type { StateReplacement } from "../copying/state-replacement.js";
import type { ReplicaParts } from "../parts.js";
import { RIGHTS } from "../standing.js";
import type { EditDetector } from "./edit-detector.js";
import { disagreeOnRule } from "./skip-disputes.js";

export interface ResyncRequest {
  readonly from: NodeId;
  /** The number of the order that the sender has seen at the receiver. */
  readonly after: number;
  /** Whether to refuse a source whose state is a minority's. */
  readonly refusesMinority?: boolean;
}

/** The later of two orders, or the progress that either copy of one order knows. */
export function mergeOrders(one: ResyncOrder, other: ResyncOrder): ResyncOrder {
  const lead = one.term - other.term || one.number - other.number || one.from - other.from;
  if (lead !== 0) return lead > 0 ? one : other;
  const unsaved = one.unsaved.filter((id) => other.unsaved.includes(id));
  return unsaved.length === one.unsaved.length ? one : { ...one, unsaved };
}

export class Resync implements PeerSubscriber {
  /** While a copied state is being saved: the source of the copy, and the index at which it was loaded. */
  #copy: { readonly from: NodeId; readonly index: number } | undefined;
  /** The applied index at which this run last began to follow an order. */
  #followedAt = 0;
  /** This member's own work for the order, while it is in progress. */
  #following: Promise<void> | undefined;
  /** The number of the latest order when this run last saved its state from a snapshot. */
  #savedAfter: number | undefined;
  /** Whether an order has given this member the chosen state, or left it that state, since its last comparison. */
  #isChosen: boolean;
  #deciding: { readonly from: NodeId; readonly done: Promise<void> } | undefined;

  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
    private readonly replacement: StateReplacement,
    private readonly edits: EditDetector,
    private readonly files: Pick<ReplicaParts, "disk" | "writeBackup">,
    /** Called when the order has changed, and with it perhaps whether this member is corrupt. */
    private readonly onOrder: () => void,
  ) {
    this.#isChosen = this.order.unsaved.includes(context.id);
  }

  get order(): ResyncOrder {
    return this.context.record.facts.resync ?? NO_RESYNC;
  }

  /** Why this member is not ready; undefined unless it has yet to finish a resync. */
  get fault(): string | undefined {
    return this.#isPending ? `member ${this.context.id} is copying the state of member ${this.order.from}` : undefined;
  }

  /** Whether this member is saving a copy of the source. A snapshot from a leader, who may be pending, spoils it. */
  get hasCopy(): boolean {
    return this.#copy?.from === this.order.from && this.#copy.index === this.context.interpreter.resumedAt;
  }

  /** The index up to which the log may not reproduce a state that a resync has chosen, or that healed a wrong one. */
  get settledAt(): number {
    return Math.max(this.#followedAt, this.context.record.facts.wrongUpTo ?? 0);
  }

  /** The members whose state is right, while others have yet to finish a resync. Otherwise undefined. */
  get trusted(): NodeId[] | undefined {
    const { id, peers } = this.context;
    const members = [id, ...peers()];
    const sound = members.filter((member) => !isResyncPending(this.context, member));
    return sound.length < members.length ? sound : undefined;
  }

  /**
   * Whether this member has the state that the operator has chosen, whatever an earlier comparison has found. A later
   * one counts, unless no other member has that state yet.
   */
  get overrulesVerdict(): boolean {
    return !this.#isPending && (this.#isChosen || this.trusted?.length === 1);
  }

  noteComparison(compared: readonly NodeId[]): void {
    const { id } = this.context;
    if (compared.includes(id) && !this.order.unsaved.includes(id)) this.#isChosen = false;
  }

  /**
   * Gives the order to resync from a member. A request may arrive twice, or much later.
   * @throws {BadChangeError}
   */
  async begin(request: ResyncRequest): Promise<void> {
    const { after, from } = request;
    if (after !== this.order.number) return;
    this.#deciding ??= { from, done: this.#decide(request).finally(() => (this.#deciding = undefined)) };
    if (this.#deciding.from !== from)
      throw new BadChangeError(`a resync from member ${this.#deciding.from} is beginning`);
    await this.#deciding.done;
  }

  learn(peer: NodeId, { resync }: ProgramStatus): void {
    if (!peersToAsk(this.context).ids.includes(peer)) return;
    if (mergeOrders(this.order, resync) === resync && resync !== NO_RESYNC) this.#reportConflicts(resync);
    this.#merge(resync);
  }

  /** Reports conflicts with a higher order, which may have been given without knowledge of this member or its order. */
  #reportConflicts(next: ResyncOrder): void {
    const { id, notice, phases, record } = this.context;
    const { from, number } = this.order;
    if (from !== next.from && number >= next.number) {
      const message =
        `the resync from member ${from} is dropped, because members that had not heard of it have begun one from ` +
        `member ${next.from}. If that is the wrong source, restore the backup that the resync leaves on member ${from}`;
      notice({ kind: "resync-changed", message });
    }
    const hadState = record.hasRun ? !record.isDamaged : phases.hasReached("checking");
    if (hadState && !next.unsaved.includes(id)) {
      const message =
        `the resync from member ${next.from} leaves out member ${id}, which has joined meanwhile and keeps its own ` +
        `state: run "metalraft resync --from ${next.from}" again`;
      notice({ kind: "resync-changed", message });
    }
  }

  #merge(order: ResyncOrder): void {
    const merged = mergeOrders(this.order, order);
    if (merged === this.order) return;
    // A write that fails is made up for by the next one.
    this.context.record.update({ resync: merged }).catch(() => undefined);
    this.#isChosen ||= merged.unsaved.includes(this.context.id);
    this.edits.forget();
    // Without a digest, all members copy the source, and no comparison can confirm that.
    if (!this.context.interpreter.versions.isComparable) this.context.node.clearAlarm();
    this.check();
    this.onOrder();
  }

  /** Starts the work that the resync order asks of this member. Call this regularly, and when the leader changes. */
  check(): void {
    if (!this.context.phases.hasReached("loaded")) return;
    if (this.#hasWork) this.#following ??= this.#follow();
  }

  /**
   * The last resort of a member that cannot apply an entry, and may have missed an order. Call it from the machine's queue.
   * @returns whether it has copied a state
   */
  async rescue(): Promise<boolean> {
    await this.monitor.round();
    this.#copy = undefined;
    return this.#takeCopy();
  }

  /**
   * Keeps a state that the operator may still choose, before the leader's snapshot at this index replaces it. Raft
   * cannot wait for that choice. Call it from the machine's queue.
   */
  async beforeSnapshot(index: number): Promise<void> {
    await this.#noteOverwrite(index);
    const mayBeChosen = this.edits.awaitsChoice || this.#isPending || isResyncSource(this.context);
    if (!mayBeChosen || this.context.interpreter.heldIndex === 0 || this.#savedAfter === this.order.number) return;
    this.#savedAfter = this.order.number;
    this.replacement.keepsOldStore = true;
    await this.#backUp(`before-snapshot-${index}`, "the leader's snapshot");
  }

  /**
   * Records that the leader's snapshot replaces this member's own state. Nobody may know of a difference yet, and an
   * operator who chooses this member later would get the leader's state.
   */
  async #noteOverwrite(index: number): Promise<void> {
    const { id, interpreter, phases, record, runtime } = this.context;
    // A start loads the member's own snapshot, and a new member has nothing to lose.
    if (!phases.hasReached("loaded")) return;
    if (index <= phases.logEnd || Math.max(phases.logEnd, interpreter.heldIndex) === 0) return;
    const { number, unsaved } = this.order;
    const overwritten = { index, time: runtime.timeOfDay(), afterResync: unsaved.includes(id) ? number - 1 : number };
    await record.update({ overwritten }).catch(() => undefined);
  }

  get #isPending(): boolean {
    return isResyncPending(this.context);
  }

  /** Whether the order has work for this member now. One with a wrong `previous` follows it after its restart. */
  get #hasWork(): boolean {
    const { id, queue, signal } = this.context;
    return this.order.unsaved.includes(id) && !queue.isSealed && !signal.aborted;
  }

  async #decide({ from, refusesMinority }: ResyncRequest): Promise<void> {
    const { node, record } = this.context;
    await this.monitor.compareAll();
    this.#expectSource(from);
    const digests = await this.#compareWith(from);
    if (refusesMinority === true) this.#expectMajority(from, digests);
    const hasMajority = isMajority(this.context, (peer) => this.monitor.statusOf(peer) !== undefined);
    this.#give(from, this.#membersEqualTo(from, digests), hasMajority ? node.term + 1 : 0);
    await record.durable().catch(() => undefined);
    await this.monitor.round();
  }

  /** Records a new order. `termIncrease` is the amount by which its term exceeds that of the last order. */
  #give(from: NodeId, equal: readonly NodeId[], termIncrease: number): void {
    const { id, peers } = this.context;
    const unsaved = [id, ...peers()].sort((one, other) => one - other);
    const differing = unsaved.filter((member) => member !== from && !equal.includes(member));
    const { number, term } = this.order;
    this.#merge({ term: term + termIncrease, number: number + 1, from, differing, unsaved });
  }

  #expectSource(from: NodeId): void {
    const found = this.monitor.statuses().find(([member]) => member === from);
    if (found === undefined) throw new BadChangeError(`the cluster has no member ${from}`);
    const [, status] = found;
    if (status === undefined) throw new BadChangeError(`member ${from} does not respond: start it, or choose another`);
    if (status.canSendState === true) return;
    const hasSource = this.monitor.statuses().some(([, other]) => other?.canSendState === true);
    throw new BadChangeError(
      `member ${from} cannot send its state, because it has none yet, is stuck or runs the wrong program: ` +
        (hasSource ? "choose another" : "no other member can either, so first roll back to the deployed program"),
    );
  }

  /** The notices name the member that differs, so its id is easily typed by mistake. */
  #expectMajority(from: NodeId, digests: ReadonlyMap<NodeId, string>): void {
    const sizeOf = (digest: string | undefined) => [...digests.values()].filter((each) => each === digest).length;
    const isOutnumbered =
      digests.has(from) && [...digests.values()].some((each) => sizeOf(each) > sizeOf(digests.get(from)));
    const isCorrupt = new Map(this.monitor.statuses()).get(from)?.standing === "wrong";
    if (isOutnumbered || isCorrupt) throw new BadChangeError(describeMinority(from));
  }

  /**
   * The members' digests, if possible with the source's. Only a leader whose own machine responds can compare states.
   */
  async #compareWith(from: NodeId): Promise<ReadonlyMap<NodeId, string>> {
    const { electionTimeout, node, queue, runtime, signal } = this.context;
    const responds = await Promise.race([queue.drained().then(() => true), sleep(runtime, electionTimeout, signal)]);
    let digests: ReadonlyMap<NodeId, string> = new Map();
    const attempts = new ComparisonAttempts(node);
    while (responds === true && node.isLeader && !digests.has(from) && attempts.isDue("a resync"))
      await attempts.run((found) => (digests = found));
    return digests;
  }

  /** The members that are proven equal to the source. */
  #membersEqualTo(from: NodeId, digests: ReadonlyMap<NodeId, string>): NodeId[] {
    const statuses = new Map(this.monitor.statuses());
    const isEqual = (member: NodeId) =>
      digests.get(member) === digests.get(from) &&
      !isResyncPending(this.context, member) &&
      !disagreeOnRule(statuses.get(member), statuses.get(from)) &&
      !this.edits.haveDiffered(member, from);
    return [...digests.keys()].filter(isEqual);
  }

  async #follow(): Promise<void> {
    const { heartbeat, id, interpreter, notice, phases, queue, record, runtime, signal } = this.context;
    while (this.#hasWork) {
      if (!this.#isPending && phases.isReplaying) {
        await sleep(runtime, heartbeat, signal);
        continue;
      }
      const { from, number } = this.order;
      this.#followedAt = interpreter.index;
      if (this.#isPending) await queue.exclusively(async () => void (await this.#takeCopy()));
      const index = await this.replacement.dropOldState();
      if (index === undefined) continue;
      // The operator has settled all differences up to here.
      interpreter.journal.ignoreUpTo(index);
      const isRecorded = await succeeds(record.update({ wrongUpTo: index, isOutvoted: undefined }));
      if (!isRecorded) await sleep(runtime, this.context.electionTimeout, signal);
      else if (number === this.order.number && (this.hasCopy || !this.#isPending)) {
        invariant((record.durableFacts.wrongUpTo ?? 0) >= index, "a member reports a resync only once it is durable");
        if (this.#isPending) notice({ kind: "resynced", message: `member ${id} now has the state of member ${from}` });
        this.#merge({ ...this.order, unsaved: this.order.unsaved.filter((member) => member !== id) });
        void this.monitor.round();
      }
    }
    this.#copy = undefined;
    this.#following = undefined;
  }

  /** Copies the source's state if the order asks for it, in the machine's queue. Resolves with whether it did. */
  async #takeCopy(): Promise<boolean> {
    const { id, interpreter, notice, record } = this.context;
    while (this.#isPending && !this.hasCopy) {
      const { from } = this.order;
      const result = await this.replacement.replaceWrong({
        cause: "of metalraft resync",
        source: from,
        isWanted: () => this.#isPending && this.order.from === from,
        isLastState: () => this.order.from === from && this.#succeedsSource,
        prepare: () => this.#keepOldState(),
      });
      if (result === "copied") {
        invariant(!this.#canBackUp || record.facts.backedUpFor !== undefined, "a backup is tried before a copy");
        this.#copy = { from, index: interpreter.resumedAt };
        return true;
      }
      if (result === "unwanted" || this.order.from !== from) continue;
      const message =
        `member ${id} keeps its state, and any other members copy it, because member ${from} was removed before the ` +
        "resync had copied its state";
      notice({ kind: "resync-changed", message });
      this.#give(id, [], 0);
    }
    return false;
  }

  /** Whether the source is removed for good, no peer has its state, and no member with a lower id is pending. */
  get #succeedsSource(): boolean {
    const { id } = this.context;
    const { ids, isComplete } = peersToAsk(this.context);
    const yields = (peer: NodeId) => {
      const { hasResyncCopy, standing = "sound" } = this.monitor.statusOf(peer) ?? {};
      const isAhead = peer < id && isResyncPending(this.context, peer);
      return peer !== this.order.from && !isAhead && hasResyncCopy !== true && RIGHTS[standing].sendsState === "never";
    };
    return isComplete && ids.every(yields);
  }

  get #canBackUp(): boolean {
    return this.files.disk !== undefined && this.files.writeBackup !== undefined;
  }

  /** Backs up the old state, in case the operator chose the wrong source. If that fails, the copy still goes ahead. */
  async #keepOldState(): Promise<void> {
    const { record } = this.context;
    const { number } = this.order;
    if (!this.#canBackUp || record.facts.backedUpFor === number) return;
    await this.#backUp(`before-resync-${number}`, "the resync");
    // After a crash, the state may be the copy already.
    await record.update({ backedUpFor: number }).catch(() => undefined);
  }

  /** Saves the state in the data directory, and gives a notice of the result. Call it from the machine's queue. */
  async #backUp(name: string, successor: string): Promise<void> {
    const { heartbeat, id, interpreter, machine, node, notice, queue, runtime, signal, store } = this.context;
    const { disk, writeBackup } = this.files;
    if (disk === undefined || writeBackup === undefined) return;
    // A store gives one snapshot at a time.
    while (queue.isReading && !signal.aborted) await sleep(runtime, heartbeat, signal);
    const file = `${disk.directory}/${name}.backup`;
    const position = { index: interpreter.index, term: node.term };
    const message = await writeBackup(file, position, backupOfState(id, machine, interpreter, store)).then(
      () =>
        `member ${id} has saved its state at index ${position.index}, which ${successor} replaces, as ${file}: ` +
        "delete it once the new state has proved right",
      (error: unknown) => `member ${id} has no backup of the state that ${successor} replaces: ${reasonOf(error)}`,
    );
    invariant(interpreter.index === position.index, "no entry is applied during the backup of a state");
    notice({ kind: "resync-backup", message });
  }
}
