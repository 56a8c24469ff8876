/** The quota: whether the store may grow. */

import { StoreError } from "../../kv/errors.js";
import type { KeySpace } from "../../kv/key-space.js";
import { MAX_MESSAGE_BYTES } from "./limits.js";

/** Keys and history together may take this multiple of the quota, until history is compacted. */
const HISTORY_SHARE = 1.25;

/** The bytes that count against the quota. */
export function usedBytesOf({ history, leases }: Pick<KeySpace, "history" | "leases">): number {
  return history.newestBytes + leases.bytes;
}

/** Why nothing more may be added to a store with this quota in bytes. */
export function checkSpace({ compacted, history, leases, revision }: KeySpace, quota: number): StoreError | undefined {
  const { live } = history.log;
  const used = usedBytesOf({ history, leases });
  if (used >= quota) {
    const message = `the keys take ${used} bytes, and may take ${quota}: delete some`;
    return new StoreError("ErrNoSpace", message);
  }
  // Compaction frees what the latest revision has replaced only once there is another one.
  if (live < quota * HISTORY_SHARE || compacted >= revision) return undefined;
  const message = `the store takes ${live} bytes, with history that it will give up: try again in a few seconds`;
  return new StoreError("ErrNoSpace", message);
}

/** The error if a transaction may not store `bytes` of existing values again. One message's worth is always allowed. */
export function checkCopies({ history }: KeySpace, quota: number, bytes: number): StoreError | undefined {
  if (bytes <= MAX_MESSAGE_BYTES || history.log.live + bytes <= quota * HISTORY_SHARE) return undefined;
  return new StoreError(
    "ErrNoSpace",
    `the store has no room to copy the ${bytes} bytes that a transaction keeps: divide it`,
  );
}
