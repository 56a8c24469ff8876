/** The routes for a node's own status, metrics, liveness and readiness. These requests are never forwarded. */

import { type MemberBody, STATUS_PATH } from "../../../client/admin-body.js";
import { type BufferedResponse, jsonResponse, textResponse } from "../../../http/response.js";
import { checkReadiness } from "../../../member/readiness.js";
import type { NodeStatus } from "../../../node/raft-node.js";
import { membersBody } from "../../../port/cluster/admin-members.js";
import { type AdministeredNode, isWitness } from "../../../port/cluster/served-node.js";
import type { Metrics } from "../../../port/metrics.js";
import { expectParameters } from "../../../port/net/http/request-target.js";
import type { Handler, Route, RouteAccess } from "../../../port/net/http/route.js";
import type { WalStats } from "../../../storage/wal/wal.js";
import { formatCluster, NO_IDENTITY } from "../../../transport/cluster-identity.js";
import type { TransportStats } from "../../../transport/stats.js";
import type { LocalState } from "./local-state.js";

/** The parts of a node from which its status and metrics are read. */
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

/** @returns why a probe fails; undefined if it passes */
type Check = () => string | undefined;

interface ProbeOptions {
  readonly metrics: Metrics;
  readonly metricsAccess: RouteAccess;
  readonly checkReadiness: Check;
  readonly checkLiveness?: Check;
}

/** The metrics and probes of a server or a replica. */
export function probeRoutes({ checkLiveness, checkReadiness, metrics, metricsAccess }: ProbeOptions): Route[] {
  const open = (name: string, GET: Handler): Route => ({
    name,
    path: `/${name}`,
    access: "everybody",
    methods: { GET },
  });
  return [
    {
      name: "metrics",
      path: "/metrics",
      access: metricsAccess,
      methods: { GET: plain(async () => textResponse(200, await metrics.text(), metrics.contentType)) },
    },
    open(
      "healthz",
      plain(() => verdict(checkLiveness?.(), "ok")),
    ),
    open(
      "readyz",
      probe((isVerbose) => verdict(checkReadiness(), isVerbose ? "[+]ready ok\nok" : "ready")),
    ),
    open(
      "livez",
      probe((isVerbose) => verdict(checkLiveness?.(), isVerbose ? "[+]process ok\nok" : "ok")),
    ),
  ];
}

function verdict(problem: string | undefined, success: string): BufferedResponse {
  return textResponse(problem === undefined ? 200 : 503, `${problem ?? success}\n`);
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
