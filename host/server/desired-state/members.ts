/** Desired states of the members, each as a function from the present members to the next change. */

import { UsageError } from "../../base/usage-error.js";
import { MEMBERS_PATH, type MemberBody, type MembersBody, type NewMember } from "../../client/admin-body.js";
import type { ClusterRequest } from "../../client/cluster-client.js";
import type { DesiredState, Step } from "./reconcile.js";

const DONE: Step = { kind: "done" };
/** How many entries a member may be behind, and still count as caught up. */
const CLOSE_ENTRIES = 10_000;

/** A member as a command wants it. Omitted fields keep their values. */
export type Wanted = Omit<NewMember, "priority" | "witness"> & Partial<Pick<NewMember, "priority" | "witness">>;

/** The desired state in which all of `wanted` are members, with the given properties. */
export function present(wanted: readonly Wanted[]): DesiredState {
  return (members) => firstOpen(wanted.map((member) => stepTowards(member, members)));
}

/** The desired state in which none of `ids` is a member. `force` removes them even without a responding majority. */
export function absent(ids: readonly number[], force = false): DesiredState {
  return (found) => {
    const leaving = found.members.filter(({ id, role }) => ids.includes(id) && role !== "outgoing");
    const [only] = leaving;
    if (only === undefined) return DONE;
    if (leaving.length === found.members.length) {
      throw new UsageError("these are all members, and a cluster must keep one. To end the cluster, stop its nodes");
    }
    const list = leaving.map(({ id }) => id).join(", ");
    const query = force ? "?force=true" : "";
    const isOne = leaving.length === 1;
    const request: ClusterRequest = isOne
      ? { method: "DELETE", path: memberPath(only.id) }
      : target(found, (member) => !ids.includes(member.id));
    // Replicas list no HTTP addresses, so the only known node may be one that leaves.
    const hasAddresses = found.members.some(({ http }) => http !== null);
    return {
      kind: "ask",
      what: `removing ${isOne ? "node" : "nodes"} ${list}`,
      request: { ...request, path: `${request.path}${query}` },
      result: hasAddresses ? undefined : found.members.filter(({ id }) => !ids.includes(id)),
    };
  };
}

/** The desired state in which these members are voters. */
export function promoted(ids: readonly number[]): DesiredState {
  return (found) =>
    firstOpen(
      ids.map((id) => {
        const member = find(found, id);
        if (member === undefined) {
          throw new UsageError(`node ${id} is not a member: add it first (metalraft add)`, "unknown node");
        }
        if (member.role === "voter") return DONE;
        if (member.promote) return catchingUp(member, found);
        return ask(`promoting node ${id}`, { method: "PATCH", path: memberPath(id), json: { role: "voter" } });
      }),
    );
}

/** One member replaces another: the new one catches up as a learner, and then both change in one step, so that the
 * cluster never lacks a voter. */
export function replaced(old: number, wanted: Wanted): DesiredState {
  let before: readonly number[] | undefined;
  return (found) => {
    const leaving = find(found, old);
    const coming = find(found, wanted.id);
    const left = leaving === undefined || leaving.role === "outgoing";
    if (left && coming === undefined) {
      throw new UsageError(
        `node ${old} is not a member: to add node ${wanted.id} without replacing another, use metalraft add`,
      );
    }
    if (left) {
      if (coming?.role === "learner" && !coming.promote) expectVacancy(old, wanted.id, votersOf(found), before);
      return firstOpen([stepTowards(wanted, found)]);
    }
    before = votersOf(found);
    if (coming?.role !== "voter") {
      // A learner is no voter, so nothing has to change at once.
      const isMarked = coming?.promote === true || leaving.role === "learner";
      const first = stepTowards({ ...wanted, role: isMarked ? "voter" : "learner" }, found);
      if (first.kind !== "done") return first;
    }
    if (coming?.role === "voter") return ask(`removing node ${old}`, { method: "DELETE", path: memberPath(old) });
    if (coming !== undefined && !hasCaughtUp(coming, found)) return catchingUp(coming, found);
    const swap = target(found, ({ id }) => id !== old, wanted.id);
    return ask(`node ${wanted.id} replaces node ${old}`, swap);
  };
}

/**
 * Checks that a voter's place is still vacant, if the old member left before the new one could replace it.
 * @param before the voters while the old member was there; undefined if it was gone from the beginning
 * @throws {UsageError} if another node may have taken the place, so that the new one would be a voter too many
 */
function expectVacancy(old: number, id: number, voters: readonly number[], before?: readonly number[]): void {
  const others = voters.filter((voter) => before?.includes(voter) === false);
  if (before !== undefined && others.length === 0) return;
  const taken = others.length === 0 ? "" : `, and node ${others.join(", ")} took its place`;
  throw new UsageError(
    `node ${old} is already gone${taken}: node ${id} stays a learner. If it is to vote too, use metalraft promote ${id}, ` +
      `otherwise metalraft remove ${id}`,
  );
}

