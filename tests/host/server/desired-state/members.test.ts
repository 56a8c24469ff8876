/** The sequences of changes that lead to a desired state of the members. */

import { expect, test } from "vitest";
import type { MemberBody, MembersBody, NewMember } from "../../../../host/client/admin-body.js";
import { absent, expectMembers, present, promoted, replaced } from "../../../../host/server/desired-state/members.js";
import type { DesiredState } from "../../../../host/server/desired-state/reconcile.js";

const LOG = 50_000;

function member(id: number, changes: Partial<MemberBody> = {}): MemberBody {
  const place = { raft: `h${id}:1`, http: `h${id}:2`, match: LOG };
  return { id, role: "voter", witness: false, promote: false, priority: 0, ...place, ...changes };
}

function learner(id: number, changes: Partial<MemberBody> = {}): MemberBody {
  return member(id, { role: "learner", match: 1, ...changes });
}

function cluster(...members: readonly MemberBody[]): MembersBody {
  return { index: 7, committed: true, joint: false, leader: 1, term: 2, members: [...members] };
}

function wanted(id: number, changes: Partial<NewMember> = {}): NewMember {
  return { id, raft: `h${id}:1`, http: `h${id}:2`, role: "voter", witness: false, priority: 0, ...changes };
}

const three = cluster(member(1), member(2), member(3));

/** What is asked for, in a line. */
function step(desired: DesiredState, members: MembersBody): string {
  const next = desired(members);
  if (next.kind === "done") return "done";
  if (next.kind === "wait") return `wait: ${next.why}`;
  const { json: body, method, path } = next.request;
  return `${method} ${path}${body === undefined ? "" : ` ${JSON.stringify(body)}`}`;
}

test("a node is added as a voter: the leader promotes it once it has caught up", () => {
  const desired = present([wanted(4)]);
  expect(step(desired, three)).toBe(`POST /v1/members ${JSON.stringify(wanted(4))}`);
  const begun = cluster(...three.members, learner(4, { promote: true, match: 17 }));
  expect(step(desired, begun)).toBe(`wait: node 4 is catching up: it has 17 of ${LOG} entries`);
  const unknown = [...three.members, learner(4, { promote: true })].map((one) => ({ ...one, match: null }));
  expect(step(desired, cluster(...unknown))).toBe(
    "wait: node 4 is catching up, if it runs at h4:1: a board leads, and does not say",
  );
  expect(step(desired, cluster(...three.members, member(4)))).toBe("done");
});

test("a member that goes to another address stays what it is, but for what is said of it", () => {
  const found = cluster(member(1), member(2, { priority: 5 }), member(3, { witness: true }));
  const moves = (id: number) => ({ id, raft: "new:1", http: "new:2", role: "voter" }) as const;
  const body = { raft: "new:1", http: "new:2" };
  expect(step(present([moves(2)]), found)).toBe(`PATCH /v1/members/2 ${JSON.stringify({ ...body, priority: 5 })}`);
  expect(step(present([moves(3)]), found)).toBe(`PATCH /v1/members/3 ${JSON.stringify({ ...body, priority: 0 })}`);
  expect(step(present([{ ...moves(2), priority: 0 }]), found)).toContain('"priority":0');
  expect(step(present([moves(4)]), found)).toBe(
    `POST /v1/members ${JSON.stringify({ ...moves(4), priority: 0, witness: false })}`,
  );
});

test("several nodes are added one after the other, and none waits for another to catch up", () => {
  const desired = present([wanted(4), wanted(5)]);
  const begun = cluster(...three.members, learner(4, { promote: true }));
  expect(step(desired, begun)).toBe(`POST /v1/members ${JSON.stringify(wanted(5))}`);
});

test("a learner stays one, and becomes a voter when it is asked for as one", () => {
  const found = cluster(...three.members, learner(4));
  expect(step(present([wanted(4, { role: "learner" })]), found)).toBe("done");
  expect(step(present([wanted(4)]), found)).toBe('PATCH /v1/members/4 {"role":"voter"}');
  expect(step(promoted([4]), found)).toBe('PATCH /v1/members/4 {"role":"voter"}');
  expect(step(promoted([4]), cluster(...three.members, learner(4, { promote: true })))).toMatch(/^wait/);
  expect(step(promoted([3]), found)).toBe("done");
});

test("a member has another address, or another priority", () => {
  expect(step(present([wanted(3, { raft: "new:1", http: "new:2" })]), three)).toBe(
    'PATCH /v1/members/3 {"raft":"new:1","http":"new:2","priority":0}',
  );
  expect(step(present([wanted(3, { priority: 5 })]), three)).toContain('"priority":5');
});

test("one is removed by a single change, several by a joint one", () => {
  expect(step(absent([3]), three)).toBe("DELETE /v1/members/3");
  const five = cluster(...three.members, member(4), learner(5));
  expect(step(absent([1, 4]), five)).toBe('PUT /v1/members {"members":[{"id":2},{"id":3},{"id":5}]}');
  expect(step(absent([4, 1]), cluster(member(1), member(2), member(3)))).toBe("DELETE /v1/members/1");
  expect(step(absent([9]), three)).toBe("done");
});

