/** The verdict that follows from the digests of one round. */

import { expect, test } from "vitest";
import { type Corruption, judge, NO_CORRUPTION, type Rule } from "../../../../host/node/repair/verdict.js";

/** `digests` has a letter for each member from 1 on, or "-" if that member takes no part. */
function round(rule: Rule, before: Corruption, digests: string, trusted: number[] = []): Corruption {
  const responses = [...digests].flatMap((digest, at) => (digest === "-" ? [] : [[at + 1, digest] as const]));
  const members = [...digests].map((_, at) => at + 1);
  return judge(before, { index: 9, digests: new Map(responses), members, rule, trusted });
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
  ["one of two", [], "-ab", [3]],
  ["the member that has served so far", [1, 3], "abc", [1, 3]],
  ["no outlier while the member that serves is away", [2, 3], "-bc", [2, 3]],
  ["no minority of outliers, even if it agrees", [4, 5], "---bb", [4, 5]],
  ["a majority of all members, even if it has lost a tie", [2, 3], "abb", [1]],
  ["somebody, if all have lost", [1, 2], "ab", [2]],
])("who serves: %s", (_, outliers, digests, expected) => {
  expect(round("largest group", { index: 1, outliers, disputed: [] }, digests).outliers).toEqual(expected);
});

test("the trusted members outvote a majority", () => {
  expect(round("largest group", { index: 1, outliers: [3], disputed: [] }, "aab", [3]).outliers).toEqual([1, 2]);
});