function votersOf({ members }: MembersBody): number[] {
  return members.filter(({ role }) => role === "voter").map(({ id }) => id);
}

/** @throws {UsageError} if one of these is not a member */
export function expectMembers(found: MembersBody, ids: readonly number[]): void {
  const unknown = ids.filter((id) => find(found, id) === undefined);
  if (unknown.length === 0) return;
  const all = found.members.map(({ id }) => id).join(", ");
  throw new UsageError(`no member has the id ${unknown.join(" or ")}: the members are ${all}`, "unknown node");
}

/** @throws {UsageError} if this is no member, or one that never leads */
export function expectLeader(found: MembersBody, id: number): void {
  expectMembers(found, [id]);
  const member = find(found, id);
  if (member?.witness === true) throw new UsageError(`node ${id} cannot lead: it is a witness`, "unknown node");
  if (member?.role !== "learner") return;
  throw new UsageError(`node ${id} cannot lead: it is a learner. Promote it first (metalraft promote)`, "unknown node");
}

function stepTowards(wanted: Wanted, found: MembersBody): Step {
  const { http, id, raft, role } = wanted;
  const member = find(found, id);
  if (member === undefined || member.role === "outgoing") {
    const json: NewMember = { ...wanted, priority: wanted.priority ?? 0, witness: wanted.witness ?? false };
    return ask(`adding node ${id}`, { method: "POST", path: MEMBERS_PATH, json });
  }
  const { priority = member.priority, witness = member.witness } = wanted;
  if (member.witness !== witness) {
    const is = member.witness ? "is a witness" : "is not a witness";
    throw new UsageError(
      `node ${id} ${is}, which cannot change while it is a member: remove it first, and use another id`,
    );
  }
  if (role === "learner" && (member.role === "voter" || member.promote)) {
    throw new UsageError(`node ${id} is a voter, or will be one soon: remove it first`);
  }
  if (member.raft !== raft || (http !== undefined && member.http !== http) || member.priority !== priority) {
    const json = { raft, http, priority };
    return ask(`changing node ${id}`, { method: "PATCH", path: memberPath(id), json });
  }
  if (member.role === role) return DONE;
  if (member.promote) return catchingUp(member, found);
  return ask(`promoting node ${id}`, { method: "PATCH", path: memberPath(id), json: { role: "voter" } });
}

/** Picks the next step: the first request, or else the first wait, or else done. */
function firstOpen(steps: readonly Step[]): Step {
  return steps.find(({ kind }) => kind === "ask") ?? steps.find(({ kind }) => kind === "wait") ?? DONE;
}

function ask(what: string, request: ClusterRequest): Step {
  return { kind: "ask", what, request };
}

/** The request that sets the members to those that `keep` accepts, with `voter` promoted. */
function target(found: MembersBody, keep: (member: MemberBody) => boolean, voter?: number): ClusterRequest {
  const kept = found.members.filter((member) => keep(member) && member.role !== "outgoing");
  const members = kept.map(({ id }) => (id === voter ? { id, role: "voter" } : { id }));
  return { method: "PUT", path: MEMBERS_PATH, json: { members } };
}

function catchingUp(member: MemberBody, found: MembersBody): Step {
  if (member.receivesSnapshot === true)
    return { kind: "wait", why: `node ${member.id} is catching up: it receives a snapshot` };
  if (isSilent(member)) {
    const why = `node ${member.id} has not answered the leader yet: does it run, at ${member.raft}?`;
    return { kind: "wait", why, isUsualAtFirst: true };
  }
  const max = Math.max(...found.members.map(({ match }) => match ?? 0));
  if (max === 0) {
    // Only a server that leads knows how far a log is.
    return {
      kind: "wait",
      why: `node ${member.id} is catching up, if it runs at ${member.raft}: a board leads, and does not say`,
    };
  }
  return { kind: "wait", why: `node ${member.id} is catching up: it has ${member.match ?? 0} of ${max} entries` };
}

/** Whether a member is known to have acknowledged nothing to this leader. */
function isSilent({ match }: MemberBody): boolean {
  return match === 0;
}

/** Whether a member seems to have caught up, so that asking for its promotion is worthwhile. The leader decides. */
function hasCaughtUp(member: MemberBody, found: MembersBody): boolean {
  if (isSilent(member)) return false;
  const matches = found.members.filter(({ role }) => role === "voter").map(({ match }) => match ?? 0);
  const quorum = [...matches].sort((a, b) => b - a)[Math.floor(matches.length / 2)] ?? 0;
  return (member.match ?? 0) + CLOSE_ENTRIES >= quorum;
}

function find(found: MembersBody, id: number): MemberBody | undefined {
  return found.members.find((member) => member.id === id);
}

function memberPath(id: number): string {
  return `${MEMBERS_PATH}/${id}`;
}
