/** The route for the status of the whole cluster. This node asks every member, so a user needs to reach only one. */

import { jsonResponse } from "../../../http/response.js";
import { type AdministeredNode, httpAddressOf } from "../../../port/cluster/served-node.js";
import type { Caller } from "../../../port/net/caller.js";
import { expectParameters } from "../../../port/net/http/request-target.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import { CLUSTER_PATH, type ClusterBody } from "../../cluster/cluster-body.js";
import type { ClusterKind } from "../../cluster/cluster-kind.js";
import { type Forwarder, question } from "../../cluster/forwarder.js";
import type { LeaderHistory } from "../../cluster/leader-history.js";
import type { StatusBody } from "./node-routes.js";

/** The time limit for a member's status, in ms. It is short, so that a user soon sees that a member is down. */
const TIMEOUT_MS = 1000;

interface ClusterRouteOptions {
  readonly node: AdministeredNode;
  readonly forwarder: Forwarder;
  readonly kind: ClusterKind;
  readonly leaders: LeaderHistory;
  /** The clock of requests' deadlines. */
  readonly now: () => number;
  readonly status: () => StatusBody;
}

/** A member's status as received; its reader validates it. */
type Told = { readonly status: unknown; readonly problem: null } | { readonly status: null; readonly problem: string };

type Body = Omit<ClusterBody, "members"> & {
  readonly members: readonly (Omit<ClusterBody["members"][number], "status" | "problem"> & Told)[];
};

export function clusterRoute(options: ClusterRouteOptions): Route {
  const look = async ({ caller, deadline, target }: RequestContext) => {
    expectParameters(target.query, []);
    const own = options.status();
    const timeoutMs = Math.min(TIMEOUT_MS, deadline - options.now());
    const members = await Promise.all(
      own.members.map(async ({ http, id, role, witness }) => {
        const told = id === own.id ? { status: own, problem: null } : await ask(options, id, timeoutMs, caller);
        return { id, role, witness, http, ...told };
      }),
    );
    const { cluster, id: node, joint } = own;
    return jsonResponse(200, { cluster, node, joint, members, leaders: options.leaders.changes } satisfies Body);
  };
  return { name: "cluster", path: CLUSTER_PATH, access: "users", methods: { GET: look } };
}

async function ask(
  { forwarder, kind, node }: ClusterRouteOptions,
  id: number,
  timeoutMs: number,
  caller: Caller,
): Promise<Told> {
  const address = httpAddressOf(node, id);
  if (address === undefined) return kind.statusOf(id, timeoutMs);
  const request = question("/v1/status");
  const outcome = await forwarder.send(address, request, timeoutMs, caller);
  if (outcome.kind !== "answer") return { status: null, problem: "it does not answer" };
  const { body, status: code } = outcome.response;
  if (code !== 200) return { status: null, problem: `it answers ${code}` };
  const status = parse(body.toString("utf8"));
  if (status?.id === id) return { status, problem: null };
  return { status: null, problem: status === null ? "it answers something else" : `node ${status.id} answers there` };
}

function parse(text: string): { readonly id?: unknown } | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" ? value : null;
  } catch {
    return null;
  }
}
