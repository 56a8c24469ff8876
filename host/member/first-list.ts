/**
 * The list of members that a cluster starts with. The log does not hold it, so each member has only its own settings.
 * With different lists, members would count different majorities, or a witness would serve reads from an empty store.
 * The roster therefore compares the ids and roles. Addresses and priorities may differ.
 */

import { MemberRole } from "../core/abi.js";
import type { NodeId } from "../traits/transport.js";
import type { ClusterContext } from "./context.js";
import type { MemberNotice } from "./notices.js";

/** The roles of the initial members, by id. */
export type FirstList = Readonly<Record<NodeId, number>>;

interface Listing {
  readonly id: NodeId;
  readonly list: FirstList | undefined;
}

/** A node's initial members; undefined if it joins, or a stored configuration has replaced them. */
export function firstListOf(node: ClusterContext["node"]): FirstList | undefined {
  const { index, members } = node.configuration();
  return index > 0 || members.length === 0
    ? undefined
    : Object.fromEntries(members.map(({ id, roles }) => [id, roles]));
}

/** Describes how two members' lists differ; undefined if they do not. `isEmpty` says whether the first has no log. */
export function compareLists(own: Listing, peer: Listing, isEmpty: boolean): string | undefined {
  if (own.list === undefined || peer.list === undefined) return undefined;
  const [ours, theirs] = [own.list, peer.list].map(formatList);
  if (ours === theirs) return undefined;
  const hint = isEmpty
    ? "They refuse each other: give both the same ids and witnesses in members (--member)"
    : "Reads may miss writes until you remove the member with the wrong list, and let it join under a new id";
  return `member ${own.id} lists the members ${ours}, but member ${peer.id} lists ${theirs}. ${hint}`;
}

/** The notice of an empty member that has a majority, but not all of its listed members. */
export function missingMembersNotice(id: NodeId, missing: readonly NodeId[], isRestoring: boolean): MemberNotice {
  const names = `${missing.length === 1 ? "member" : "members"} ${missing.join(", ")}`;
  const restart = isRestoring ? "restore the others again, into empty directories and" : "restart the others";
  return {
    kind: "members-missing",
    message:
      `member ${id} waits for ${names}, because a new cluster needs all listed members at its first start. If the ` +
      `cluster has run before, mount this member's volume. Otherwise start ${names}, or ${restart} without ${names} ` +
      "in members (--member)",
  };
}

function formatList(list: FirstList): string {
  return Object.entries(list)
    .map(([id, roles]) => ({ id: Number(id), note: (roles & MemberRole.WITNESS) === 0 ? "" : " (witness)" }))
    .sort((one, other) => one.id - other.id)
    .map(({ id, note }) => `${id}${note}`)
    .join(", ");
}
