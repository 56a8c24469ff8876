/** The two kinds of members that a roster (roster.ts) admits: a node, and a host of groups. */

import { MemberRole } from "../core/abi.js";
import type { NodeId } from "../traits/transport.js";
import type { ClusterContext } from "./context.js";
import { type FirstList, firstListOf } from "./first-list.js";

/** A member's log, as far as a peer needs to know it. */
export interface LogSummary {
  readonly lastIndex: number;
  /** The cluster's members, if the log shows that the cluster exists. */
  readonly members: readonly NodeId[] | undefined;
  readonly firstList: FirstList | undefined;
}

export interface RosterSubject {
  /** How a new id takes this member's place, unless that is the usual replacement. */
  readonly replaceHint?: string;
  /** Whether this member keeps peers waiting, if some or a majority of them have confirmed it. */
  holdsUpPeers(confirmed: { readonly bySome: boolean; readonly byMajority: boolean }): boolean;
  durableIndex(): number;
  hasNoEntries(): boolean;
  firstList(): FirstList | undefined;
  summarizeLog(peer: NodeId, hasIdentity: boolean): LogSummary | undefined;
  /** Whether this member leads, and the peer is a learner. */
  leadsLearner(peer: NodeId): boolean;
  /** Rejects unless this member's list of the members is committed, and the latest. */
  confirmMembers(): Promise<void>;
}

/** A host of groups has peers, but no log and no list of members of its own. */
export const HOST_OF_GROUPS: RosterSubject = {
  replaceHint: "change the members of each of its groups",
  // One group may have a majority, although all the host's peers together have none.
  holdsUpPeers: ({ bySome }) => bySome,
  durableIndex: () => 0,
  hasNoEntries: () => false,
  firstList: () => undefined,
  summarizeLog: () => undefined,
  leadsLearner: () => false,
  confirmMembers: async () => undefined,
};

export function subjectOf(node: ClusterContext["node"]): RosterSubject {
  return {
    holdsUpPeers: ({ byMajority }) => byMajority,
    durableIndex: () => node.status.durable,
    hasNoEntries: () => node.status.lastIndex === 0,
    firstList: () => firstListOf(node),
    summarizeLog(peer, hasIdentity) {
      const { commit, lastIndex, running } = node.status;
      const isFounded = running && lastIndex > 0 && (commit > 0 || hasIdentity || node.roles(peer) === 0);
      const members = isFounded ? node.members().map(({ id }) => id) : undefined;
      return { lastIndex, members, firstList: running ? firstListOf(node) : undefined };
    },
    leadsLearner: (peer) => node.isLeader && (node.roles(peer) & MemberRole.LEARNER) !== 0,
    async confirmMembers() {
      await node.catchUp();
      if (node.status.changePending) throw new Error("a change of the members is pending");
    },
  };
}
