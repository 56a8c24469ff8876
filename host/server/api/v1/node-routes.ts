/** The routes for a node's own status, metrics, liveness and readiness. These requests are never forwarded. */

import type { MemberBody } from "../../../client/admin-body.js";
import { MemberRole } from "../../../core/abi.js";
import type { NodeStatus } from "../../../node/raft-node.js";
import type { WalStats } from "../../../storage/wal/wal.js";
import { formatCluster, NO_IDENTITY } from "../../../transport/cluster-identity.js";
import type { TransportStats } from "../../../transport/stats.js";
import { membersBody } from "../../cluster/admin-members.js";
import { type AdministeredNode, isWitness } from "../../cluster/served-node.js";
import { expectParameters } from "../../net/http/request-target.js";
import { type BufferedResponse, jsonResponse, textResponse } from "../../net/http/response.js";
import type { Handler, Route } from "../../net/http/route.js";
import type { Metrics } from "../../observe/metrics.js";
import type { LocalState } from "./local-state.js";

/** How many committed entries a ready node may still have to apply: this takes it a moment. */
const MAX_READY_LAG = 1024;

/** The sources of the numbers. */
export interface NodeSources {
  status(): NodeStatus;
  transport(): TransportStats;
  storage(): WalStats;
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

/** The parameters of probes made for etcd: to list the checks, and to leave some out. There is only one check here. */
const PROBE_PARAMETERS = ["verbose", "exclude"];

/** The response to `GET /v1/status`. */
export interface StatusBody extends NodeStatus {
  /** 16 hexadecimal digits after 0x. */
  readonly cluster: string;
  /** The cluster's drawn identity, in the same form; left out until this node has learned it. */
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
  const { metrics } = options;
  return [
    {
      name: "status",
      path: "/v1/status",
      access: "users",
      methods: { GET: plain(() => jsonResponse(200, statusBody(options))) },
    },
    {
      name: "metrics",
      path: "/metrics",
      access: "users",
      methods: { GET: plain(async () => textResponse(200, await metrics.text(), metrics.contentType)) },
    },
    {
      name: "healthz",
      path: "/healthz",
      access: "everybody",
      methods: { GET: plain(() => textResponse(200, "ok\n")) },
    },
    {
      name: "readyz",
      path: "/readyz",
      access: "everybody",
      methods: { GET: probe((isVerbose) => readiness(options, isVerbose)) },
    },
    {
      name: "livez",
      path: "/livez",
      access: "everybody",
      methods: { GET: probe((isVerbose) => textResponse(200, isVerbose ? "[+]process ok\nok\n" : "ok\n")) },
    },
  ];
}

/** A handler of a resource without parameters. */
function plain(respond: () => Promise<BufferedResponse> | BufferedResponse): Handler {
  return ({ target }) => {
    expectParameters(target.query, []);
    return respond();
  };
}

function probe(respond: (isVerbose: boolean) => BufferedResponse): Handler {
  return ({ target: { query } }) => {
    expectParameters(query, PROBE_PARAMETERS);
    return respond(query.has("verbose"));
  };
}

export function statusBody({
  cluster,
  identity,
  keys,
  node,
  status,
  storage,
  transport,
}: NodeRoutesOptions): StatusBody {
  return {
    ...status(),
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

/**
 * Ready: the disk accepts writes, and the node knows a leader, has caught up with it since its start, and has applied
 * nearly everything that it knows to be committed. A future voter is one by then: a rolling replacement waits until
 * each node is ready, and the cluster has to bear the loss of the next.
 */
function readiness({ local, node, status }: NodeRoutesOptions, isVerbose: boolean): BufferedResponse {
  const { applied, commit, diskHangs, leader } = status();
  if (diskHangs) return textResponse(503, "the disk hangs: nothing that is written becomes durable\n");
  if (node.isCorrupt) return textResponse(503, "this node's state differs from that of the other members\n");
  if (node.health.isDamaged && !status().running)
    return textResponse(503, "this node waits for the repair of its disk\n");
  if (leader === 0) return textResponse(503, "no leader is known\n");
  if (local.isPartial && !isWitness(node)) return textResponse(503, "this node is still catching up with the leader\n");
  if ((node.roles() & MemberRole.PROMOTE) !== 0) return textResponse(503, "this node is no voter yet\n");
  const lag = commit - applied;
  if (lag > MAX_READY_LAG) return textResponse(503, `${lag} committed entries are still to be applied\n`);
  return textResponse(200, isVerbose ? "[+]ready ok\nok\n" : "ready\n");
}
