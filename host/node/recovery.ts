/**
 * A node's recovery at its start: the newest valid snapshot and the log after it. A damaged snapshot is skipped if
 * the previous one and the log, or the log alone, contain the same data. If the log does not reach back far enough, the
 * node needs a repair: it never starts with less than it once acknowledged.
 */

import { Entry } from "../core/abi.js";
import { entrySizeAt } from "../core/entry.js";
import type { CoreNode } from "../core/node.js";
import type { KeptSnapshot } from "../storage/snapshot/image.js";
import { splitImage } from "../storage/snapshot/image.js";
import type { SnapshotStore } from "../storage/snapshot/store.js";
import { COPY_HINT, DAMAGE_HINT } from "../storage/wal/errors.js";
import { DamageError, type EntryRun, type Recovered, type Storage, StorageError } from "../traits/storage.js";
import type { NodeNotice } from "./options.js";

/** By how much the term rises in a recovered or restored cluster: more than any majority can have gone through since this node last heard of it. With one
 * election per second, that takes eleven days without a pause. */
export const TERM_LEAP = 1_000_000;
/** Bytes of a snapshot that are read at a time: more than a configuration has. */
const PIECE_BYTES = 1 << 20;
/** Bytes of the log that are restored before other work continues. */
const BYTES_PER_TICK = 64 << 10;
/** Bytes of the log that are restored in the first tick, while the code is not compiled yet. */
const FIRST_BYTES = 8 << 10;

export interface FoundSnapshot<Loaded> {
  /** The newest valid snapshot; undefined if the log begins at index 1. */
  readonly newest: Loaded | undefined;
  /** Indexes of all snapshots in the store, including damaged ones. */
  readonly stored: readonly number[];
}

/**
 * Finds the snapshot that the log continues.
 * @param load reads a whole snapshot, and rejects with a StorageError if it is damaged.
 * @throws {StorageError} if there is none
 */
export async function findSnapshot<Loaded>(
  store: SnapshotStore | undefined,
  recovered: Recovered,
  notice: (notice: NodeNotice) => void,
  load: (index: number) => Promise<Loaded>,
): Promise<FoundSnapshot<Loaded>> {
  const stored = (await store?.open()) ?? [];
  return { newest: await chooseSnapshot(store, stored, recovered, notice, DAMAGE_HINT, load), stored };
}

/**
 * The newest valid one of these snapshots, newest first; undefined if the log begins at index 1.
 * @param hint what to do if there is none and the log begins later
 * @throws {StorageError} if there is none and the log begins later
 */
export async function chooseSnapshot<Loaded>(
  store: SnapshotStore | undefined,
  stored: readonly number[],
  recovered: Recovered,
  notice: (notice: NodeNotice) => void,
  hint: string,
  load: (index: number) => Promise<Loaded>,
): Promise<Loaded | undefined> {
  const damages: string[] = [];
  let unread: StorageError | undefined;
  for (const index of stored) {
    if (store === undefined || index < recovered.compacted) continue;
    try {
      const newest = await load(index);
      tell(damages, `the one of index ${index} and the log after it are used instead`, notice);
      return newest;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      damages.push(error.message);
      if (error.cause !== undefined && !(error instanceof DamageError)) unread ??= error;
    }
  }
  if (recovered.compacted > 0) {
    const behind = `the log begins after index ${recovered.compacted}`;
    // A snapshot that could not be read may be valid: the system's error says what to do.
    if (unread !== undefined) {
      const { cause, file, message } = unread;
      throw new StorageError(`${behind}, and the snapshot there cannot be read: ${message}`, file, undefined, {
        cause,
      });
    }
    const found = damages.length > 0 ? damages.join("; ") : "there is none";
    const where = store === undefined ? "" : ` in ${store.place}`;
    const wanted = `${behind}, and no snapshot${where} reaches that far: ${found} (${COPY_HINT})`;
    // Without a store, no peer's snapshot could be kept.
    throw new (store === undefined ? StorageError : DamageError)(`${wanted}. ${hint}.`);
  }
  tell(damages, "the log reaches back to the beginning and is used instead", notice);
  return undefined;
}

/**
 * Reads all of a snapshot, a piece at a time, and keeps its configuration.
 * @throws {StorageError} if it is damaged
 */
export async function examine(store: Required<SnapshotStore>, index: number): Promise<KeptSnapshot> {
  const info = await store.info(index);
  const piece = new Uint8Array(Math.min(PIECE_BYTES, info.bytes));
  let configuration: Uint8Array | undefined;
  for (let at = 0; at < info.bytes; at += PIECE_BYTES) {
    const length = store.read(index, at, piece);
    configuration ??= splitImage(piece.subarray(0, length))?.configuration.slice();
    if (configuration === undefined) break;
  }
  if (configuration !== undefined) return { ...info, configuration };
  throw new StorageError(`the snapshot of index ${index} does not begin with a configuration`);
}

