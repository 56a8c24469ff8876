/**
 * Maps the numbers of changes to the revisions that clients see. A cluster that was bootstrapped without revisions begins to
 * count them after a change, the origin. Earlier changes have the first revision, and a key that one of them has set
 * counts as set once.
 */

import { type Block, revisionIn, versionIn } from "./record.js";

export const FIRST_REVISION = 1;
/** The highest revision that a restore or an import may set. A record has 48 bits, so as many writes can follow. */
export const MAX_RAISED_REVISION = 2 ** 47;
/** How many revisions a raise skips at least. The source of an import may make so many more while its clients move. */
export const MIN_RAISE = 1_000_000;

/** The revision that clients see for an internal change number. */
export function shownRevision(change: number, origin: number): number {
  return change <= origin ? FIRST_REVISION : change - origin + FIRST_REVISION;
}

/** How many times the key of a record has been set since it was created; 0 if the record deletes it. */
export function shownVersion(block: Block, at: number, origin: number): number {
  const version = versionIn(block, at);
  return version > 1 && revisionIn(block, at) <= origin ? 1 : version;
}
