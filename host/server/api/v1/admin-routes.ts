/** The resources of the administration: members, transfers of leadership, snapshots. See admin-body.ts for their JSON. */

import * as v from "#included/valibot";
import { reasonOf } from "../../../base/fs-errors.js";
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
} from "../../../client/admin-body.js";
import { formatCluster, NO_IDENTITY } from "../../../transport/cluster-identity.js";
import { exactly, membersBody, withChange, withMember, withoutMember } from "../../cluster/admin-members.js";
import {
  Administration,
  type AdministrationOptions,
  type Asked,
  type Edit,
  refusing,
} from "../../cluster/administration.js";
import type { Outcome } from "../../cluster/leader-router.js";
import { badRequest } from "../../net/http/http-error.js";
import { describeIssue } from "../../net/http/json-problem.js";
import { expectParameters, memberId } from "../../net/http/request-target.js";
import { type Answer, jsonAnswer } from "../../net/http/response.js";
import type { RequestContext, Route } from "../../net/http/route.js";

/** The longest JSON of a request: the maximum number of members, with long addresses. */
const MAX_BODY_BYTES = 64 << 10;
const MEMBER_PREFIX = `${MEMBERS_PATH}/`;

interface AdminRoutesOptions extends AdministrationOptions {
  /** That of other protocols; by default, one of its own. */
  readonly administration?: Administration | undefined;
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
        GET: (exchange) => routes.members(exchange),
        POST: (exchange) => routes.add(exchange),
        PUT: (exchange) => routes.put(exchange),
      },
    },
    {
      name: "member",
      path: MEMBER_PREFIX,
      methods: {
        PATCH: (exchange) => routes.patch(exchange),
        DELETE: (exchange) => routes.delete(exchange),
      },
    },
    { name: "transfer", path: TRANSFER_PATH, methods: { POST: (exchange) => routes.transfer(exchange) } },
    { name: "snapshot", path: SNAPSHOT_PATH, methods: { POST: (exchange) => routes.snapshot(exchange) } },
  ];
}

class AdminRoutes {
  readonly #administration: Administration;

  constructor(private readonly options: AdminRoutesOptions) {
    this.#administration = options.administration ?? new Administration(options);
  }

  /** The members according to the leader, or to this node. */
  members(exchange: RequestContext): Promise<Answer> | Answer {
    const { query } = exchange.target;
    expectParameters(query, ["consistency"]);
    const consistency = query.get("consistency") ?? "leader";
    if (consistency === "local") return this.#membersAnswer(membersBody(this.options.node));
    if (consistency !== "leader") {
      throw badRequest(
        `consistency=${JSON.stringify(consistency)} is not known here: use leader (the default) or local`,
      );
    }
    return this.#administration
      .members(asked(exchange))
      .then((done) => (done.kind === "forwarded" ? done.response : this.#membersAnswer(done.result)));
  }

  /** With the identity, so that a client can tell whether these addresses still lead to this cluster. */
  #membersAnswer(members: MembersBody): Answer {
    const identity = this.options.identity();
    return jsonAnswer(200, identity === NO_IDENTITY ? members : { ...members, identity: formatCluster(identity) });
  }

  async add(exchange: RequestContext): Promise<Answer> {
    const [wanted, body] = await this.#readJson(exchange, newMemberSchema);
    return this.#change(exchange, body, (members) => withMember(members, wanted));
  }

  async put(exchange: RequestContext): Promise<Answer> {
    const [wanted, body] = await this.#readJson(exchange, wantedMembersSchema);
    return this.#change(exchange, body, (members) => exactly(members, wanted.members), ["force"]);
  }

  async patch(exchange: RequestContext): Promise<Answer> {
    const id = memberId(exchange.target.path.slice(MEMBER_PREFIX.length));
    const [change, body] = await this.#readJson(exchange, memberChangeSchema);
    return this.#change(exchange, body, (members) => withChange(members, id, change));
  }

  async delete(exchange: RequestContext): Promise<Answer> {
    const id = memberId(exchange.target.path.slice(MEMBER_PREFIX.length));
    return this.#change(exchange, undefined, (members) => withoutMember(members, id), ["force"]);
  }

  async transfer(exchange: RequestContext): Promise<Answer> {
    const [{ to }, body] = await this.#readJson(exchange, transferSchema);
    expectParameters(exchange.target.query, []);
    return answered(this.#administration.transfer(asked(exchange, body), to));
  }

  /** On this node, whether it leads or not. */
  async snapshot(exchange: RequestContext): Promise<Answer> {
    await this.#readJson(exchange, v.strictObject({}));
    const { node } = this.options;
    const { index, term } = await refusing(() => node.snapshot());
    return jsonAnswer(200, { id: node.status.id, index, term } satisfies SnapshotTakenBody);
  }

  #change(
    exchange: RequestContext,
    body: Buffer | undefined,
    edit: Edit,
    parameters: readonly string[] = [],
  ): Promise<Answer> {
    expectParameters(exchange.target.query, parameters);
    return answered(this.#administration.change(asked(exchange, body), edit, isForced(exchange)));
  }

  async #readJson<Output>(
    exchange: RequestContext,
    schema: v.GenericSchema<unknown, Output>,
  ): Promise<readonly [Output, Buffer]> {
    const body = await exchange.readBody({ what: "the JSON", maxBytes: MAX_BODY_BYTES });
    return [parse(schema, body), body];
  }
}

function asked(exchange: RequestContext, body: Uint8Array = new Uint8Array(0)): Asked {
  const { method, url } = exchange;
  return { request: { method, target: url, body, idempotencyKey: undefined }, origin: exchange };
}

async function answered(outcome: Promise<Outcome<unknown>>): Promise<Answer> {
  const done = await outcome;
  return done.kind === "forwarded" ? done.response : jsonAnswer(200, done.result);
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
