/** Draws the nodes for random actions, and remembers which of them have inputs that were not flushed yet. */

import type { Random } from "../../base/random.js";
import type { SimNode } from "../sim-node.js";
import type { World } from "../world.js";
import type { RandomProcess } from "./process.js";

export class RandomNodes {
  /** Whether a node has something to flush, by id. */
  readonly #dirty: boolean[] = [];

  constructor(
    readonly world: World,
    readonly random: Random,
    readonly process: RandomProcess,
  ) {}

  any(): SimNode {
    return this.world.nodes[this.random.below(this.world.nodes.length)] as SimNode;
  }

  /** Whether a node is paused or slow at the moment, so that nothing reaches it. */
  isHeld(node: SimNode): boolean {
    return this.process.held > 0 && this.process.isHeld(node);
  }

  /** Acts on a random node, unless that one is paused or slow at the moment. */
  onAny(act: (node: SimNode) => boolean): boolean {
    const node = this.any();
    return !this.isHeld(node) && act(node);
  }

  /** Gives an input to a leader. */
  withLeader(act: (leader: SimNode) => boolean): boolean {
    const leader = this.world.nodes.find((node) => node.leads);
    if (leader === undefined || this.isHeld(leader) || !act(leader)) return false;
    this.touched(leader);
    return true;
  }

  /** Notes that a node has received an input, which may need a flush. */
  touched(node: SimNode): void {
    this.#dirty[node.id] = !this.world.autoFlush;
  }

  /** Crashes a node, which then has nothing left to flush. */
  stop(node: SimNode, keep: number, torn: number): void {
    this.world.crash(node, keep, torn);
    this.#dirty[node.id] = false;
  }

  isDirty(node: SimNode): boolean {
    return this.#dirty[node.id] === true;
  }
}
