/**
 * The choice of the next leader when a leader stops. The core counts on a member until it has been silent for an election timeout. A lost
 * connection shows earlier that one is gone, as when all nodes are restarted in a row.
 */

import { MemberRole } from "../../core/abi.js";
import type { NodeReport } from "../status.js";

type LeaderReport = Pick<NodeReport, "commit" | "id" | "members">;

/**
 * @param connected the members with a connection.
 * @returns 0 if the core may choose from all of them
 */
export function successor(report: LeaderReport, connected: readonly number[]): number {
  const { commit } = report;
  const others = candidatesOf(report);
  const there = others.filter(({ id }) => connected.includes(id));
  if (there.length === others.length) return 0;
  const rank = ({ priority, progress }: (typeof there)[number]) => {
    const match = progress?.match ?? 0;
    return [Number(match >= commit), priority, match];
  };
  const [best] = there.sort((one, other) => compare(rank(other), rank(one)));
  return best?.id ?? 0;
}

/** Whether a member that could lead is connected. */
export function hasSuccessor(report: LeaderReport, connected: readonly number[]): boolean {
  return candidatesOf(report).some(({ id }) => connected.includes(id));
}

function candidatesOf({ id: own, members }: LeaderReport) {
  return members.filter(
    ({ id, roles }) => id !== own && (roles & MemberRole.VOTER) !== 0 && (roles & MemberRole.WITNESS) === 0,
  );
}

function compare(one: readonly number[], other: readonly number[]): number {
  const at = one.findIndex((value, i) => value !== other[i]);
  return at < 0 ? 0 : (one[at] ?? 0) - (other[at] ?? 0);
}
