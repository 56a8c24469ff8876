/** Says what to do when a replica's options name other members than its data directory has. The directory counts. */

import { MemberRole } from "../../core/abi.js";
import { OtherMembersError } from "../../node/owner.js";
import type { NodeId } from "../../traits/transport.js";
import { nameMembers, type ProgramContext } from "../context.js";
import type { ReplicaParts } from "../parts.js";

/**
 * Refuses `join` on a member that has only ever run alone: it would go on as a second cluster, beside the one that its
 * settings name. Without a snapshot, the node has refused it already.
 */
export function expectNoOwnCluster({ id, node, record }: ProgramContext, { join }: ReplicaParts): void {
  const { formerMembers = [], storages } = record.facts;
  const met = [...node.members().map((member) => member.id), ...formerMembers, ...Object.keys(storages).map(Number)];
  // A damaged record has forgotten the peers that have left.
  if (join === undefined || node.roles(id) === 0 || record.isDamaged || met.some((member) => member !== id)) return;
  throw new OtherMembersError(`member ${id} has a cluster of its own: to join another, use an empty directory`, [id]);
}

/** Describes an option that does nothing with this directory, or a missing one; undefined if the options fit. */
export function checkMemberOptions({ id, node }: ProgramContext, parts: ReplicaParts): string | undefined {
  const { disk, join, replaces, standalone } = parts;
  const directory = disk?.directory ?? "the data directory";
  const members = node.members().map((member) => member.id);
  const isVoter = (member: NodeId) => (node.roles(member) & MemberRole.VOTER) !== 0;
  const remedy = "use a new id and an empty directory";
  if (standalone === true && members.length > 1)
    return (
      `${directory} belongs to a cluster of ` + `${nameMembers(members)}. To reach them, give members or join as before`
    );
  if (join === undefined || !isVoter(id)) return undefined;
  // This is no error: the others have left, or a recovery has left them out.
  if (members.length === 1)
    return `${directory} holds a cluster of its own, so join does nothing. To join another cluster, ${remedy}`;
  if (replaces !== undefined && isVoter(replaces))
    return `${directory} holds a member already, so replaces does nothing. To replace member ${replaces}, ${remedy}`;
  return undefined;
}

interface GivenOptions {
  readonly data?: string | undefined;
  readonly members?: Readonly<Record<NodeId, string>> | undefined;
  readonly join?: string | { readonly address: string } | undefined;
}

/** Words a refusal in terms of the options of `startReplica`. `stored` has the members that the directory expects. */
export function describeRefusal(id: NodeId, stored: readonly NodeId[], { data, join, members }: GivenOptions): string {
  if (stored.length === 0) return `${data} holds a member that has begun to join a cluster. Start it with join again`;
  if (stored.length > 1)
    return (
      `${data} belongs to a cluster of ${nameMembers(stored)}. Give exactly those as members. Only a new member, ` +
      "with an empty directory, takes join"
    );
  const cause = `${data} holds a cluster of its own`;
  if (join !== undefined) {
    const contact = typeof join === "string" ? join : join.address;
    return `${cause}. To join ${contact}, use an empty directory. To keep this cluster, leave join out`;
  }
  return (
    `${cause}. To add members to it, start it with address: "${members?.[id]}" in place of members, and start each ` +
    `new member with join: "${members?.[id]}" and an empty directory`
  );
}
