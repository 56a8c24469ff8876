/**
 * Turns the digests of one comparison into a verdict on each member. The caller's {@link Rule} says how far it binds.
 *
 *   state      the member                                  serves   next
 *   equal      is not known to differ from one that serves yes      disputed, corrupt
 *   disputed   differs, and the rule blames nobody         yes      equal, corrupt
 *   corrupt    differs from the group that has won         no       equal, only by a round in which its own group wins
 *
 * A member that takes no part in a round keeps its state. The exception is a *tie-break*, a verdict that no majority
 * has decided: all members but its winners are corrupt, because an absent one may have any state.
 *
 * "Corrupt" is the word for such a member everywhere. Only published names differ: the list `outliers`, the note
 * `LogRepair.isOutlier`, and a replica's standing "wrong". States "differ" before it is known which one is corrupt.
 */

import { invariant } from "../../base/invariant.js";
import type { NodeId } from "../../traits/transport.js";

/**
 * Which group of equal states wins a round.
 *
 *   report          none, unless all agree
 *   majority        a majority of those that took part
 *   largest group   a majority of all members, or else the earlier winners. If those differ, or there are none, it is
 *                   the largest group with a voter, and among equals the one with the lowest id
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
  /** If no majority has decided: the group of members with equal states that comes first. */
  readonly largestGroup?: readonly NodeId[];
  /** The members that the verdict lets serve. Only a majority of all members takes that from them. */
  readonly winners?: readonly NodeId[];
  /** The members of the latest comparison, in groups with equal states. */
  readonly groups?: readonly (readonly NodeId[])[];
  /** The parts in which the groups' states differ, such as `table "jobs"`, if the machine can name them. */
  readonly parts?: readonly string[];
}

/** The part of a verdict that must outlast a restart, so that a later round cannot choose other winners. */
export type Decision = Pick<Corruption, "index" | "largestGroup" | "winners">;

export function decisionOf({ index, largestGroup, winners }: Decision): Decision | undefined {
  return winners && { index, winners, ...(largestGroup && { largestGroup }) };
}

export function isTieBreak(decision: Decision | undefined): boolean {
  return decision?.winners !== undefined && decision.largestGroup !== undefined;
}

export const NO_CORRUPTION: Corruption = { index: 0, outliers: [], disputed: [] };

export interface Round {
  readonly index: number;
  /** The digests of the members that took part. */
  readonly digests: ReadonlyMap<NodeId, string>;
  /** All members that hold a state. */
  readonly members: readonly NodeId[];
  /** Those that cannot lead. If only they won, the cluster could take no commands. */
  readonly learners?: readonly NodeId[];
  readonly rule: Rule;
  /** See `ComparisonPolicy.trusted`. */
  readonly trusted?: readonly NodeId[] | undefined;
}

export function sortedIds(...lists: (readonly NodeId[])[]): NodeId[] {
  return [...new Set(lists.flat())].sort((one, other) => one - other);
}

/** The verdict after a round. */
export function judge(before: Corruption, round: Round): Corruption {
  const { digests, index, members, rule, trusted = [] } = round;
  const compared = digests.size > 1 ? sortedIds([...digests.keys()]) : [];
  const groups = groupsOf(compared, round);
  const majorityOf = (voters: readonly NodeId[]) =>
    groups.find((group) => 2 * group.filter((id) => voters.includes(id)).length > voters.length);
  const absent = (ids: readonly NodeId[]) => ids.filter((id) => members.includes(id) && !compared.includes(id));
  // A report does not say who is wrong, so it may be the absent member.
  if (rule === "report" && absent(before.disputed).length > 0) return before;

  const majority =
    rule === "report"
      ? groups.find((group) => group.length === compared.length)
      : (majorityOf(trusted.filter((id) => digests.has(id))) ?? majorityOf(rule === "majority" ? compared : members));
  const found = { index, ...(groups.length > 1 && { groups }) };
  if (rule === "largest group") return { ...found, disputed: [], ...chooseWinners(before, round, groups, majority) };

  const losers = compared.filter((id) => majority?.includes(id) !== true);
  const blamed = majority === undefined ? losers.filter((id) => before.outliers.includes(id)) : losers;
  const outliers = sortedIds(absent(before.outliers), blamed);
  const disputed = sortedIds(absent(before.disputed), losers).filter((id) => !outliers.includes(id));
  const largestGroup = rule === "report" && majority === undefined ? groups[0] : undefined;
  return { ...found, outliers, disputed: disputed.length > 1 ? disputed : [], ...(largestGroup && { largestGroup }) };
}

