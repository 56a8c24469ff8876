/** The members of the cluster at a position, by the leader's configuration. */

import { MemberRole, Role } from "../../../host/core/abi.js";
import { membersOf } from "../../base/messages.js";
import type { Branch } from "../branch.js";
import { NodeBit, NodeColumn } from "../history.js";

export interface Membership {
  /** Members' roles by their ids. */
  readonly roles: ReadonlyMap<number, number>;
  readonly voters: readonly number[];
  readonly isJoint: boolean;
}

export function membershipAt(branch: Branch, position: number): Membership {
  const { world } = branch;
  const members = membersOf(world.configurationBytes(configurationAt(branch, position)));
  const voters = members.filter(({ roles }) => (roles & MemberRole.VOTER) !== 0).map(({ id }) => id);
  const isJoint = members.some(({ roles }) => (roles & MemberRole.OUTGOING) !== 0);
  return { roles: new Map(members.map(({ id, roles }) => [id, roles])), voters, isJoint };
}

/** The configuration of the leader of the latest term; without a leader the newest that anybody has. */
function configurationAt({ history, world }: Branch, position: number): number {
  let found = 0;
  let rank = -1;
  for (const { id } of world.nodes) {
    const get = (column: number) => history.node(id, position, column);
    if ((get(NodeColumn.BITS) & NodeBit.MEMBER) === 0) continue;
    const leads = get(NodeColumn.ROLE) === Role.LEADER;
    const configuration = get(NodeColumn.CONFIGURATION);
    const own = leads ? Number.MAX_SAFE_INTEGER / 2 + get(NodeColumn.TERM) : world.tree.index(configuration);
    if (own <= rank) continue;
    rank = own;
    found = configuration;
  }
  return found;
}
