/** etcd's routes `/version` and `/health`. */

import { reasonOf } from "../../../base/fs-errors.js";
import { jsonResponse } from "../../../http/response.js";
import { THIS_NODE } from "../../../port/net/caller.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import type { StoreService } from "../../service/store-service.js";
import { ETCD_CLUSTER_VERSION, ETCD_VERSION } from "./version.js";

export function systemRoutes(store: StoreService): Route[] {
  const version = { etcdserver: ETCD_VERSION, etcdcluster: ETCD_CLUSTER_VERSION, storage: ETCD_CLUSTER_VERSION };
  const health = async ({ deadline, target: { query } }: RequestContext) => {
    const reason = await checkHealth(store, query, deadline);
    return jsonResponse(reason === "" ? 200 : 503, { health: String(reason === ""), reason });
  };
  return [
    { name: "version", path: "/version", access: "everybody", methods: { GET: () => jsonResponse(200, version) } },
    { name: "health", path: "/health", access: "everybody", methods: { GET: health } },
  ];
}

/** The reason why the node is unhealthy, or "". `serializable` checks only this node; `exclude` ignores an alarm. */
async function checkHealth(store: StoreService, query: URLSearchParams, deadline: number): Promise<string> {
  const isFull = store.checkSpace() !== undefined;
  if (isFull && !query.getAll("exclude").includes("NOSPACE")) return "ALARM NOSPACE";
  // The other members go on serving.
  const isCorrupt = store.corruptMembers().includes(store.status().header.member);
  if (isCorrupt && !query.getAll("exclude").includes("CORRUPT")) return "ALARM CORRUPT";
  const isLocal = query.get("serializable") === "true";
  if (!isLocal && store.status().leader === 0) return "RAFT NO LEADER";
  const freshness = isLocal ? "serializable" : "linearizable";
  try {
    await store.range({ key: Buffer.from("health"), countOnly: true }, { caller: THIS_NODE, deadline, freshness });
    return "";
  } catch (error) {
    return `RANGE ERROR:${reasonOf(error)}`;
  }
}