/** Groups members by their digests, in the order in which the groups win a tie-break. */
function groupsOf(compared: readonly NodeId[], { digests, learners = [] }: Round): NodeId[][] {
  const canLead = (group: NodeId[]) => Number(group.some((id) => !learners.includes(id)));
  return [...new Set(compared.map((id) => digests.get(id)))]
    .map((digest) => compared.filter((id) => digests.get(id) === digest))
    .sort((one, other) => canLead(other) - canLead(one) || other.length - one.length);
}

/** Applies the rule "largest group". */
function chooseWinners(
  before: Corruption,
  { members }: Round,
  groups: readonly NodeId[][],
  majority: readonly NodeId[] | undefined,
): Pick<Corruption, "largestGroup" | "outliers" | "winners"> {
  const compared = groups.flat();
  const isAbsent = (id: NodeId) => !compared.includes(id);
  const serving = members.filter((id) => !before.outliers.includes(id));
  const earlier = serving.filter((id) => before.winners?.includes(id));
  const wasTieBreak = isTieBreak(before) && earlier.length > 0;
  const firstWith = (ids: readonly NodeId[]) => groups.find((group) => group.some((id) => ids.includes(id)));
  // An absent member may be serving, so corrupt ones get another chance only if there is nobody else.
  const challengers = wasTieBreak ? [] : serving.length === 0 && !members.some(isAbsent) ? members : serving;
  const group = majority ?? firstWith(earlier) ?? firstWith(challengers) ?? [];
  const losers = compared.filter((id) => !group.includes(id));
  const hasNewLoser = (ids: readonly NodeId[]) => losers.some((id) => ids.includes(id));
  const winners = sortedIds(group, hasNewLoser(earlier) ? [] : earlier.filter(isAbsent));
  invariant(winners.length > 0 || members.some(isAbsent), "a comparison of all members leaves one that serves");

  const isTie = majority === undefined && (wasTieBreak || hasNewLoser(serving) || serving.length === 0);
  const hasLost = (id: NodeId) =>
    isTie ? !winners.includes(id) : isAbsent(id) ? !serving.includes(id) : losers.includes(id);
  const outliers = sortedIds(members.filter(hasLost));
  if (outliers.length === 0 || winners.length === 0) return { outliers };
  return { outliers, winners, ...(isTie && { largestGroup: winners }) };
}

/** The most parts of a state that a verdict names. */
const MAX_PARTS = 8;

/** The names of the parts whose hashes are not the same in all of these states. */
export function differingParts(states: readonly Readonly<Record<string, string>>[]): string[] {
  const differs = (name: string) => states.some((state) => state[name] !== states[0]?.[name]);
  const names = [...new Set(states.flatMap((state) => Object.keys(state)))].filter(differs).sort();
  return names.length > MAX_PARTS ? [...names.slice(0, MAX_PARTS), `${names.length - MAX_PARTS} more`] : names;
}

function nameNodes(ids: readonly NodeId[]): string {
  return `node${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`;
}

/** Says which members agree, and in which parts the others differ; "" if the last round has not shown that. */
export function describeGroups({ groups, parts = [] }: Pick<Corruption, "groups" | "parts">): string {
  if (groups === undefined) return "";
  const states = groups.map((ids) => `${nameNodes(ids)} ${ids.length === 1 ? "agrees with no other" : "agree"}`);
  return [...states, ...(parts.length > 0 ? [`the difference is in ${parts.join(", ")}`] : [])].join("; ");
}

/** Describes a verdict that members differ, for a notice. */
export function describeVerdict(verdict: Corruption): string {
  const { disputed, groups, index, largestGroup, outliers } = verdict;
  const details = groups === undefined ? "" : ` (${describeGroups(verdict)})`;
  const differing = groups?.flat() ?? sortedIds(outliers, disputed, largestGroup ?? []);
  const differ = `the states of ${nameNodes(sortedIds(differing))} differ at index ${index}${details}`;
  if (largestGroup?.length && disputed.length > 0)
    return `${differ}. All keep serving, because the cluster is older than that comparison`;
  if (outliers.length === 0) return `${differ}, and no majority tells which one is right`;
  if (largestGroup?.length) return `${differ}, and no majority agrees, so only ${nameNodes(largestGroup)} may serve`;
  const state = `the state of node ${outliers.join(", ")}`;
  return `${state} differs from the others' at index ${index}${details}, so it serves no reads`;
}
