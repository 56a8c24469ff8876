/**
 * Turns the digests of one comparison into a verdict on each member. The caller's {@link Rule} says how far it binds.
 *
 *   state      the member                                  serves   next
 *   equal      is not known to differ from one that serves yes      disputed, outlier
 *   disputed   differs, and the rule blames nobody         yes      equal, outlier
 *   outlier    differs from the group that has won         no       equal, only by a round in which its own group wins
 *
 * A member that takes no part in a round keeps its state.
 */

import { invariant } from "../../base/invariant.js";
import type { NodeId } from "../../traits/transport.js";

/**
 * Which group of equal states wins a round.
 *
 *   report          none, unless all agree
 *   majority        a majority of those that took part
 *   largest group   a majority of all members, or else the largest group with a member that still serves. Among
 *                   equals, it is the one with the lowest id
 */
export type Rule = "report" | "majority" | "largest group";

/** The members whose states differed when they were last compared. */
export interface Corruption {
  /** The index of the latest comparison. */
  readonly index: number;
  /** Members that serve no reads, because they differ from a majority or from the largest group. */
  readonly outliers: readonly NodeId[];
  /** Members that differ from each other, and keep serving. */
  readonly disputed: readonly NodeId[];
  /** Among replicas, if no majority has decided: the largest group of members with equal states. */
  readonly largestGroup?: readonly NodeId[];
}

export const NO_CORRUPTION: Corruption = { index: 0, outliers: [], disputed: [] };

export interface Round {
  readonly index: number;
  /** The digests of the members that took part. */
  readonly digests: ReadonlyMap<NodeId, string>;
  /** All members that hold a state. */
  readonly members: readonly NodeId[];
  readonly rule: Rule;
  /** See `ComparisonPolicy.trusted`. */
  readonly trusted?: readonly NodeId[] | undefined;
}

export function sortedIds(...lists: (readonly NodeId[])[]): NodeId[] {
  return [...new Set(lists.flat())].sort((one, other) => one - other);
}

/** The verdict after a round. */
export function judge(before: Corruption, { digests, index, members, rule, trusted = [] }: Round): Corruption {
  const compared = digests.size > 1 ? sortedIds([...digests.keys()]) : [];
  const groupOf = (id: NodeId) => compared.filter((other) => digests.get(other) === digests.get(id));
  const majorityOf = (voters: readonly NodeId[]) =>
    compared.map(groupOf).find((group) => 2 * group.filter((id) => voters.includes(id)).length > voters.length);
  const wasOutlier = (id: NodeId) => before.outliers.includes(id);
  const absent = (ids: readonly NodeId[]) => ids.filter((id) => members.includes(id) && !compared.includes(id));
  const isComplete = compared.length === members.length;
  // A report does not say who is wrong, so it may be the absent member.
  if (rule === "report" && absent(before.disputed).length > 0) return before;

  const majority =
    rule === "report"
      ? compared.map(groupOf).find((group) => group.length === compared.length)
      : (majorityOf(trusted.filter((id) => digests.has(id))) ?? majorityOf(rule === "majority" ? compared : members));
  // An absent member may be serving, so outliers get another chance only if there is nobody else.
  const candidates = isComplete && compared.every(wasOutlier) ? compared : compared.filter((id) => !wasOutlier(id));
  const [largest = []] = candidates
    .map(groupOf)
    .sort((one, other) => other.length - one.length || Math.min(...one) - Math.min(...other));
  const winners = majority ?? (rule === "largest group" ? largest : undefined);

  const losers = compared.filter((id) => winners?.includes(id) !== true);
  const outliers = sortedIds(absent(before.outliers), winners === undefined ? losers.filter(wasOutlier) : losers);
  const disputed = sortedIds(absent(before.disputed), losers).filter((id) => !outliers.includes(id));
  if (rule === "largest group") {
    const serving = compared.filter((id) => !outliers.includes(id));
    invariant(new Set(serving.map((id) => digests.get(id))).size <= 1, "the members that serve have one state");
    invariant(serving.length > 0 || !isComplete, "a comparison of all members leaves one that serves");
  }
  const lacksMajority = rule !== "majority" && majority === undefined && losers.length > 0;
  return {
    index,
    outliers,
    disputed: disputed.length > 1 ? disputed : [],
    ...(lacksMajority && { largestGroup: largest }),
  };
}

/** Describes a verdict that members differ, for a notice. */
export function describeVerdict({ disputed, index, largestGroup, outliers }: Corruption): string {
  const nodes = (ids: readonly NodeId[]) => `node${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`;
  const differ = `the states of ${nodes(sortedIds(outliers, disputed, largestGroup ?? []))} differ at index ${index}`;
  if (largestGroup?.length && disputed.length > 0)
    return `${differ}, and the largest group that agrees is ${nodes(largestGroup)}. All keep serving, because they have never been found equal`;
  if (outliers.length === 0) return `${differ}, and no majority tells which one is right`;
  if (largestGroup?.length)
    return `${differ}, and no majority agrees, so of these only ${nodes(largestGroup)} may serve`;
  return `the state of node ${outliers.join(", ")} differs from the others' at index ${index}, so it serves no reads`;
}
