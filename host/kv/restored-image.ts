/**
 * The preparation of a backup's state for a new cluster. The old cluster has gone on since the backup, and its clients remember that:
 *
 * - Its tokens must be worth nothing, so the secret that signs them is drawn anew.
 * - Its revisions must not be given out again, because they serve as fencing tokens. So the revision jumps above all of them, and all
 *   history counts as compacted: a watch that resumes is told to list again.
 * - Its log indexes must not be given out again either, because they serve as entity tags. So the new log begins above them.
 *
 * The secret and the revision are in the head of the state (snapshot.ts), which is changed in place.
 */

import { FieldReader } from "../base/bytes.js";
import { SessionMachine, SessionSnapshotError, SNAPSHOT_VERSION } from "../session/machine.js";
import { splitImage } from "../storage/snapshot/image.js";
import { MAX_RAISED_REVISION } from "./mvcc/revisions.js";
import { AUTH_FORMAT, REVISION_FORMAT } from "./snapshot.js";
import { KvSnapshotError, SnapshotReader } from "./snapshot-reader.js";

/** A placeholder for the codec of results, which are never encoded or decoded here. */
const NO_RESULTS = { encode: () => new Uint8Array(0), decode: () => undefined };

/**
 * The new revision follows from the time of day. No cluster makes so many revisions per ms in the long run, so it is also above those of
 * a cluster that was itself restored, even from the same backup. A record's 48 bits last until the year 2114.
 */
const REVISIONS_PER_MS = 100;
const EPOCH = Date.UTC(2025, 0, 1);
/** How far the revision jumps if the time of day gives no higher one. */
const FALLBACK_JUMP = 1_000_000_000;

export interface RestoreOptions {
  /** The time of day, in ms since 1970. */
  readonly timeOfDay: number;
  readonly randomBytes: (length: number) => Uint8Array;
  /** Leaves revisions and history as they are in the backup. */
  readonly keepsRevisions?: boolean | undefined;
}

export interface RestoredImage {
  /** The revision of the new cluster; undefined for a state without revisions. */
  readonly revision: number | undefined;
  /** Whether users have to log in. */
  readonly hasUsers: boolean;
  /** The changed image, which has the same length as the original. */
  readonly pieces: Iterable<Uint8Array>;
}

/** @param image a snapshot's image, in pieces that need to stay valid only until the next one */
export function restoredImage(image: Iterable<Uint8Array>, options: RestoreOptions): RestoredImage {
  const pieces = image[Symbol.iterator]();
  let head = new Uint8Array(0);
  // Hardly ever does the first piece end before the secret. If it does, there are few attempts.
  for (let needed = 1, next = pieces.next(); next.done !== true; next = pieces.next()) {
    head = Buffer.concat([head, next.value]);
    if (head.length < needed) continue;
    const changed = changeHead(head, options);
    if (changed !== undefined) return { ...changed, pieces: joined(head, pieces) };
    needed = 2 * head.length;
  }
  return { ...(changeHead(head, options) ?? UNCHANGED), pieces: [head] };
}

/** Whether an image holds the key-value store, and not another machine's state. It is read up to the store's beginning. */
export function isStoreImage(image: Iterable<Uint8Array>): boolean {
  let head = new Uint8Array(0);
  for (const piece of image) {
    head = Buffer.concat([head, piece]);
    if (splitImage(head)?.machine[0] !== SNAPSHOT_VERSION) return false;
    if (storeIn(head) !== undefined) return true;
  }
  return false;
}

/** Whether an image holds the store up to its last byte. The check keeps no keys, so it needs little memory. */
export function isWholeStoreImage(image: Iterable<Uint8Array>): boolean {
  const inner = { apply: () => undefined, snapshot: () => [], restore() {}, restoring: () => new SnapshotReader() };
  const sink = new SessionMachine(inner, NO_RESULTS).restoring();
  let isFirst = true;
  try {
    for (const piece of image) {
      const state = isFirst ? splitImage(piece)?.machine : piece;
      if (state === undefined) return false;
      sink.write(state);
      isFirst = false;
    }
    sink.end();
    return true;
  } catch (error) {
    if (error instanceof KvSnapshotError || error instanceof SessionSnapshotError) return false;
    throw error;
  }
}

function* joined(head: Uint8Array, rest: Iterator<Uint8Array>): Generator<Uint8Array> {
  yield head;
  for (let next = rest.next(); next.done !== true; next = rest.next()) yield next.value;
}

type Changed = Omit<RestoredImage, "pieces">;

const UNCHANGED: Changed = { revision: undefined, hasUsers: false };

/** @returns undefined, and changes nothing, if the bytes end too early */
function changeHead(image: Uint8Array, options: RestoreOptions): Changed | undefined {
  const store = storeIn(image);
  if (store === undefined) return undefined;
  const reader = new FieldReader(store);
  const format = reader.u8();
  if (reader.fault === undefined && format < REVISION_FORMAT) return UNCHANGED;
  // The revision, and the compacted revision.
  const revisions = reader.view(16);
  const authStore = format >= AUTH_FORMAT ? authStoreIn(reader) : undefined;
  if (reader.fault !== undefined) return undefined;
  authStore?.secret.set(options.randomBytes(authStore.secret.length));
  const view = new DataView(revisions.buffer, revisions.byteOffset, revisions.length);
  let revision = Number(view.getBigUint64(0, true));
  if (options.keepsRevisions !== true) {
    revision = jumpAfter(revision, options.timeOfDay);
    for (const at of [0, 8]) view.setBigUint64(at, BigInt(revision), true);
  }
  return { revision, hasUsers: authStore?.isEnabled ?? false };
}

/** Reads the cluster version and the beginning of the auth store. The secret shares the reader's memory. */
function authStoreIn(reader: FieldReader): { readonly isEnabled: boolean; readonly secret: Uint8Array } {
  reader.u32();
  const isEnabled = reader.u8() === 1;
  reader.u64();
  return { isEnabled, secret: reader.part() };
}

/** The new cluster's first revision or log index, given the last one that is known of the old cluster. */
export function jumpAfter(last: number, timeOfDay: number): number {
  const byTime = revisionAt(timeOfDay);
  return byTime > last ? byTime : last + FALLBACK_JUMP;
}

/** The revision for a time of day; 0 or less if the clock is far off. */
export function revisionAt(timeOfDay: number): number {
  const revision = Math.floor(timeOfDay - EPOCH) * REVISIONS_PER_MS;
  return revision <= MAX_RAISED_REVISION ? revision : 0;
}

/** The store's part of a snapshot image, without a copy; undefined if the bytes end before it. */
function storeIn(image: Uint8Array): Uint8Array | undefined {
  const whole = splitImage(image);
  if (whole === undefined) return undefined;
  let store: Uint8Array | undefined;
  const restore = (bytes: Uint8Array) => {
    store = bytes;
  };
  const inner = { apply: () => undefined, snapshot: () => [], restore };
  try {
    new SessionMachine(inner, NO_RESULTS).restore(whole.machine);
  } catch (error) {
    if (!(error instanceof SessionSnapshotError)) throw error;
  }
  return store;
}
