/** The safety rules of a repair, on inventories alone. */

import { expect, test } from "vitest";
import { MemberRole } from "../../../../host/core/abi.js";
import type { Inventory } from "../../../../host/node/repair/inventory.js";
import { planRepair, type Situation } from "../../../../host/node/repair/plan.js";
import type { Span } from "../../../../host/traits/repair.js";

const MEMBERS = [1, 2, 3].map((id) => ({ id }));

/** A log with one digit for the term of each entry, and "?" for a damaged one. */
function log(terms: string, more: Partial<Inventory> = {}): Inventory {
  const spans: Span[] = [];
  for (const { 0: run, index } of terms.matchAll(/(\d)\1*/g)) {
    const before = terms[index - 1] ?? "0";
    spans.push({
      first: index + 1,
      last: index + run.length,
      term: Number(run[0]),
      parent: before === "?" ? undefined : Number(before),
    });
  }
  const term = more.term ?? spans.at(-1)?.term ?? 0;
  const bound = { index: terms.length, term: terms.endsWith("?") ? term : (spans.at(-1)?.term ?? 0) };
  const configuration = { index: 0, members: MEMBERS };
  return {
    term,
    isLeader: false,
    isRunning: !terms.includes("?"),
    commit: 0,
    bound,
    spans,
    snapshots: [],
    configuration,
    ...more,
  };
}

/**
 * The verdict for node 1.
 * @param inventories by id; undefined for a silent node
 */
function plan(inventories: readonly (Inventory | undefined)[], more: Partial<Situation> = {}) {
  const answered = inventories.flatMap((inventory, i) =>
    inventory === undefined ? [] : [[i + 1, inventory] as const],
  );
  const verdict = planRepair({ id: 1, vote: 2, endsAtSnapshot: false, inventories: new Map(answered), ...more });
  if (verdict.kind !== "repair") return verdict;
  const { fetches, snapshot } = verdict.plan;
  const parts = fetches.map(({ first, from, last, term }) => `${first}-${last}/${term}@${from}`);
  const base = snapshot === undefined ? [] : [`snapshot ${snapshot.index}@${snapshot.from}`];
  return [...base, ...parts, `term ${verdict.hardState.term} vote ${verdict.hardState.vote}`].join(", ");
}

test("only the missing entries are fetched, from any node", () => {
  expect(plan([log("11??11"), log("111?11"), log("11?111")])).toBe("1-2/1@1, 3-3/1@2, 4-4/1@3, 5-6/1@1, term 1 vote 2");
});

test("entries of another branch never fill a gap", () => {
  expect(plan([log("11?33"), log("1122")])).toEqual({ kind: "wait", silent: [3] });
  // The gap hides a truncation: entry 3 of term 1 is not in the log.
  expect(plan([log("111?22"), log("112222")])).toBe("1-2/1@1, 3-4/2@2, 5-6/2@1, term 2 vote 2");
});

test("a shorter log does not do while the lost entries may be committed", () => {
  expect(plan([log("111?"), log("111")])).toEqual({ kind: "wait", silent: [3] });
  expect(plan([log("111?"), log("111"), log("111?")])).toEqual({ kind: "lost", entries: [{ first: 4, last: 4 }] });
  expect(plan([log("111?"), log("111"), log("111")])).toBe("1-3/1@1, term 1 vote 2");
});

test("of an even number of voters, half show that an entry was not committed", () => {
  const of = (size: number) => ({
    configuration: { index: 0, members: [1, 2, 3, 4].slice(0, size).map((id) => ({ id })) },
  });
  expect(plan([log("111?", of(2)), log("111", of(2))])).toBe("1-3/1@1, term 1 vote 2");
  const [damaged, intact] = [log("111?", of(4)), log("111", of(4))];
  expect(plan([damaged, damaged, intact, intact])).toBe("1-3/1@1, term 1 vote 2");
  expect(plan([damaged, damaged, damaged, intact])).toMatchObject({ kind: "lost" });
  // The entry may have removed one of the others.
  expect(plan([{ ...damaged, mayHideConfiguration: true }, damaged, intact, intact])).toMatchObject({ kind: "lost" });
});

test("lost entries of different terms were not on a quorum", () => {
  /** Its entries from `first` on are of term 2, and lost. */
  const successor = (terms: string, first: number) => {
    const own = log(terms, { term: 2 });
    return { ...own, spans: [...own.spans, { first, last: first, term: 2, parent: 1, isLost: true }] };
  };
  expect(plan([log("111?"), successor("111?", 4), log("111")])).toBe("1-3/1@1, term 1 vote 2");
  expect(plan([successor("111?", 4), log("111?"), log("111")])).toBe("1-3/1@1, term 2 vote 2");
  // Both had entry 4 of term 1.
  expect(plan([log("111?"), successor("111??", 5), log("111")])).toMatchObject({ kind: "lost" });
  // Nothing says where term 2 begins.
  expect(plan([log("111?"), log("111?", { term: 2 }), log("111")])).toMatchObject({ kind: "lost" });
});

