/** A node's inventory: the entries and snapshots that it has, and those that it may have had. */

import { MemberRole } from "../../core/abi.js";
import type { MemberInfo } from "../../core/configuration.js";
import type { SnapshotInfo } from "../../storage/snapshot/store.js";
import type { EntryPosition } from "../../traits/machine.js";
import type { IndexRange, Span } from "../../traits/repair.js";

export interface OfferedSnapshot extends SnapshotInfo {
  /** See `Snapshots.edition`. Requests for the snapshot repeat it. */
  readonly edition?: number | undefined;
}

export interface Inventory {
  /** The node's term. It is only a lower bound while the node's vote is unknown. */
  readonly term: number;
  readonly isLeader: boolean;
  /** False while the node repairs its disk, and takes no part in Raft. */
  readonly isRunning: boolean;
  /** The entries up to this index are committed. */
  readonly commit: number;
  /** An upper bound on what the node has acknowledged: the exact end of its log, unless damage hides that. */
  readonly bound: EntryPosition;
  readonly spans: readonly Span[];
  /** The node's intact snapshots. */
  readonly snapshots: readonly OfferedSnapshot[];
  /** The newest configuration that the node knows, which is in effect from `index` on. */
  readonly configuration: { readonly index: number; readonly members: readonly MemberInfo[] };
  /** Whether damage may hide a later configuration. */
  readonly mayHideConfiguration?: boolean;
}

/** Orders positions as an election does: negative if `one` is less up to date. */
export function compare(one: EntryPosition, other: EntryPosition): number {
  return one.term - other.term || one.index - other.index;
}

export function newest(positions: readonly EntryPosition[]): EntryPosition {
  const { index, term } = positions.reduce((a, b) => (compare(a, b) < 0 ? b : a), { index: 0, term: 0 });
  return { index, term };
}

export function contains({ first, last }: IndexRange, index: number): boolean {
  return first <= index && index <= last;
}

export function hasRole({ roles = MemberRole.VOTER }: MemberInfo, role: number): boolean {
  return (roles & role) !== 0;
}

/** Whether a member is a witness. That role never changes, so any configuration tells. */
export function isWitness(id: number, inventories: Iterable<Inventory>): boolean {
  const members = [...inventories].flatMap(({ configuration }) => configuration.members);
  return members.some((member) => member.id === id && hasRole(member, MemberRole.WITNESS));
}

/** Formats ranges of indexes for a message: "entry 7", or "entries 7 to 9, 12". */
export function describeRanges(ranges: readonly IndexRange[]): string {
  const named = ranges.map(({ first, last }) => {
    if (last === Number.MAX_SAFE_INTEGER) return `from ${first} on`;
    return first === last ? `${first}` : `${first} to ${last}`;
  });
  return `${ranges.length === 1 && ranges[0]?.first === ranges[0]?.last ? "entry" : "entries"} ${named.join(", ")}`;
}
