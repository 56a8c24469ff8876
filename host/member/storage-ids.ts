/**
 * Storage ids tell the data directories of one member id apart.
 *
 *   > 1   drawn at the first start. Ids rise with the time of day, so the older of two is known
 *     1   a directory that had a log before it had an id: one without a roster, or a restored one
 *   < 0   the negation of a drawn id: a leader has accepted this directory in place of all earlier ones
 */

import type { NodeId } from "../traits/transport.js";
import type { MemberFacts } from "./directory/record.js";
import type { MemberRuntime } from "./runtime.js";

export type Storages = MemberFacts["storages"];

export const UNNAMED_STORAGE = 1;
const IDS_PER_MS = 1024;

export function drawStorageId(runtime: Pick<MemberRuntime, "random" | "timeOfDay">): number {
  return Math.max(UNNAMED_STORAGE + 1, Math.floor((runtime.timeOfDay() + runtime.random()) * IDS_PER_MS));
}

/**
 * Whether the id that a peer knows for this member proves that the member's data is gone.
 * @param isNew whether this run began with an empty log
 */
export function provesLoss(known: number | undefined, own: number | undefined, isNew: boolean): boolean {
  if (known === undefined || own === undefined || Math.abs(known) === Math.abs(own)) return false;
  if (isNew && own > 0) return true;
  // A peer that knows a younger id has met a later, empty run of this member first.
  return known < own && known !== UNNAMED_STORAGE && own !== UNNAMED_STORAGE;
}

/** The storage ids to keep, of those that a peer sends. A peer that contradicts one is believed only about itself. */
export function newStorages(known: Storages, theirs: Storages, sender: NodeId): Record<NodeId, number> {
  const entries = Object.entries(theirs).map(([member, storage]) => [Number(member), storage] as const);
  const isConsistent = entries.every(([member, storage]) => (known[member] ?? storage) === storage);
  const isNew = ([member, storage]: readonly [NodeId, number]) => {
    const before = known[member];
    return before === undefined ? isConsistent || member === sender : storage < Math.min(0, before);
  };
  return Object.fromEntries(entries.filter(isNew));
}
