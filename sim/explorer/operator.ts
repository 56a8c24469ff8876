/**
 * The operator, which moves the cluster to the desired members. New voters are learners first, and replace the old ones
 * once they have caught up, in a joint change if they are several.
 */

import { MemberRole } from "../../host/core/abi.js";
import { decodeConfiguration, encodeConfiguration } from "../../host/core/configuration.js";
import { planChange, rolesOf, withLearners } from "../../host/node/membership/change-plan.js";
import { toText } from "../base/bytes.js";
import { mayAskFor } from "../core-world/lost-disks.js";
import type { SimNode } from "../core-world/sim-node.js";
import type { Step } from "../core-world/step.js";
import type { World } from "../core-world/world.js";

export interface DesiredMembers {
  readonly voters: readonly number[];
  readonly learners: readonly number[];
}

/** The leader of the latest term, if there is one. */
function leaderOf({ nodes }: World): SimNode | undefined {
  return nodes.filter(({ leads }) => leads).sort((a, b) => b.core.state.term - a.core.state.term)[0];
}

/** The next change to request from the leader. Null if there is none, "later" if something has to happen first. */
export function nextChange(world: World, { learners, voters }: DesiredMembers): Step | "later" | null {
  const leader = leaderOf(world);
  if (leader === undefined) return null;
  if (leader.core.state.configurationIndex > leader.core.state.commit) return "later";
  const present = decodeConfiguration(leader.core.configuration());
  if (present.joint) return "later";
  const target = [
    ...voters.map((id) => ({ id, roles: MemberRole.VOTER })),
    ...learners.map((id) => ({ id, roles: MemberRole.LEARNER })),
  ];
  const rolesIn = (id: number) => rolesOf(present.members.find((member) => member.id === id));
  if (present.members.length === target.length && target.every(({ id, roles }) => rolesIn(id) === roles)) return null;
  const ask = (...parts: Parameters<typeof encodeConfiguration>): Step | null => {
    const configuration = encodeConfiguration(...parts);
    if (!mayAskFor(world, configuration)) return null;
    return { do: "RECONFIGURE", node: leader.id, configuration: toText(configuration) };
  };
  const first = withLearners(present, target);
  if (first !== undefined) return ask(first, 0);
  const isBehind = (id: number) => world.node(id).disk.durable.last < leader.disk.written.last;
  if (voters.some((id) => rolesIn(id) === MemberRole.LEARNER && isBehind(id))) return "later";
  const { flags, members } = planChange(present, target, "auto");
  return ask(members, flags);
}
