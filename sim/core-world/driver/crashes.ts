/** Random crashes and restarts: crashes between two inputs, and deaths between two effects. */

import { Role } from "../../../host/core/abi.js";
import type { Random } from "../../base/random.js";
import type { CheckedActions } from "../checks/checked-actions.js";
import type { World } from "../world.js";
import type { RandomNodes } from "./nodes.js";

/** The exclusive bound on the effects that a node emits before it dies within a flush. Flushes have few. */
const MAX_EFFECTS = 12;
/** The exclusive bound on the writes in flight that survive a death within a flush, if not all do. */
const MAX_KEPT = 4;
/** The number of kept writes that stands for all writes in flight. */
const KEEP_ALL = 1 << 16;
/** How many entries of an append may survive a crash. */
const MAX_TORN = 4;

export class RandomCrashes {
  constructor(
    readonly world: World,
    readonly random: Random,
    readonly actions: CheckedActions,
    readonly nodes: RandomNodes,
  ) {}

  crash(): boolean {
    const { nodes, random } = this;
    // Usually the leader, because most can go wrong there.
    const leader = this.world.nodes.find((one) => one.isUp && one.core.state.role === Role.LEADER);
    const node = leader !== undefined && random.oneIn(2) ? leader : nodes.any();
    if (!node.isUp) return false;
    const keep = random.below(node.disk.pending.length + 1);
    nodes.stop(node, keep, random.below(MAX_TORN + 1));
    return true;
  }

  /** Lets a node die between two effects; usually one that leads, or that has much to emit. */
  dieAtBoundary(): boolean {
    const { nodes, random, world } = this;
    const leader = world.nodes.find((one) => one.leads);
    const node = leader !== undefined && random.oneIn(3) ? leader : nodes.any();
    if (!node.isUp || node.core.state.failure !== 0) return false;
    const keep = random.oneIn(2) ? random.below(MAX_KEPT) : KEEP_ALL;
    world.dieAfter(node, random.below(MAX_EFFECTS), keep, random.below(MAX_TORN + 1));
    return true;
  }

  /** Restarts a node that is down, or that stopped because an effect failed. */
  restart(): boolean {
    const node = this.nodes.any();
    if (node.isLost) return false;
    if (node.isUp) {
      if (node.core.state.failure === 0) return false;
      this.actions.checkFailure(node);
      this.nodes.stop(node, node.disk.pending.length, 0);
    }
    this.world.restart(node);
    return true;
  }
}
