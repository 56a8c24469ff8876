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
  readonly #newcomers = new Set<SimNode>();

  constructor(
    readonly random: Random,
    readonly agenda: Agenda,
    readonly nodes: RandomNodes,
    readonly operator: RandomOperator,
  ) {}

  /** Loses a node with its disk; the operator replaces it. */
  loseDisk(): boolean {
    const { process, world } = this.nodes;
    const newcomer = world.nodes.find((node) => isNew(node) && !this.#newcomers.has(node));
    const lost = newcomer === undefined ? null : process.loseDisk();
    if (newcomer === undefined || lost === null) return false;
    this.#newcomers.add(newcomer);
    this.#replace(lost, newcomer, MAX_REPLACING);
    return true;
  }

  #replace(lost: SimNode, newcomer: SimNode, left: number): void {
    const { nodes, operator } = this;
    this.agenda.add(nodes.world.steps + 1 + this.random.below(REPLACING), () => {
      const isDone = nodes.withLeader((leader) => operator.replace(leader, lost, newcomer));
      if (!isDone && left > 0) this.#replace(lost, newcomer, left - 1);
    });
  }
}