test("a member that is leaving already is not removed again", () => {
  const joint = { ...cluster(member(1), member(2), member(3, { role: "outgoing" })), joint: true };
  expect(step(absent([3]), joint)).toBe("done");
});

test("a dead node is replaced: the new one catches up as a learner, then both swap roles at once", () => {
  const desired = replaced(3, wanted(4));
  const dead = cluster(member(1), member(2), member(3, { match: 100 }));
  expect(step(desired, dead)).toBe(`POST /v1/members ${JSON.stringify(wanted(4, { role: "learner" }))}`);
  const begun = cluster(...dead.members, learner(4, { match: 10 }));
  expect(step(desired, begun)).toBe(`wait: node 4 is catching up: it has 10 of ${LOG} entries`);
  const silent = cluster(...dead.members, learner(4, { match: 0 }));
  expect(step(desired, silent)).toBe("wait: node 4 has not answered the leader yet: does it run, at h4:1?");
  const receiving = cluster(...dead.members, learner(4, { match: 0, receivesSnapshot: true }));
  expect(step(desired, receiving)).toBe("wait: node 4 is catching up: it receives a snapshot");
  const unknown = cluster(...dead.members, learner(4, { match: null }));
  expect(step(desired, unknown)).toMatch(/^wait: node 4 is catching up/);
  const close = cluster(...dead.members, learner(4, { match: LOG - 10 }));
  expect(step(desired, close)).toBe('PUT /v1/members {"members":[{"id":1},{"id":2},{"id":4,"role":"voter"}]}');
  const joint = { ...cluster(member(1), member(2), member(3, { role: "outgoing" }), member(4)), joint: true };
  expect(step(desired, joint)).toBe("done");
  expect(step(desired, cluster(member(1), member(2), member(4)))).toBe("done");
});

test("a replacement that was begun as an addition goes on from there", () => {
  const desired = replaced(3, wanted(4));
  expect(step(desired, cluster(...three.members, learner(4, { promote: true })))).toMatch(/^wait/);
  expect(step(desired, cluster(...three.members, member(4)))).toBe("DELETE /v1/members/3");
});

test("a learner is replaced by one that becomes a voter first", () => {
  const desired = replaced(3, wanted(4));
  const found = (...more: readonly MemberBody[]) => cluster(member(1), member(2), learner(3), ...more);
  expect(step(desired, found())).toBe(`POST /v1/members ${JSON.stringify(wanted(4))}`);
  expect(step(desired, found(learner(4)))).toBe('PATCH /v1/members/4 {"role":"voter"}');
  expect(step(desired, found(learner(4, { promote: true })))).toMatch(/^wait/);
  expect(step(desired, found(member(4)))).toBe("DELETE /v1/members/3");
});

test("of two who replace the same member at once, the second stops, also when it tries again", () => {
  const [first, second] = [replaced(3, wanted(5)), replaced(3, wanted(6))];
  const begun = cluster(...three.members, learner(5, { match: LOG }), learner(6));
  expect(step(first, begun)).toContain('{"id":5,"role":"voter"}');
  expect(step(second, begun)).toMatch(/^wait/);
  const swapped = cluster(member(1), member(2), member(5), learner(6));
  expect(() => second(swapped)).toThrow("node 3 is already gone, and node 5 took its place: node 6 stays a learner");
  expect(() => replaced(3, wanted(6))(swapped)).toThrow("node 3 is already gone: node 6 stays a learner");
  expect([step(first, swapped), step(replaced(3, wanted(5)), swapped)]).toEqual(["done", "done"]);
  const joint = { ...cluster(...swapped.members, member(3, { role: "outgoing" })), joint: true };
  expect(() => second(joint)).toThrow("node 5 took its place");
});

test("a member that somebody removes while it is being replaced leaves its place to the new one", () => {
  const desired = replaced(3, wanted(4));
  expect(step(desired, cluster(...three.members, learner(4)))).toMatch(/^wait/);
  expect(step(desired, cluster(member(1), member(2), learner(4)))).toBe('PATCH /v1/members/4 {"role":"voter"}');
});

test.each([
  ["the removal of all members", absent([1, 2, 3]), three, "a cluster must keep one"],
  ["a stranger's promotion", promoted([9]), three, "node 9 is not a member: add it first"],
  ["a stranger's replacement", replaced(9, wanted(4)), three, "node 9 is not a member"],
  ["a voter as a learner", present([wanted(3, { role: "learner" })]), three, "node 3 is a voter"],
  ["a full node as a witness", present([wanted(3, { witness: true })]), three, "node 3 is not a witness"],
] as const)("%s cannot be asked for", (_, desired, members, message) => {
  expect(() => desired(members)).toThrow(message);
});

test("an id that no member has is told, with those that there are", () => {
  expectMembers(three, [3, 1]);
  expect(() => expectMembers(three, [3, 17])).toThrow("no member has the id 17: the members are 1, 2, 3");
});