test("a later log does, and brings its term", () => {
  expect(plan([log("111?"), log("1122")])).toBe("1-2/1@1, 3-3/2@2, term 2 vote 0");
});

test("a leader's log does, unless this node may have acknowledged a later leader", () => {
  expect(plan([log("11???"), log("111", { isLeader: true })])).toBe("1-2/1@1, 3-3/1@2, term 1 vote 2");
  expect(plan([log("11???", { term: 2 }), log("111", { isLeader: true })])).toEqual({ kind: "wait", silent: [3] });
});

test("nothing is dropped that a leader may still commit", () => {
  const five = { configuration: { index: 0, members: [1, 2, 3, 4, 5].map((id) => ({ id })) } };
  const leader = log("11?", { ...five, isLeader: true, isRunning: true });
  expect(plan([log("11?", five), leader, log("11", five), log("11", five), log("11", five)])).toMatchObject({
    kind: "lost",
  });
});

test("a lost vote needs every voter, and a term above all of theirs", () => {
  expect(plan([log("1?1"), log("111", { isLeader: true })], { vote: undefined })).toEqual({
    kind: "wait",
    silent: [3],
  });
  expect(plan([log("1?1"), log("111"), log("111", { term: 4 })], { vote: undefined })).toMatch(/term 5 vote 0$/);
});

test("a snapshot replaces entries only if it is in the same log", () => {
  const snapshots = (index: number, term: number) => ({ snapshots: [{ index, term, bytes: 9 }] });
  expect(plan([log("1??11", snapshots(3, 1))])).toBe("snapshot 3@1, 4-5/1@1, term 1 vote 2");
  // The same term does not bridge the gap after a snapshot.
  expect(plan([log("11??11", snapshots(2, 1)), log("1111")])).toBe("snapshot 2@1, 3-4/1@2, 5-6/1@1, term 1 vote 2");
  expect(plan([log("1??22"), log("???", snapshots(3, 1))])).toEqual({ kind: "wait", silent: [3] });
  expect(plan([log("1??11"), log("???????", snapshots(7, 1))])).toBe("snapshot 7@2, term 1 vote 2");
});

test("a witness has no data to give, and shows that an entry may be committed", () => {
  const members = [{ id: 1 }, { id: 2 }, { id: 3, roles: MemberRole.VOTER | MemberRole.WITNESS }];
  const witness = log("111", { configuration: { index: 0, members } });
  expect(plan([log("11?"), log("11"), witness])).toEqual({ kind: "lost", entries: [{ first: 3, last: 3 }] });
});

test("damage between two entries may hide a truncation, except on the only voter", () => {
  const spans = [
    { first: 1, last: 2, term: 1, parent: 0 },
    { first: 3, last: 3, term: 2 },
  ];
  const own = log("112", { spans, isRunning: false });
  expect(plan([own])).toMatchObject({ kind: "wait" });
  const alone = (index: number) => plan([{ ...own, configuration: { index, members: [{ id: 1 }] } }]);
  expect(alone(0)).toEqual(plan([log("112")]));
  // It had peers until then.
  expect(alone(3)).toMatchObject({ kind: "lost" });
});

test("a voter whose damage hides that it has peers takes no stale entry", () => {
  // Entry 2 adds the peers. The gap before entry 5 hides that entry 4 was replaced.
  const spans = [
    { first: 1, last: 1, term: 1, parent: 0 },
    { first: 3, last: 4, term: 1 },
    { first: 5, last: 5, term: 3 },
  ];
  const own = log("1?113", { spans, configuration: { index: 0, members: [{ id: 1 }] } });
  const peer = log("11123", { configuration: { index: 2, members: MEMBERS } });
  expect(plan([own, peer])).toBe("1-1/1@1, 2-2/1@2, 3-3/1@1, 4-4/2@2, 5-5/3@1, term 3 vote 2");
});

test("nothing counts as lost before the peers that can be repaired are", () => {
  expect(plan([log("111?"), log("1?1"), log("?11")])).toBe("1-3/1@1, term 1 vote 2");
  const withoutVote = log("?11", { bound: { index: 3, term: Number.MAX_SAFE_INTEGER } });
  expect(plan([log("111?"), log("111"), withoutVote])).toEqual({ kind: "wait", silent: [], repairing: [3] });
  expect(plan([log("1?1?"), log("1?1"), log("1?1")])).toMatchObject({ kind: "lost" });
});

test("an entry that is known to be committed is never dropped", () => {
  // The lost snapshot had the removal of node 2, which still runs.
  const configuration = { index: 0, members: [{ id: 1 }, { id: 2 }] };
  const own = log("?????", { term: 1, commit: 5, configuration });
  expect(plan([own, log("11", { configuration })])).toEqual({ kind: "lost", entries: [{ first: 3, last: 5 }] });
});

test("nobody waits for the repair of a removed node, which gets no entries", () => {
  const configuration = { index: 2, members: [{ id: 1 }, { id: 2 }] };
  const own = log("111?", { configuration, mayHideConfiguration: true });
  expect(plan([own, log("111", { configuration, commit: 3 }), log("?11")])).toMatchObject({ kind: "lost" });
});
