/** The resources of the administration: members, transfers of leadership, snapshots. See admin-body.ts for their JSON. */

import * as v from "#included/valibot";
import { reasonOf } from "../../base/fs-errors.js";
import {
  MEMBERS_PATH,
  type MembersBody,
  memberChangeSchema,
  newMemberSchema,
  SNAPSHOT_PATH,
  type SnapshotTakenBody,
  TRANSFER_PATH,
  transferSchema,
  wantedMembersSchema,
} from "../../client/admin-body.js";
import { BASE_HEADER } from "../../client/headers.js";
import { badRequest } from "../../http/http-error.js";
import { type BufferedResponse, jsonResponse } from "../../http/response.js";
import { formatCluster, NO_IDENTITY } from "../../transport/cluster-identity.js";
import { exactly, membersBody, withChange, withMember, withoutMember } from "../cluster/admin-members.js";
import { type Administration, type Asked, type Edit, refusing } from "../cluster/administration.js";
import type { AdministeredNode } from "../cluster/served-node.js";
import { describeIssue } from "../net/http/json-error.js";
import { expectParameters, memberId } from "../net/http/request-target.js";
import type { RequestContext, Route } from "../net/http/route.js";

/** The longest JSON of a request: the maximum number of members, with long addresses. */
const MAX_BODY_BYTES = 64 << 10;
const MEMBER_PREFIX = `${MEMBERS_PATH}/`;

interface AdminRoutesOptions {
  readonly node: AdministeredNode;
  readonly administration: Administration;
  /** The cluster's identity, as far as this node knows it. */
  readonly identity: () => bigint;
}

export function adminRoutes(options: AdminRoutesOptions): Route[] {
  const routes = new AdminRoutes(options);
  return [
    {
      name: "members",
      access: "users",
      path: MEMBERS_PATH,
      methods: {
        GET: (context) => routes.members(context),
        POST: (context) => routes.add(context),
        PUT: (context) => routes.put(context),
      },
    },
    {
      name: "member",
      path: MEMBER_PREFIX,
      methods: {
        PATCH: (context) => routes.patch(context),
        DELETE: (context) => routes.delete(context),
      },
    },
    { name: "transfer", path: TRANSFER_PATH, methods: { POST: (context) => routes.transfer(context) } },
    { name: "snapshot", path: SNAPSHOT_PATH, methods: { POST: (context) => routes.snapshot(context) } },
  ];
}

class AdminRoutes {
  constructor(private readonly options: AdminRoutesOptions) {}

  /** The members according to the leader, or to this node. */
  members(context: RequestContext): Promise<BufferedResponse> | BufferedResponse {
    const { query } = context.target;
    expectParameters(query, ["consistency"]);
    const consistency = query.get("consistency") ?? "leader";
    if (consistency === "local") return this.#membersResponse(membersBody(this.options.node));
    if (consistency !== "leader") {
      throw badRequest(
        `consistency=${JSON.stringify(consistency)} is not known here: use leader (the default) or local`,
      );
    }
    return this.options.administration.members(asked(context)).then((members) => this.#membersResponse(members));
  }

  /** Adds the cluster's identity to the members, so a client can tell that the addresses still lead to this cluster. */
  #membersResponse(members: MembersBody): BufferedResponse {
    const identity = this.options.identity();
    return jsonResponse(200, identity === NO_IDENTITY ? members : { ...members, identity: formatCluster(identity) });
  }

  async add(context: RequestContext): Promise<BufferedResponse> {
    const [wanted, body] = await readJson(context, newMemberSchema);
    return this.#change(context, body, (members) => withMember(members, wanted));
  }

  async put(context: RequestContext): Promise<BufferedResponse> {
    const [wanted, body] = await readJson(context, wantedMembersSchema);
    return this.#change(context, body, (members) => exactly(members, wanted.members), ["force"]);
  }

  async patch(context: RequestContext): Promise<BufferedResponse> {
    const id = memberId(context.target.path.slice(MEMBER_PREFIX.length));
    const [change, body] = await readJson(context, memberChangeSchema);
    return this.#change(context, body, (members) => withChange(members, id, change));
  }

  async delete(context: RequestContext): Promise<BufferedResponse> {
    const id = memberId(context.target.path.slice(MEMBER_PREFIX.length));
    return this.#change(context, undefined, (members) => withoutMember(members, id), ["force"]);
  }

  async transfer(context: RequestContext): Promise<BufferedResponse> {
    const [{ to }, body] = await readJson(context, transferSchema);
    expectParameters(context.target.query, []);
    return jsonResponse(200, await this.options.administration.transfer(asked(context, body), to));
  }

  /** Takes a snapshot on this node, whether it leads or not. */
  async snapshot(context: RequestContext): Promise<BufferedResponse> {
    await readJson(context, v.strictObject({}));
    const { node } = this.options;
    const { index, term } = await refusing(() => node.snapshot());
    return jsonResponse(200, { id: node.status.id, index, term } satisfies SnapshotTakenBody);
  }

  async #change(
    context: RequestContext,
    body: Buffer | undefined,
    edit: Edit,
    parameters: readonly string[] = [],
  ): Promise<BufferedResponse> {
    expectParameters(context.target.query, parameters);
    return jsonResponse(200, await this.options.administration.change(asked(context, body), edit, isForced(context)));
  }
}

export async function readJson<Output>(
  context: RequestContext,
  schema: v.GenericSchema<unknown, Output>,
): Promise<readonly [Output, Buffer]> {
  const body = await context.readBody({ what: "the JSON", maxBytes: MAX_BODY_BYTES });
  return [parse(schema, body), body];
}

function asked(context: RequestContext, body: Uint8Array = new Uint8Array(0)): Asked {
  const { method, url } = context;
  return { request: { method, target: url, body, idempotencyKey: undefined, base: baseOf(context) }, origin: context };
}

function baseOf(context: RequestContext): number | undefined {
  const text = context.header(BASE_HEADER);
  if (text === undefined) return undefined;
  if (/^\d{1,16}$/.test(text)) return Number(text);
  throw badRequest(`${BASE_HEADER} is ${JSON.stringify(text)}: give the index that GET ${MEMBERS_PATH} has shown`);
}

/** Whether a voter may be removed although no majority of the others answers. */
function isForced({ target: { query } }: RequestContext): boolean {
  const value = query.get("force") ?? "false";
  if (value !== "true" && value !== "false") throw badRequest(`force=${JSON.stringify(value)} is not known: use true`);
  return value === "true";
}

function parse<Output>(schema: v.GenericSchema<unknown, Output>, body: Buffer): Output {
  let json: unknown;
  try {
    json = JSON.parse(body.length === 0 ? "{}" : body.toString("utf8"));
  } catch (error) {
    throw badRequest(`the body is not JSON: ${reasonOf(error)}`);
  }
  const result = v.safeParse(schema, json);
  if (result.success) return result.output;
  const [issue] = result.issues;
  throw badRequest(`${v.getDotPath(issue) === null ? "the body: " : ""}${describeIssue(issue)}`);
}