function tell(damages: readonly string[], instead: string, notice: (notice: NodeNotice) => void): void {
  if (damages.length === 0) return;
  notice({ kind: "snapshot-damaged", message: `${damages.join("; ")}: ${instead}` });
}

/**
 * Gives the core what was found. `bootstrap` is the initial configuration, in wire form, if there is no snapshot.
 * @param pause lets other work run, again and again while a long log is read
 * @returns the bytes of entries after the snapshot
 */
export async function restoreCore(
  core: CoreNode,
  storage: Storage,
  recovered: Recovered,
  snapshot: KeptSnapshot | undefined,
  bootstrap: Uint8Array,
  notice: (notice: NodeNotice) => void,
  pause: () => Promise<void>,
): Promise<number> {
  const { term: savedTerm, vote: savedVote } = recovered.hardState;
  const term = Math.max(savedTerm, snapshot?.term ?? 0);
  // A snapshot from a leader of a later term may have reached the disk before the term did. The node gave no vote in
  // that term: a vote is not sent before it is durable.
  const vote = term === savedTerm ? savedVote : 0;
  core.restoreHardState(term, vote);
  if (snapshot === undefined) {
    core.restoreSnapshot(0, 0, bootstrap);
    return restoreEntries(core, recovered, 0, pause);
  }
  const { configuration, index } = snapshot;
  const log = rereadable(recovered);
  if (continuesFrom(log, snapshot)) {
    core.restoreSnapshot(index, snapshot.term, configuration, recovered.compacted);
    const bytes = await restoreEntries(core, log, index, pause);
    if (term !== savedTerm) storage.writeHardState({ term, vote });
    return bytes;
  }
  core.restoreSnapshot(index, snapshot.term, configuration);
  if (recovered.lastIndex > 0) {
    const message = `the log ended at index ${recovered.lastIndex} without what the snapshot of index ${index} covers`;
    notice({ kind: "log-superseded", message: `${message}, and begins after that now` });
  }
  if (term !== savedTerm) storage.writeHardState({ term, vote });
  if (recovered.lastIndex >= index) storage.truncate(index);
  storage.compact(index);
  return 0;
}

/** Whether the log holds the snapshot's last entry, or begins right after it. Otherwise the snapshot came from a
 * leader, and it replaces the whole log. */
export function continuesFrom(recovered: Recovered, { index, term }: KeptSnapshot): boolean {
  if (recovered.compacted === index) return true;
  if (recovered.lastIndex < index) return false;
  for (const run of runsFrom(recovered, index)) {
    const view = viewOf(run);
    let at = run.first;
    for (let offset = 0; offset < run.bytes.length; offset += entrySizeAt(view, offset)) {
      if (at++ === index) return Number(view.getBigUint64(offset + Entry.term, true)) === term;
    }
  }
  return false;
}

/** Copies recovered entries if they come from an iterator, because a log with a snapshot is read twice. */
export function rereadable(recovered: Recovered): Recovered {
  if (recovered.entriesFrom !== undefined || !("next" in recovered.entries)) return recovered;
  const entries = Array.from(recovered.entries, ({ bytes, first }) => ({ first, bytes: new Uint8Array(bytes) }));
  return { hardState: recovered.hardState, compacted: recovered.compacted, lastIndex: recovered.lastIndex, entries };
}

/** The log from an index on, or from before it. */
function runsFrom({ entries, entriesFrom }: Recovered, index: number): Iterable<EntryRun> {
  return entriesFrom?.(index) ?? entries;
}

/**
 * Gives the core the entries after `index`, in pieces no longer than a message.
 * @returns their bytes
 */
async function restoreEntries(
  core: CoreNode,
  recovered: Recovered,
  index: number,
  pause: () => Promise<void>,
): Promise<number> {
  const { maxMessage } = core.plan;
  let bytes = 0;
  let sliceStart = 0;
  let max = FIRST_BYTES;
  if (recovered.lastIndex <= index) return 0;
  for (const run of runsFrom(recovered, index + 1)) {
    if (bytes - sliceStart >= max) {
      await pause();
      sliceStart = bytes;
      max = Math.min(2 * max, BYTES_PER_TICK);
    }
    const view = viewOf(run);
    let end = 0;
    for (let at = run.first; at <= index && end < run.bytes.length; at++) end += entrySizeAt(view, end);
    bytes += run.bytes.length - end;
    for (let start = end; end < run.bytes.length; start = end) {
      while (end < run.bytes.length && end + entrySizeAt(view, end) - start <= maxMessage)
        end += entrySizeAt(view, end);
      if (end === start) {
        const size = entrySizeAt(view, end);
        throw new RangeError(`an entry of ${size} bytes in the log does not fit maxMessage (${maxMessage}): raise it`);
      }
      core.restoreEntries(run.bytes.subarray(start, end));
    }
  }
  return bytes;
}

function viewOf({ bytes }: EntryRun): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
