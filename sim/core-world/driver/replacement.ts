/** Nodes that are lost with their disks, and the nodes with which an operator replaces them, one step at a time. */

import type { Random } from "../../base/random.js";
import type { Agenda } from "../agenda.js";
import { isNew } from "../lost-disks.js";
import type { SimNode } from "../sim-node.js";
import type { RandomNodes } from "./nodes.js";
import type { RandomOperator } from "./operator.js";

/** Number of actions between two steps of a replacement, exclusive, and the number of steps. */
const REPLACING = 300;
const MAX_REPLACING = 100;

export class RandomReplacement {
  /** Nodes that are to replace others. */
  readonly #replacements = new Set<SimNode>();

  constructor(
    readonly random: Random,
    readonly agenda: Agenda,
    readonly nodes: RandomNodes,
    readonly operator: RandomOperator,
  ) {}

  /** Loses a node with its disk; the operator replaces it. */
  loseDisk(): boolean {
    const { process, world } = this.nodes;
    const replacement = world.nodes.find((node) => isNew(node) && !this.#replacements.has(node));
    const lost = replacement === undefined ? null : process.loseDisk();
    if (replacement === undefined || lost === null) return false;
    this.#replacements.add(replacement);
    this.#replace(lost, replacement, MAX_REPLACING);
    return true;
  }

  #replace(lost: SimNode, replacement: SimNode, left: number): void {
    const { nodes, operator } = this;
    this.agenda.add(nodes.world.steps + 1 + this.random.below(REPLACING), () => {
      const isDone = nodes.withLeader((leader) => operator.replace(leader, lost, replacement));
      if (!isDone && left > 0) this.#replace(lost, replacement, left - 1);
    });
  }
}
