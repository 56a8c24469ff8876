/** The health of a running cluster in plain words, as the node that serves the page sees it. */

import type { ClusterBody } from "../../host/server/cluster/cluster-body.js";

export interface Health {
  readonly level: "healthy" | "warning" | "alarm";
  readonly headline: string;
  /** The consequences, and the remedy. */
  readonly detail: string;
}

type Member = ClusterBody["members"][number];

/** Time without a leader, in ms, that no ordinary election explains. */
const MAX_LEADERLESS_MS = 15_000;

/** The faults of a member: each as a label in its row, and as the predicate of a sentence about one node or several. */
const FAULTS = {
  unreachable: { label: "unreachable", one: "is unreachable", many: "are unreachable" },
  diskHangs: { label: "its disk hangs", one: "has a disk that hangs", many: "have disks that hang" },
  corrupt: { label: "its state differs", one: "has a wrong state", many: "have wrong states" },
  diskDamaged: { label: "its disk is damaged", one: "has a damaged disk", many: "have damaged disks" },
} as const;
type Fault = keyof typeof FAULTS;
const FAULT_NAMES = Object.keys(FAULTS) as Fault[];

const LIST = new Intl.ListFormat("en-GB");

/** @param leaderlessMs how long the cluster has been seen without a leader */
export function healthOf(cluster: ClusterBody, leaderlessMs = 0): Health {
  const { members } = cluster;
  const { leader, term } = leaderOf(cluster);
  const faults = describeFaults(members);
  const voters = members.filter(({ role }) => role === "voter");
  const working = voters.filter(isWorking).length;
  const quorum = Math.floor(voters.length / 2) + 1;
  const count = `Working voters: ${working} of ${voters.length}; a quorum is ${quorum}.`;
  if (leader === 0 && working < quorum) {
    const remedy =
      "Bring these nodes back, or repair the network. If they are lost for good, see “metalraft help recover”.";
    return { level: "alarm", headline: `${faults}: no quorum`, detail: `Writes fail here. ${count} ${remedy}` };
  }
  if (leader === 0 && leaderlessMs >= MAX_LEADERLESS_MS) {
    return {
      level: "alarm",
      headline: `No leader for ${Math.floor(leaderlessMs / 1000)} s: writes fail`,
      detail: "A quorum responds, but elects no leader. Check the network between the Raft ports, and the nodes' logs.",
    };
  }
  const leads =
    leader === 0 ? "There is no leader: writes wait for an election." : `Node ${leader} leads in term ${term}.`;
  if (members.some(({ status }) => status?.corrupt)) {
    const remedy = "Replace each node with a wrong state, and keep its directory: see “metalraft help replace”.";
    return { level: "alarm", headline: faults, detail: `${leads} ${remedy}` };
  }
  if (faults !== "") {
    const margin = working === quorum ? " One more failure stops all writes." : "";
    return { level: "warning", headline: faults, detail: `${leads} ${count}${margin}` };
  }
  const detail = members.length === 1 ? "It is the only member." : `All ${members.length} members answer.`;
  return { level: leader === 0 ? "warning" : "healthy", headline: leads, detail };
}

/** A few words on a member's worst fault; undefined if it has none. */
export function faultLabelOf(member: Member): string | undefined {
  const fault = faultOf(member);
  return fault === undefined ? undefined : FAULTS[fault].label;
}

/** The leader of the latest term that a working member reports; 0 if there is none. */
export function leaderOf({ members }: ClusterBody): { readonly leader: number; readonly term: number } {
  const known = members.filter(isWorking).flatMap(({ status }) => status ?? []);
  const latest = Math.max(0, ...known.map(({ term }) => term));
  return { leader: known.find(({ leader, term }) => term === latest && leader !== 0)?.leader ?? 0, term: latest };
}

function faultOf({ status }: Member): Fault | undefined {
  return FAULT_NAMES.find((fault) => (fault === "unreachable" ? status === null : status?.[fault]));
}

/** Whether a member takes part in Raft. A damaged one may: it stops only if it finds the damage at its start. */
function isWorking({ status }: Member): boolean {
  return status !== null && !status.diskHangs && (status.running || !status.diskDamaged);
}

/** Such as "Nodes 2 and 3 are unreachable; node 1 has a damaged disk"; empty without faults. */
function describeFaults(members: readonly Member[]): string {
  const sentences = FAULT_NAMES.flatMap((fault) => {
    const ids = members.filter((member) => faultOf(member) === fault).map(({ id }) => String(id));
    if (ids.length === 0) return [];
    return ids.length === 1 ? `node ${ids[0]} ${FAULTS[fault].one}` : `nodes ${LIST.format(ids)} ${FAULTS[fault].many}`;
  });
  return sentences.join("; ").replace(/^n/, "N");
}
