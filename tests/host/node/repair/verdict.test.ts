/** The verdict that follows from the digests of one round. */

import { expect, test } from "vitest";
import {
  type Corruption,
  differingParts,
  isTieBreak,
  judge,
  NO_CORRUPTION,
  type Rule,
} from "../../../../host/node/repair/verdict.js";
import { Random } from "../../../../sim/base/random.js";

/** `digests` has a letter for each member from 1 on, or "-" if that member takes no part. */
function round(rule: Rule, before: Corruption, digests: string, trusted: number[] = []): Corruption {
  const responses = [...digests].flatMap((digest, at) => (digest === "-" ? [] : [[at + 1, digest] as const]));
  const members = [...digests].map((_, at) => at + 1);
  const { groups: _, ...verdict } = judge(before, { index: 9, digests: new Map(responses), members, rule, trusted });
  return verdict;
}

test("a round checks only the members that took part", () => {
  const odd = round("majority", NO_CORRUPTION, "aab");
  expect(odd).toEqual({ index: 9, outliers: [3], disputed: [] });
  expect(round("majority", NO_CORRUPTION, "ab-")).toEqual({ index: 9, outliers: [], disputed: [1, 2] });
  for (const digests of ["aa-", "a-b", "--b"]) expect(round("majority", odd, digests)).toEqual(odd);
  for (const digests of ["a-a", "aa"]) expect(round("majority", odd, digests).outliers).toEqual([]);
});

test("a report blames nobody, and names the largest group", () => {
  const expected = { index: 9, outliers: [], disputed: [1, 2, 3], largestGroup: [2, 3] };
  expect(round("report", NO_CORRUPTION, "abb")).toEqual(expected);
  expect(round("report", expected, "-bb")).toEqual(expected);
  expect(round("report", expected, "aaa").disputed).toEqual([]);
});

test.each([
  ["the lowest id among equals", [], "abc", [2, 3]],
  ["the largest group", [], "abccd", [1, 2, 5]],
  ["one of two, and no absent member", [], "-ab", [1, 3]],
  ["the member that has served so far", [1, 3], "abc", [1, 3]],
  ["no outlier while the member that serves is away", [2, 3], "-bc", [2, 3]],
  ["no minority of outliers, even if it agrees", [4, 5], "---bb", [4, 5]],
  ["a majority of all members, even if it has lost a tie", [2, 3], "abb", [1]],
  ["somebody, if all have lost", [1, 2], "ab", [2]],
])("who serves: %s", (_, outliers, digests, expected) => {
  expect(round("largest group", { index: 1, outliers, disputed: [] }, digests).outliers).toEqual(expected);
});

test.each([
  ["a member with a lower id", ["-ab", "cab"], [1, 3], true],
  ["a larger group", ["-bcd-", "cbcd-"], [1, 3, 4, 5], true],
  ["members that meet without them", ["-bc", "a-c"], [1, 3], true],
  ["a member that has missed a majority's verdict", ["-aaab", "c-a-b"], [1, 5], true],
  ["the loser of a majority's verdict", ["aab", "a-b"], [3], false],
])("the earlier winners stay against %s", (_, rounds, outliers, isTie) => {
  const verdict = rounds.reduce((before, digests) => round("largest group", before, digests), NO_CORRUPTION);
  expect([verdict.outliers.filter((id) => outliers.includes(id)), isTieBreak(verdict)]).toEqual([outliers, isTie]);
  expect(verdict.winners?.some((id) => outliers.includes(id))).toBe(false);
});

test("in any series of rounds, the compared members that serve have one state, and only a majority displaces winners", () => {
  const random = new Random(1);
  for (let series = 0; series < 500; series++) {
    const states = Array.from({ length: 2 + random.below(4) }, () => random.pick([..."abc"]));
    for (let verdict = NO_CORRUPTION, rounds = 0; rounds < 6; rounds++) {
      const digests = states.map((state) => (random.oneIn(3) ? "-" : state)).join("");
      const next = round("largest group", verdict, digests);
      const present = [...digests].flatMap((digest, at) => (digest === "-" ? [] : at + 1));
      const serving = present.length > 1 ? present.filter((id) => !next.outliers.includes(id)) : [];
      expect(new Set(serving.map((id) => states[id - 1])).size).toBeLessThan(2);
      if (isTieBreak(verdict) && 2 * serving.length <= states.length)
        for (const id of verdict.winners ?? []) expect(next.outliers).not.toContain(id);
      verdict = next;
    }
  }
});

test("a verdict names the parts that differ or are missing, up to a limit", () => {
  expect(
    differingParts([
      { a: "1", b: "1" },
      { a: "1", b: "2", c: "1" },
    ]),
  ).toEqual(["b", "c"]);
  const many = Object.fromEntries([..."abcdefghij"].map((name) => [name, "1"]));
  expect(differingParts([many, {}])).toEqual([..."abcdefgh", "2 more"]);
});

test("the trusted members outvote a majority", () => {
  expect(round("largest group", { index: 1, outliers: [3], disputed: [] }, "aab", [3]).outliers).toEqual([1, 2]);
});
