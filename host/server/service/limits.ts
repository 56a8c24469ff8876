/**
 * The division of the memory that a server's process may use:
 *
 *   | program, sessions, the log's window | keys and leases: the quota | history, gaps, snapshots, clients |
 *   |<------------ 256 MiB -------------->|<--- a third of the rest -->|<---------- two thirds ----------->|
 */

import { clientBytesFor } from "../../base/memory-budget.js";
import { processMemoryBytes } from "../../base/system.js";
import { StoreError } from "../../kv/errors.js";

const MIB = 2 ** 20;
const GIB = 2 ** 30;
/** The memory of a server without any keys, under load. */
const PROGRAM_BYTES = 256 * MIB;
/** However little memory there is, the quota may be this large. */
const MIN_QUOTA_BYTES = 16 * MIB;
/** The most that etcd recommends for its own store. */
const MAX_DEFAULT_QUOTA_BYTES = 8 * GIB;
/** The maximum quota. Records have addresses for 32 GiB, of which history and gaps may take half. */
const MAX_QUOTA_BYTES = 16 * GIB;
/**
 * Bytes of memory for each byte of the quota. A full store has a quarter more as history, segments may be a third empty, and a snapshot
 * pins history while it is written. The default allows for all of that at once; a chosen quota at least for history and the index.
 */
const DEFAULT_MEMORY_PER_BYTE = 3;
const MIN_MEMORY_PER_BYTE = 1.5;

/** Bytes of memory that this process may use: the limit of its container, or the machine's memory. */
export const PROCESS_MEMORY_BYTES = processMemoryBytes();

/** The longest message between servers: room for etcd's longest request, 1.5 MiB, with the rest of its command. */
export const MAX_MESSAGE_BYTES = 2 * MIB;
/** ms between two progress messages to an idle watch, as in etcd. */
export const DEFAULT_WATCH_PROGRESS_MS = 600_000;
/** Bytes of memory that history may take. */
export const DEFAULT_HISTORY_BYTES = 128 * MIB;
/** Bytes that keys and leases may take before the store refuses to grow. */
export const DEFAULT_QUOTA_BYTES = defaultQuota(PROCESS_MEMORY_BYTES);
/** Bytes that may be held for all clients together. */
export const DEFAULT_CLIENT_BYTES = clientBytesFor(PROCESS_MEMORY_BYTES);

/** The quota of a process that may use this many bytes of memory. */
export function defaultQuota(memory: number): number {
  return Math.min(MAX_DEFAULT_QUOTA_BYTES, quotaIn(memory, DEFAULT_MEMORY_PER_BYTE));
}

/**
 * The quota in effect, with a warning if the wanted one does not fit. A quota never stops a start: a small store runs
 * with any.
 */
export function effectiveQuota(
  quotaBytes: number | undefined,
  memory = PROCESS_MEMORY_BYTES,
): { readonly bytes: number; readonly warning?: string } {
  const wanted = quotaBytes ?? defaultQuota(memory);
  const max = Math.min(MAX_QUOTA_BYTES, quotaIn(memory, MIN_MEMORY_PER_BYTE));
  if (wanted <= max) return { bytes: wanted };
  const reason = max === MAX_QUOTA_BYTES ? "" : ` in the ${Math.floor(memory / MIB)} MiB that this process may use`;
  const hint = `give at most ${max} as --quota-bytes, which is the quota in effect`;
  return { bytes: max, warning: `a quota of ${wanted} bytes is more than the store can hold${reason}: ${hint}` };
}

function quotaIn(memory: number, memoryPerByte: number): number {
  return Math.max(MIN_QUOTA_BYTES, Math.floor((memory - PROGRAM_BYTES) / memoryPerByte));
}

/**
 * The error when the budget for clients has no room.
 * @param isUnchanged false if the request has written something already
 */
export function memoryBusy(isUnchanged = true): StoreError {
  const reason = "this node holds as much memory for clients as it may";
  if (isUnchanged) return new StoreError("ErrTooManyRequests", `${reason}: try again later`);
  return new StoreError("ErrTimeout", `${reason}, and has none for the response`, false);
}
