/** Converts a running cluster to the picture's form. Its messages and timers cannot be observed, so it has none. */

import type { ClusterBody } from "../../../../host/server/cluster/cluster-body.js";
import type { NodeView, RoleWord } from "../../scene/scene.js";
import type { Picture } from "../cluster/cluster.js";

const ROLES: Readonly<Record<string, RoleWord>> = {
  LEADER: "leader",
  CANDIDATE: "candidate",
  PRE_CANDIDATE: "pre-candidate",
};

type Member = ClusterBody["members"][number];

export function pictureOf({ members }: ClusterBody): Picture {
  return { nodes: members.map(nodeOf), messages: [], links: [], tick: 0 };
}

function nodeOf({ id, role, status, witness }: Member): NodeView {
  const { applied = 0, commit = 0, lastIndex = 0, leader = 0, snapshotIndex = 0, term = 0 } = status ?? {};
  const durable = status?.durable ?? lastIndex;
  return {
    id,
    term,
    leader,
    commit,
    applied,
    durable,
    witness,
    up: status !== null,
    role: ROLES[status?.role ?? ""] ?? "follower",
    member: true,
    learner: role === "learner",
    last: lastIndex,
    snapshot: snapshotIndex,
    first: snapshotIndex + 1,
    writes: durable < lastIndex ? 1 : 0,
    transferTarget: status?.transferTarget ?? 0,
    lost: false,
    paused: false,
    failure: null,
    vote: 0,
    reads: 0,
    timer: null,
    entries: [],
    state: [],
  };
}
