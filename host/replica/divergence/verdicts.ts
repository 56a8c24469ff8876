/**
 * Decides how far a comparison of states binds the members (node/repair/verdict.ts), and has the leader compare as soon
 * as there is a reason.
 *
 *   state      the cluster                                        rule             next
 *   unproven   began before all members could enforce a verdict   see below        proven, once all members agree
 *   proven     was founded later, or has agreed since             largest group
 *
 * The members of an unproven cluster may have differed harmlessly for years, as in a timestamp that nothing reads. So
 * an upgrade must not turn that into an outage. A majority decides where it always has, and the digest that SQLite
 * gets by default only reports. "Proven" is a fact in the record, and spreads with the members' statuses.
 */

import type { Rule } from "../../node/repair/verdict.js";
import type { NodeId } from "../../traits/transport.js";
import type { PeerMonitor, PeerSubscriber } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import { isResyncPending, type ProgramContext } from "../context.js";
import { ClusterVersion } from "../state/cluster-version.js";
import type { EditDetector } from "./edit-detector.js";

/** The most comparisons for one reason. A member that is down, or has `compare: "never"`, must not keep them going. */
const MAX_ROUNDS = 3;

export class Verdicts implements PeerSubscriber {
  /** The leader's latest reason for a comparison, and the attempts that are left for it. */
  #due = { reason: "", rounds: 0 };
  #isComparing = false;

  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
    private readonly edits: EditDetector,
  ) {}

  get isProven(): boolean {
    return this.context.record.facts.isProven === true;
  }

  get rule(): Rule {
    if (this.isProven) return "largest group";
    return this.context.interpreter.versions.machine.digest?.isImplicit === true ? "report" : "majority";
  }

  /** Whether the last comparison has found a difference that counts, and is not only reported. */
  get hasDifference(): boolean {
    const { corruption } = this.context.node.health;
    return corruption !== undefined && (this.rule !== "report" || corruption.outliers.length > 0);
  }

  /**
   * Notes that all members have had one state, in a comparison or at the founding. That counts only under a cluster
   * version in which all know the rule "largest group", and no longer differ by the clock or randomness of SQL.
   */
  noteAgreement(clusterVersion = 0): void {
    if (clusterVersion >= ClusterVersion.PINNED) this.#prove();
  }

  noteComparison(differing: readonly NodeId[], compared: readonly NodeId[]): void {
    const { id, interpreter, peers } = this.context;
    const isComplete = compared.length > 1 && [id, ...peers()].every((member) => compared.includes(member));
    if (isComplete && differing.length === 0) this.noteAgreement(interpreter.versions.clusterVersion);
  }

  learn(_: NodeId, { isProven }: ProgramStatus): void {
    if (isProven === true) this.#prove();
  }

  /** On the leader: compares the states if there is a new reason. Call this regularly, and when the leader changes. */
  check(): void {
    const { node, phases } = this.context;
    if (!node.isLeader || !phases.hasReached("loaded") || isResyncPending(this.context) || this.#isComparing) return;
    const reason = this.#findReason();
    if (reason !== this.#due.reason) this.#due = { reason, rounds: reason === "" ? 0 : MAX_ROUNDS };
    if (this.#due.rounds > 0) void this.#compare();
  }

  /** A text that changes whenever a comparison may have another result than the last; "" if none is needed. */
  #findReason(): string {
    const { interpreter, node, record } = this.context;
    const alarmed = this.monitor.statuses().flatMap(([member, status]) => (status?.seesDifference ? member : []));
    const mayProve = !this.isProven && interpreter.versions.clusterVersion >= ClusterVersion.PINNED;
    if (alarmed.length === 0 && !mayProve) return "";
    return JSON.stringify([node.term, alarmed, mayProve, this.edits.peersWithOtherOutcomes, record.facts.resync]);
  }

  async #compare(): Promise<void> {
    this.#isComparing = true;
    this.#due.rounds = (await this.context.node.compareStates()) ? 0 : this.#due.rounds - 1;
    this.#isComparing = false;
  }

  #prove(): void {
    // A write that fails is made up for by the next one.
    if (!this.isProven) this.context.record.update({ isProven: true }).catch(() => undefined);
  }
}
