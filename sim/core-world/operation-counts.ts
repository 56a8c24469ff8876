/**
 * The counts of leaders' membership operations: joint configurations that they entered, changes that they made by
 * themselves, and transfers that made the intended node leader. These counts do not influence a run.
 */

import { ConfigurationFlag, Role } from "../../host/core/abi.js";
import type { SimNode } from "./sim-node.js";

export class OperationCounts {
  /**
   * Joint configurations that leaders accepted; those that they left by themselves; learners that they promoted by
   * themselves; transfers.
   */
  readonly counts = { jointsEntered: 0, jointsLeft: 0, promotions: 0, transfersCompleted: 0 };
  /** Whether a node's configuration was joint at the last check, by id. */
  readonly #joint: boolean[] = [];
  /** The index of the latest configuration that a node was asked for, by id. */
  readonly #asked: number[] = [];
  /** The target of the transfer that the leader of a term began, by term. */
  readonly #targets = new Map<number, number>();

  /** Records that a leader accepted a change of members. */
  reconfigured(node: SimNode): void {
    if (isJointOn(node)) this.counts.jointsEntered++;
    this.#asked[node.id] = node.core.state.configurationIndex;
  }

  /** Records that another configuration is in force on a node than at the last check. */
  changed(node: SimNode): void {
    const wasJoint = this.#joint[node.id] === true;
    const isJoint = isJointOn(node);
    this.#joint[node.id] = isJoint;
    const { configurationIndex, role, term } = node.core.state;
    // A node that is about to lead has its configurations from others; a leader makes each one itself.
    const isOwn = role === Role.LEADER && node.seenRole === Role.LEADER && node.seenTerm === term;
    if (!isOwn || isJoint || this.#asked[node.id] === configurationIndex) return;
    if (wasJoint) this.counts.jointsLeft++;
    else this.counts.promotions++;
  }

  /** Records that a leader begins a transfer to a node; 0 ends it. */
  handsOver(node: SimNode, target: number): void {
    const { term } = node.core.state;
    if (target === 0) this.#targets.delete(term);
    else this.#targets.set(term, target);
  }

  /** Records that a node was elected, which may complete a transfer. */
  elected(node: SimNode): void {
    if (this.#targets.get(node.core.state.term - 1) === node.id) this.counts.transfersCompleted++;
  }
}

function isJointOn(node: SimNode): boolean {
  return (node.core.state.configurationFlags & ConfigurationFlag.JOINT) !== 0;
}
