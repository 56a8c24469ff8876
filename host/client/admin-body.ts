/**
 * The JSON of the administration over HTTP: requests and answers, for the service and for its clients.
 *
 *   GET    /v1/members        the members, from the leader; with ?consistency=local from this node
 *   POST   /v1/members        {"id", "raft", "http", "role": "voter" | "learner", "witness", "priority"}: adds a member
 *   PUT    /v1/members        {"members": [...]}: exactly these from now on, if necessary through a joint configuration
 *   PATCH  /v1/members/<id>   {"role": "voter", "raft", "http", "priority"}: changes a member, each part optional
 *   DELETE /v1/members/<id>   removes it
 *   POST   /v1/transfer       {"to": id}: transfers the leadership; without "to", to the best member
 *   POST   /v1/snapshot       takes a snapshot on this node
 *   POST   /v1/resync         {"from": id}: at a replica, has the members that differ from this one copy its state
 */

import * as v from "#included/valibot";
import { TransportError } from "../traits/transport.js";
import { parseAddress } from "../transport/address.js";

const MAX_ID = 0xffffffff;
const MAX_PRIORITY = 255;

export const STATUS_PATH = "/v1/status";
/** The path prefix that, followed by an id, gives the status of another member. Only replicas serve it. */
export const MEMBER_STATUS_PREFIX = `${STATUS_PATH}/`;
export const MEMBERS_PATH = "/v1/members";
export const TRANSFER_PATH = "/v1/transfer";
export const SNAPSHOT_PATH = "/v1/snapshot";
export const RESYNC_PATH = "/v1/resync";
/** A request with this header is carried out only by the cluster with that identity (cluster-check.ts). */
export const IDENTITY_HEADER = "metalraft-identity";
/** The status of a request that reached another cluster: Misdirected Request. Nothing has happened. */
export const MISDIRECTED = 421;

const index = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const id = v.pipe(
  v.number(),
  v.integer(),
  v.minValue(1, `an id is a whole number from 1 to ${MAX_ID}`),
  v.maxValue(MAX_ID, `an id is a whole number from 1 to ${MAX_ID}`),
);
const priority = v.pipe(
  v.number(),
  v.integer(),
  v.minValue(0, `a priority is a whole number from 0 to ${MAX_PRIORITY}`),
  v.maxValue(MAX_PRIORITY, `a priority is a whole number from 0 to ${MAX_PRIORITY}`),
);
const address = v.pipe(v.string(), v.check(isAddress, "an address is host:port, or [host]:port for IPv6"));

function isAddress(text: string): boolean {
  try {
    parseAddress(text);
    return true;
  } catch (error) {
    if (error instanceof TransportError) return false;
    throw error;
  }
}

/** The body of `POST /v1/members`: the member to add. */
export const newMemberSchema = v.strictObject({
  id,
  raft: address,
  http: v.optional(address),
  /** A future voter begins as a learner, which the leader promotes once it has caught up. */
  role: v.optional(v.picklist(["voter", "learner"]), "voter"),
  witness: v.optional(v.boolean(), false),
  priority: v.optional(priority, 0),
});
export type NewMember = v.InferOutput<typeof newMemberSchema>;

/** The body of `PATCH /v1/members/<id>`: the changes to a member. */
export const memberChangeSchema = v.strictObject({
  role: v.optional(v.literal("voter")),
  raft: v.optional(address),
  http: v.optional(address),
  priority: v.optional(priority),
});
export type MemberChange = v.InferOutput<typeof memberChangeSchema>;

/** A member in a request for a whole configuration; omitted parts stay as they are. */
const wantedMemberSchema = v.strictObject({
  id,
  raft: v.optional(address),
  http: v.optional(address),
  role: v.optional(v.picklist(["voter", "learner"])),
  priority: v.optional(priority),
});
export type WantedMember = v.InferOutput<typeof wantedMemberSchema>;

export const wantedMembersSchema = v.strictObject({ members: v.pipe(v.array(wantedMemberSchema), v.minLength(1)) });

export const transferSchema = v.strictObject({ to: v.optional(id) });

export const resyncSchema = v.strictObject({
  from: id,
  force: v.optional(v.boolean()),
  strict: v.optional(v.boolean()),
});

/** A member, as the configuration contains it. */
const memberSchema = v.object({
  id,
  /** The member's role. An "outgoing" member votes until the joint configuration ends. */
  role: v.picklist(["voter", "learner", "outgoing"]),
  /** Whether the member is a witness, which stores terms and no payloads, and never leads. */
  witness: v.boolean(),
  /** Whether the member is a learner that becomes a voter by itself once it has caught up. */
  promote: v.boolean(),
  priority,
  raft: v.string(),
  http: v.nullable(v.string()),
  /** The last index at which the member's log is known to agree with the leader's; null if that is not known. */
  match: v.nullable(index),
  /** Present only while the member receives a snapshot from the leader. `match` does not rise meanwhile. */
  receivesSnapshot: v.optional(v.boolean()),
});
export type MemberBody = v.InferOutput<typeof memberSchema>;

/** The response to `GET /v1/members`. */
export const membersSchema = v.object({
  /** The index of the configuration in the log. */
  index,
  /** Whether the configuration is committed, so that another change may follow. */
  committed: v.boolean(),
  /** Whether the configuration is joint, so that two majorities are needed. */
  joint: v.boolean(),
  /** The id of the leader; 0 if it is not known. */
  leader: v.pipe(v.number(), v.integer(), v.minValue(0)),
  term: index,
  members: v.array(memberSchema),
  /** The cluster's identity, once the node knows it. */
  identity: v.optional(v.string()),
});
export type MembersBody = v.InferOutput<typeof membersSchema>;

/** The response to a change of members, once it is committed. */
export interface ChangedBody {
  readonly index: number;
}

/** The response to `POST /v1/transfer`, once another node leads. */
export const transferredSchema = v.object({ leader: id, term: index });
export type TransferredBody = v.InferOutput<typeof transferredSchema>;

/** The response to `POST /v1/snapshot`, once it is durable. */
export const snapshotTakenSchema = v.object({ id, index, term: index });
export type SnapshotTakenBody = v.InferOutput<typeof snapshotTakenSchema>;

/** The response to `POST /v1/resync`, once the resync has begun. `differing` are the members that copy the state. */
export const resyncBegunSchema = v.object({ from: id, number: index, differing: v.array(id) });

/** The body of an error; see host/http/http-error.ts. */
export const errorSchema = v.object({ error: v.string(), message: v.string(), definite: v.boolean() });
export type ErrorBody = v.InferOutput<typeof errorSchema>;
