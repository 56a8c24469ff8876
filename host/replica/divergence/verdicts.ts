/**
 * Decides how far a comparison of states binds the members (node/repair/verdict.ts), and has the leader compare as soon
 * as there is a reason.
 *
 *   state      the cluster                                        rule             next
 *   unproven   began before all members could enforce a verdict   see below        proven
 *   proven     was founded later, or its operator has asked       largest group
 *
 * The members of an unproven cluster may have differed harmlessly for years, as in a timestamp that nothing reads. So
 * an upgrade must not turn that into an outage. A majority decides where it always has, and the digest that SQLite
 * gets by default only reports. An agreement alone proves nothing, because a queue may just be empty. The operator
 * asks with `resync --strict`, or with `strict`, which counts once all members agree. "Proven" is a fact in the
 * record, and spreads with the members' statuses.
 *
 * A store without a digest has only its outcomes. Its member is corrupt from the time when a majority has had another
 * one, until it has finished a resync.
 */

import type { Rule } from "../../node/repair/verdict.js";
import type { NodeId } from "../../traits/transport.js";
import { ComparisonAttempts } from "../cluster/comparison-attempts.js";
import type { PeerMonitor, PeerSubscriber } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import { isResyncPending, nameMembers, type ProgramContext } from "../context.js";
import { ClusterVersion } from "../state/cluster-version.js";
import type { EditDetector } from "./edit-detector.js";

export class Verdicts implements PeerSubscriber {
  readonly #attempts: ComparisonAttempts;
  #isComparing = false;

  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
    private readonly edits: EditDetector,
    /** False with `compare: "never"`. */
    private readonly compares: boolean,
  ) {
    this.#attempts = new ComparisonAttempts(context.node);
  }

  get isProven(): boolean {
    return this.context.record.facts.isProven === true;
  }

  get rule(): Rule {
    if (this.isProven) return "largest group";
    return this.context.interpreter.versions.machine.digest?.isImplicit === true ? "report" : "majority";
  }

  /** Whether this member has no digest, a majority has had another outcome, and no resync has just chosen it. */
  get isOutvoted(): boolean {
    const { id, record } = this.context;
    const { isOutvoted, resync } = record.facts;
    if (isOutvoted !== true || !this.#judgesOutcomes) return false;
    return resync?.from !== id || !resync.unsaved.includes(id);
  }

  /** Whether the last comparison has found a difference that counts, and is not only reported. */
  get hasDifference(): boolean {
    const { corruption } = this.context.node.health;
    return this.isOutvoted || (corruption !== undefined && (this.rule !== "report" || corruption.outliers.length > 0));
  }

  /**
   * Makes every later difference binding. That takes a cluster version in which all members know the rule
   * "largest group", and no longer differ by the clock or randomness of SQL.
   */
  prove(clusterVersion = this.context.interpreter.versions.clusterVersion): void {
    if (clusterVersion >= ClusterVersion.PINNED) this.#keepProof();
  }

  noteComparison(differing: readonly NodeId[], compared: readonly NodeId[]): void {
    const { id, peers } = this.context;
    const isComplete = compared.length > 1 && [id, ...peers()].every((member) => compared.includes(member));
    if (isComplete && differing.length === 0 && this.#awaitsProof) this.prove();
  }

  learn(_: NodeId, { isProven, tieBreak }: ProgramStatus): void {
    if (isProven === true) this.#keepProof();
    if (tieBreak !== undefined) this.context.node.learnTieBreak(tieBreak);
  }

  /** Judges the outcomes, and on the leader compares the states. Call this regularly, and when the leader changes. */
  check(): void {
    const { node, phases } = this.context;
    if (!phases.hasReached("loaded")) return;
    this.#judgeOutcomes();
    if (!node.isLeader || isResyncPending(this.context) || this.#isComparing) return;
    if (this.#attempts.isDue(this.#findReason())) void this.#compare();
  }

  get #judgesOutcomes(): boolean {
    return this.compares && !this.context.interpreter.versions.isComparable;
  }

  /** Whether the machine is strict, and only lacks an agreement of all members. */
  get #awaitsProof(): boolean {
    const { clusterVersion, machine } = this.context.interpreter.versions;
    return !this.isProven && machine.strict !== undefined && clusterVersion >= ClusterVersion.PINNED;
  }

  #judgeOutcomes(): void {
    const { id, notice, record } = this.context;
    if (!this.#judgesOutcomes || !this.isProven || this.isOutvoted || record.facts.resync?.unsaved.includes(id)) return;
    const majority = this.edits.outvotedBy;
    if (majority === undefined) return;
    // A write that fails is made up for by the next one.
    record.update({ isOutvoted: true }).catch(() => undefined);
    const finding = `${nameMembers(majority)} agree on an outcome that member ${id} has not had, so it serves no calls`;
    notice({ kind: "corrupt", message: `${finding}: ${this.edits.explain()}` });
  }

  /** The reason for a comparison: see `ComparisonAttempts.isDue`. */
  #findReason(): string {
    const { node, record } = this.context;
    const alarmed = this.monitor.statuses().flatMap(([member, status]) => (status?.seesDifference ? member : []));
    const mayProve = this.#awaitsProof;
    if (alarmed.length === 0 && !mayProve) return "";
    return JSON.stringify([node.term, alarmed, mayProve, this.edits.peersWithOtherOutcomes, record.facts.resync]);
  }

  async #compare(): Promise<void> {
    this.#isComparing = true;
    await this.#attempts.run();
    this.#isComparing = false;
  }

  #keepProof(): void {
    // A write that fails is made up for by the next one.
    if (!this.isProven) this.context.record.update({ isProven: true }).catch(() => undefined);
  }
}
