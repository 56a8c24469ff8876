/** A cluster's rates per second, from two samples. */

import type { ClusterBody, MemberStatus } from "../../../../host/server/cluster/cluster-body.js";
import { leaderOf } from "../../health.js";
import type { Look } from "./polling.js";

export function committed({ members }: ClusterBody): number {
  return Math.max(0, ...members.map(({ status }) => status?.commit ?? 0));
}

/** The entries committed per second, between each sample and the next. */
export function commitRates(looks: readonly Look[]): number[] {
  return looks.slice(1).map((look, i) => {
    const before = looks[i] as Look;
    return perSecond(committed(before.cluster), committed(look.cluster), look.at - before.at);
  });
}

/** A member's rate per second; null where that is not known yet. */
export function rateOf(looks: readonly Look[], id: number, count: (status: MemberStatus) => number): number | null {
  const [before, now] = looks.slice(-2);
  if (before === undefined || now === undefined) return null;
  const [first, last] = [statusOf(before, id), statusOf(now, id)];
  return first === null || last === null ? null : perSecond(count(first), count(last), now.at - before.at);
}

/** The time for which the latest samples have found no leader, in ms. */
export function leaderlessTime(looks: readonly Look[]): number {
  const first = looks[looks.findLastIndex(({ cluster }) => leaderOf(cluster).leader !== 0) + 1];
  return first === undefined ? 0 : (looks.at(-1) ?? first).at - first.at;
}

function statusOf({ cluster }: Look, id: number): MemberStatus | null {
  return cluster.members.find((member) => member.id === id)?.status ?? null;
}

/** The rate of a counter per second, and 0 if it has fallen: a restarted node counts from 0. */
function perSecond(from: number, to: number, ms: number): number {
  return (Math.max(0, to - from) * 1000) / Math.max(1, ms);
}
