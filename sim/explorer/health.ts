/** The health of a running cluster in plain words, as the node that serves the page sees it. */

import type { ClusterBody } from "../../host/server/cluster/cluster-body.js";

export interface Health {
  readonly level: "healthy" | "warning" | "alarm";
  readonly headline: string;
  /** What it means, and what to do. */
  readonly detail: string;
}

const LIST = new Intl.ListFormat("en-GB");

export function healthOf(cluster: ClusterBody): Health {
  const { members, node } = cluster;
  const { leader, term } = leaderOf(cluster);
  const unreachable = members.filter(({ status }) => status === null).map(({ id }) => String(id));
  const voters = members.filter(({ role }) => role === "voter");
  const reachable = voters.filter(({ status }) => status !== null).length;
  const quorum = Math.floor(voters.length / 2) + 1;
  const who = unreachable.length === 1 ? `Node ${unreachable[0]} is` : `Nodes ${LIST.format(unreachable)} are`;
  const count = `Node ${node} reaches ${reachable} of ${voters.length} voters, and a quorum is ${quorum}.`;
  if (leader === 0 && reachable < quorum) {
    const remedy =
      "Start the missing nodes, or repair the network. If they are lost for good, see metalraft help recover.";
    return {
      level: "alarm",
      headline: `${who} unreachable: no quorum`,
      detail: `Writes fail here. ${count} ${remedy}`,
    };
  }
  const leads =
    leader === 0 ? "There is no leader: writes wait for an election." : `Node ${leader} leads in term ${term}.`;
  if (unreachable.length > 0) {
    const margin = reachable === quorum ? " One more failure stops all writes." : "";
    return { level: "warning", headline: `${who} unreachable`, detail: `${leads} ${count}${margin}` };
  }
  const detail = members.length === 1 ? "It is the only member." : `All ${members.length} members answer.`;
  return { level: leader === 0 ? "warning" : "healthy", headline: leads, detail };
}

/** The leader of the latest term that a member reports; 0 if there is none. */
function leaderOf({ members }: ClusterBody): { readonly leader: number; readonly term: number } {
  const known = members.flatMap(({ status }) => status ?? []);
  const latest = Math.max(0, ...known.map(({ term }) => term));
  return { leader: known.find(({ leader, term }) => term === latest && leader !== 0)?.leader ?? 0, term: latest };
}
