/**
 * The decisions of recovery. Wherever the valid records of a log stop, recovery collects two facts and looks them up here: what lies at that
 * place, and what says that more was written. The start (../recovery.ts) and the scan of a damaged log (scan.ts) use the same table.
 *
 * A crash can tear only the last batch, and leaves its sectors missing, zero or as they were. Nothing in a torn batch was reported durable,
 * so it is cut off. Any other loss may hold an acknowledged write, and needs a repair. A bad segment header, or a valid record that
 * contradicts the ones before it (replay.ts), needs no decision: no crash leaves one.
 */

import { invariant } from "../../../base/invariant.js";

/** The kinds of contents that recovery may find where the valid records stop. tail.ts tells them apart. */
export type Finding =
  | "no segment"
  | "end of file"
  /** A record with missing or zero sectors, or too few bytes for a vote or an entry. */
  | "incomplete"
  /** Bytes that are no record, and begin within a sector. Rot takes whole sectors, so the disk may have held them before the write. */
  | "foreign"
  /** A record that was written completely, and has a wrong checksum. */
  | "corrupt"
  /** A sector for which the disk reports EIO. */
  | "unreadable";

/** The strongest evidence that more was written where the valid records stop. */
export type Evidence =
  | "none"
  /** `last-batch` says that a batch was begun there. */
  | "begun"
  /** The next segment's header, a later record or a side file says that the log was durable there. */
  | "durable";

export type Action = "create" | "open" | "truncate" | "repair";

// biome-ignore format: a table
const TABLE: Readonly<Record<Finding, Readonly<Record<Evidence, Action>>>> = {
  "no segment":  { none: "create",   begun: "repair",   durable: "repair" },
  "end of file": { none: "open",     begun: "open",     durable: "repair" },
  incomplete:    { none: "truncate", begun: "truncate", durable: "repair" },
  foreign:       { none: "truncate", begun: "repair",   durable: "repair" },
  corrupt:       { none: "repair",   begun: "repair",   durable: "repair" },
  unreadable:    { none: "repair",   begun: "repair",   durable: "repair" },
};

export function decide(finding: Finding, evidence: Evidence): Action {
  const action = TABLE[finding][evidence];
  invariant(evidence !== "durable" || action === "repair", "recovery never drops durable data");
  return action;
}
