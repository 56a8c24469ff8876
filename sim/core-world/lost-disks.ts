/**
 * Decides which disks may be lost. A lost node never returns under its id, so no rule is in danger: it is as if it had
 * crashed for good. But a cluster recovers only while it has its majorities. The operator must make sure of that.
 */

import { MemberRole } from "../../host/core/abi.js";
import { EMPTY_LOG } from "../base/log-tree.js";
import { membersOf, voterSets } from "../base/messages.js";
import type { SimNode } from "./sim-node.js";
import type { World } from "./world.js";

/**
 * Whether a node may be lost with its disk: every configuration that may still come into force keeps a majority of
 * its voters, and there is a new node to replace it. A witness may be ahead of all other remaining nodes, so with a
 * witness, none may be lost.
 */
export function mayLoseDisk(world: World, node: SimNode): boolean {
  const { nodes } = world;
  if (node.isLost || isNew(node) || nodes.some(({ isWitness }) => isWitness)) return false;
  const others = nodes.filter((other) => other !== node);
  return others.some(isNew) && configurations(world).every((configuration) => keepsMajority(others, configuration));
}

/**
 * Whether a majority of a configuration's voters is not lost. A lost learner counts too if it is to be promoted,
 * because its last response may still reach the leader.
 */
export function keepsMajority(nodes: readonly SimNode[], configuration: Uint8Array): boolean {
  const isLeft = (id: number) => nodes.some((node) => node.id === id && !node.isLost);
  const promoted = membersOf(configuration).filter(({ id, roles }) => roles & MemberRole.PROMOTE && !isLeft(id));
  const [incoming, outgoing] = voterSets(configuration);
  const sets = [[...incoming, ...promoted.map(({ id }) => id)], outgoing];
  return sets.every((set) => set.length === 0 || set.filter(isLeft).length * 2 > set.length);
}

/** Whether the operator may ask for a configuration: none may leave the cluster without a majority because of lost nodes. */
export function mayAskFor({ nodes }: World, configuration: Uint8Array): boolean {
  return !nodes.some(({ isLost }) => isLost) || keepsMajority(nodes, configuration);
}

/** Whether a node was never a member: it stores nothing. */
export function isNew({ bootstrap, disk, isLost }: SimNode): boolean {
  return !isLost && bootstrap.length === 0 && disk.written.last === 0 && disk.snapshot === null;
}

/** All configurations in the nodes' logs from the newest committed one on, and those in force. */
function configurations(world: World): Uint8Array[] {
  const { committed, nodes, tree } = world;
  const ids = new Set<number>();
  for (const { disk, isLost } of nodes) {
    if (isLost) continue;
    for (const log of [disk.written, disk.durable]) {
      let id = tree.configuration(log.tip);
      for (ids.add(id); id !== EMPTY_LOG && tree.index(id) > committed; ids.add(id)) {
        id = tree.configuration(tree.parent(id));
      }
    }
  }
  const inForce = nodes.filter((node) => node.isUp && node.core.state.members > 0);
  return [...[...ids].map((id) => world.configurationBytes(id)), ...inForce.map(({ core }) => core.configuration())];
}
