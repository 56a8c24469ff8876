/** Requests between the nodes of a cluster for the store (see service/node-backend.ts). */

import { badRequest, unavailable } from "../../../http/http-error.js";
import { type BufferedResponse, jsonResponse } from "../../../http/response.js";
import { unguarded } from "../../../kv/guard.js";
import { CLUSTER_VERSION, decodeRequest, StoreRequestError } from "../../../kv/request.js";
import { WRITE_HINT } from "../../../port/cluster/cluster-error.js";
import type { LeaderRouter } from "../../../port/cluster/leader-router.js";
import type { AdministeredNode } from "../../../port/cluster/served-node.js";
import {
  ACCESS_PATH,
  LEASE_PATH,
  MEMBER_PATH,
  REQUESTS_PATH,
  VERSION_PATH,
} from "../../../port/net/http/forwarded-paths.js";
import { expectParameters, memberId } from "../../../port/net/http/request-target.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import type { AccessControl } from "../../auth/access-control.js";
import type { RemoteAuthorizer } from "../../auth/remote-authorizer.js";
import { LOGIN, ROOT_ROLE } from "../../auth/required-permissions.js";
import type { NodeBackend } from "../../service/node-backend.js";
import { permit, withStore } from "../v1/errors.js";
import { leaseIdOf } from "../v1/lease-routes.js";

interface StoreRoutesOptions {
  readonly node: Pick<AdministeredNode, "configuration" | "status">;
  readonly backend: NodeBackend;
  readonly router: LeaderRouter;
  readonly maxCommandBytes: number;
  readonly access: AccessControl;
  /** The seconds that a lease has left on this node's clock. */
  readonly leaseLeft: (id: bigint) => number | undefined;
  readonly remoteAuthorizer?: Pick<RemoteAuthorizer, "isDoubtful"> | undefined;
}

export function storeRoutes(options: StoreRoutesOptions): Route[] {
  return [
    {
      name: "level",
      path: VERSION_PATH,
      access: "everybody",
      methods: { GET: () => jsonResponse(200, { level: CLUSTER_VERSION }) },
    },
    {
      name: "access",
      path: ACCESS_PATH,
      access: "everybody",
      methods: { GET: (context) => decide(options, context) },
    },
    {
      name: "membership",
      path: MEMBER_PATH,
      access: "everybody",
      methods: { GET: (context) => membership(options, context) },
    },
    { name: "lease-left", path: LEASE_PATH, methods: { GET: (context) => leaseLeft(options, context) } },
    { name: "requests", path: REQUESTS_PATH, methods: { POST: (context) => take(options, context) } },
  ];
}

/** Authorizes a caller for another node. */
async function decide(
  { access, backend, node, remoteAuthorizer }: StoreRoutesOptions,
  context: RequestContext,
): Promise<BufferedResponse> {
  const { caller, deadline, target } = context;
  expectParameters(target.query, ["role"]);
  if (remoteAuthorizer?.isDoubtful === true)
    throw unavailable("not ready", "this node does not know the users, either");
  const required = target.query.get("role") === "root" ? ROOT_ROLE : LOGIN;
  const hasUsers = async () => (await permit(access, () => [required], { caller, deadline })).revision > 0;
  if (await hasUsers()) return jsonResponse(200, { users: true });
  // Users may have been turned on while this node was cut off.
  if (node.status.leader === 0) throw unavailable("no leader", "this node hears from nobody, either");
  await withStore(() => backend.read("linearizable", { deadline, signal: undefined }));
  return jsonResponse(200, { users: await hasUsers() });
}

/** Whether a node belongs to the latest configuration that is known here to be committed. */
function membership({ node }: StoreRoutesOptions, { target }: RequestContext): BufferedResponse {
  expectParameters(target.query, ["id"]);
  const id = memberId(target.query.get("id") ?? "");
  const { index, members, pending } = node.configuration();
  if (node.status.leader === 0) throw unavailable("no leader", "this node hears from nobody, either");
  if (pending) throw unavailable("change pending", "the members are changing");
  return jsonResponse(200, { member: members.some((member) => member.id === id), index });
}

function leaseLeft(options: StoreRoutesOptions, { target }: RequestContext): BufferedResponse {
  expectParameters(target.query, ["id"]);
  return jsonResponse(200, { left: options.leaseLeft(leaseIdOf(target.query.get("id") ?? "")) });
}

/** Puts a request into the log, if this node leads. */
async function take(
  { backend, router, maxCommandBytes }: StoreRoutesOptions,
  context: RequestContext,
): Promise<BufferedResponse> {
  const body = await context.readBody({ what: "the request", maxBytes: maxCommandBytes });
  checkRequest(body);
  const { method, url } = context;
  const work = {
    act: () => backend.take(body),
    effect: "again" as const,
    isDoneHere: () => false,
    hint: WRITE_HINT,
    request: { method, target: url, body, idempotencyKey: undefined },
    origin: context,
  };
  const { index } = await router.call<{ index: number }>(work, (json) => json as { index: number });
  return jsonResponse(200, { index });
}

function checkRequest(body: Uint8Array): void {
  try {
    const { asked } = decodeRequest(unguarded(body).entry);
    if (asked.kind === "expire") throw badRequest("only the leader decides that a lease has expired");
  } catch (error) {
    if (error instanceof StoreRequestError)
      throw badRequest(`the body is not a request to the store: ${error.message}`);
    throw error;
  }
}
