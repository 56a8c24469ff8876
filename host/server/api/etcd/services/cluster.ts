/** etcd's service "Cluster": listing and changing the members. */

import { MEMBERS_PATH, type MemberBody, type MemberChange, type NewMember } from "../../../../client/admin-body.js";
import { withChange, withMember, withoutMember } from "../../../../port/cluster/admin-members.js";
import type { Administration, Edit } from "../../../../port/cluster/administration.js";
import { TransportError } from "../../../../traits/transport.js";
import { parseAddress } from "../../../../transport/address.js";
import type { Call } from "../../../grpc/call.js";
import { implement, type Method } from "../../../grpc/method.js";
import { Code } from "../../../grpc/status.js";
import type { Draft } from "../../../protobuf/codec.js";
import { etcdError } from "../errors.js";
import { ClusterService, type Member } from "../messages.js";
import type { Context } from "./context.js";

/** The lowest generated member id. It is high, so that it does not collide with an id that a person chose. */
const FIRST_ID = 2 ** 16;
const MAX_ID = 2 ** 32;

export function clusterMethods(context: Context, administration: Administration): Method[] {
  const cluster = new Cluster(context, administration);
  return implement(ClusterService, {
    MemberList: async (_, call) => cluster.respond(call),
    MemberAdd: async ({ isLearner, peerURLs }, call) => {
      const id = FIRST_ID + Math.floor(context.store.runtime.random() * (MAX_ID - FIRST_ID));
      const wanted = { id, ...addressesOf(peerURLs), role: isLearner ? "learner" : "voter" } as const;
      const member: NewMember = { ...wanted, witness: false, priority: 0 };
      await cluster.change(call, "POST", MEMBERS_PATH, member, (members) => withMember(members, member));
      const response = await cluster.respond(call);
      return { ...response, member: response.members.find(({ ID }) => ID === BigInt(id)) };
    },
    MemberRemove: async ({ ID }, call) => {
      const id = memberOf(ID);
      await cluster.change(call, "DELETE", `${MEMBERS_PATH}/${id}`, undefined, (members) => withoutMember(members, id));
      return cluster.respond(call);
    },
    MemberUpdate: ({ ID, peerURLs }, call) => cluster.patch(call, memberOf(ID), addressesOf(peerURLs)),
    MemberPromote: ({ ID }, call) => cluster.patch(call, memberOf(ID), { role: "voter" }),
  });
}

class Cluster {
  constructor(
    private readonly context: Context,
    private readonly administration: Administration,
  ) {}

  async patch(call: Call, id: number, change: MemberChange) {
    await this.change(call, "PATCH", `${MEMBERS_PATH}/${id}`, change, (members) => withChange(members, id, change));
    return this.respond(call);
  }

  async change(call: Call, method: string, target: string, body: unknown, edit: Edit): Promise<void> {
    await this.administration.change(this.context.asked(call, method, target, body), edit);
  }

  /** The fields that every response of this service has: the header and all members. */
  async respond(call: Call) {
    const { members } = await this.administration.members(this.context.asked(call, "GET", MEMBERS_PATH));
    const { header } = this.context.store.status();
    return {
      header: this.context.header(header),
      members: members.map((one) => memberMessage(one, this.context.scheme)),
    };
  }
}

/** A member as etcd's message. A witness serves no clients, so it has no client URL. */
function memberMessage(
  { http, id, raft, role, witness }: MemberBody,
  scheme: string,
): Draft<Member> & { readonly ID: bigint } {
  return {
    ID: BigInt(id),
    name: `node-${id}`,
    peerURLs: [`${scheme}://${raft}`],
    clientURLs: http === null || witness ? [] : [`${scheme}://${http}`],
    isLearner: role === "learner",
  };
}

/** Converts etcd's 64-bit member id. An id beyond 32 bits becomes 0, which no member has. */
function memberOf(id: bigint): number {
  return id < MAX_ID ? Number(id) : 0;
}

/** The first URL is where the member takes part in Raft, the second where it serves clients. */
function addressesOf(urls: readonly string[]): { readonly raft: string; readonly http: string } {
  const [raft, http, ...more] = urls.map(addressOf);
  if (raft !== undefined && http !== undefined && more.length === 0) return { raft, http };
  throw badUrls();
}

function addressOf(url: string): string {
  const address = /^https?:\/\/([^/]+)\/?$/.exec(url)?.[1] ?? "";
  try {
    parseAddress(address);
    return address;
  } catch (error) {
    throw error instanceof TransportError ? badUrls() : error;
  }
}

function badUrls() {
  const hint = "give two, http://host:port of Raft (--listen), and the same of clients (--http)";
  return etcdError(Code.INVALID_ARGUMENT, `given member URLs are invalid: ${hint}`);
}
