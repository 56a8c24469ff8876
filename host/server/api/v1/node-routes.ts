/** The routes for a node's own status, metrics, liveness and readiness. These requests are never forwarded. */

import { type MemberBody, STATUS_PATH } from "../../../client/admin-body.js";
import { jsonResponse } from "../../../http/response.js";
import { checkReadiness } from "../../../member/readiness.js";
import type { UpgradeStatus } from "../../../member/upgrade-status.js";
import type { NodeStatus } from "../../../node/raft-node.js";
import { membersBody } from "../../../port/cluster/admin-members.js";
import { type AdministeredNode, isWitness } from "../../../port/cluster/served-node.js";
import type { Metrics } from "../../../port/metrics.js";
import type { Route } from "../../../port/net/http/route.js";
import { plain, probeRoutes } from "../../../port/routes/probes.js";
import type { WalStats } from "../../../storage/wal/wal.js";
import { formatCluster, NO_IDENTITY } from "../../../transport/cluster-identity.js";
import type { TransportStats } from "../../../transport/stats.js";
import type { LocalState } from "./local-state.js";

/** The parts of a node from which its status and metrics are read. */
export interface NodeSources {
  status(): NodeStatus;
  transport(): TransportStats;
  storage(): WalStats;
  readonly upgrade?: (() => UpgradeStatus) | undefined;
}

interface NodeRoutesOptions extends NodeSources {
  /** Number of keys in the state machine. */
  readonly keys: () => number;
  readonly node: AdministeredNode;
  readonly cluster: bigint;
  readonly identity: () => bigint;
  readonly metrics: Metrics;
  readonly local: Pick<LocalState, "isPartial">;
}

/** The response to `GET /v1/status`. */
export interface StatusBody extends NodeStatus, Partial<UpgradeStatus> {
  /** The cluster's id, as 0x and 16 hexadecimal digits. */
  readonly cluster: string;
  /** The cluster's random identity, as 0x and 16 hexadecimal digits. Undefined until this node has learned it. */
  readonly identity: string | undefined;
  /** The members known to this node. */
  readonly members: readonly MemberBody[];
  /** Number of keys in this node's state machine. */
  readonly keys: number;
  /** Whether this node's files have damage that is not repaired yet. */
  readonly diskDamaged: boolean;
  /** Whether this node's state differs from a majority's. */
  readonly corrupt: boolean;
  readonly transport: TransportStats;
  readonly storage: WalStats;
}

export function nodeRoutes(options: NodeRoutesOptions): Route[] {
  const { local, metrics, node } = options;
  return [
    {
      name: "status",
      path: STATUS_PATH,
      access: "users",
      methods: { GET: plain(() => jsonResponse(200, statusBody(options))) },
    },
    ...probeRoutes({
      metrics,
      metricsAccess: "users",
      checkReadiness: () => checkReadiness(node, !local.isPartial || isWitness(node)),
    }),
  ];
}

export function statusBody({
  cluster,
  identity,
  keys,
  node,
  status,
  storage,
  transport,
  upgrade,
}: NodeRoutesOptions): StatusBody {
  return {
    ...status(),
    ...upgrade?.(),
    cluster: formatCluster(cluster),
    identity: identity() === NO_IDENTITY ? undefined : formatCluster(identity()),
    members: membersBody(node).members,
    keys: keys(),
    diskDamaged: node.health.isDamaged,
    corrupt: node.isCorrupt,
    transport: transport(),
    storage: storage(),
  };
}
