/**
 * Snapshots of the store. Numbers, keys and values are as in a command; the same content always has the same snapshot.
 *
 * Format 1, without revisions: a version byte, a u32 number of keys, and then each key, its value and its u64 modIndex, in the
 * order of the keys' bytes.
 *
 * Format 3: a version byte, the revision and the lowest one that can be read, both u64; the leases, as a u32 number and of each
 * the id, the time to live and the renewal, 8 bytes each; and then records, of which each begins with a byte:
 *
 *   1   a key as it was before the first revision that can be read: key, value, lease, index, revision, create revision and
 *       version; in the order of the keys
 *   2   a key was set: key, value, lease, index, revision
 *   3   a key was deleted: key, index, revision; both in the order in which they happened
 *   0   the end
 *
 * Here keys have a length of 32 bits, and numbers have 8 bytes.
 *
 * Format 4, once all members understand it: as format 3, with two more fields before the leases, the u32 cluster version
 * and the auth store (auth/format.ts).
 *
 * Format 5, from cluster version 4 on: as format 4, with the cluster's u64 identity after the auth store.
 */

import { FieldWriter } from "../base/bytes.js";
import { encodeAuthStore } from "./auth/format.js";
import type { KeySpace } from "./key-space.js";
import type { HistoryPin, Position } from "./mvcc/key-history.js";
import type { Address } from "./mvcc/record-log.js";
import { FIRST_REVISION } from "./mvcc/revisions.js";
import { IDENTITY_VERSION } from "./request.js";

export const PLAIN_FORMAT = 1;
export const REVISION_FORMAT = 3;
export const AUTH_FORMAT = 4;
export const IDENTITY_FORMAT = 5;
/** Bytes for each key in format 1 besides the key and the value: two lengths and the modIndex. */
export const RECORD_BYTES = 14;

export const Tag = { END: 0, KEPT: 1, PUT: 2, DELETE: 3 } as const;

/** A piece has at least this many bytes, unless this many keys or changes were read for it: a fraction of a millisecond. */
const PIECE_BYTES = 64 << 10;
const PIECE_RECORDS = 128;
/** Bytes by which a piece may be longer than the one before it without taking memory again. */
const SPARE_BYTES = 4 << 10;

/** Ends the pin of a snapshot that was abandoned unread, so that it does not keep history forever. */
const unread = new FinalizationRegistry<HistoryPin>((pin) => pin.end());

/** The present state, in pieces that may be read later. */
export function snapshotPieces(space: KeySpace): Iterable<Uint8Array> {
  const { history } = space;
  const since = space.counts ? space.change(oldest(space)) : history.revision;
  const pin = history.pin(since);
  const leases = space.counts ? space.leases.pin() : undefined;
  const rest = leases === undefined ? plain(space, pin) : withRevisions(space, pin, leases);
  // The head is made at once: it says how much follows, and what will not be there any more.
  const pieces = pinned(rest.next(), rest, leases === undefined ? [pin] : [pin, leases]);
  unread.register(pieces, pin);
  if (leases !== undefined) unread.register(pieces, leases);
  return pieces;
}

/** Wraps a snapshot's pieces so that the pins end after the last piece, or whenever the reader gives up. */
function pinned(
  head: IteratorResult<Uint8Array>,
  rest: Generator<Uint8Array>,
  pins: readonly HistoryPin[],
): IterableIterator<Uint8Array> {
  let first: IteratorResult<Uint8Array> | undefined = head;
  const end = () => {
    for (const pin of pins) pin.end();
    first = undefined;
    return rest.return(undefined);
  };
  const pieces: IterableIterator<Uint8Array> = {
    [Symbol.iterator]: () => pieces,
    next: () => {
      const piece = first ?? rest.next();
      first = undefined;
      return piece.done === true ? end() : piece;
    },
    return: end,
  };
  return pieces;
}

/** From this revision on, every change is stored; what a key was before is one record. */
export function oldest({ compacted }: Pick<KeySpace, "compacted">): number {
  return Math.max(FIRST_REVISION, compacted - 1);
}

function* plain(space: KeySpace, pin: HistoryPin): Generator<Uint8Array> {
  const { log, size } = space.history;
  const head = new FieldWriter();
  head.u8(PLAIN_FORMAT);
  head.u32(size);
  yield head.finish();
  yield* keysAsOf(space, pin.revision, (writer, address) => {
    const key = log.peekKey(address);
    writer.u16(key.length);
    writer.bytes(key);
    writer.value(log.peekValue(address));
    writer.u64(log.index(address));
  });
}

function formatOf(version: number): number {
  if (version >= IDENTITY_VERSION) return IDENTITY_FORMAT;
  return version > 1 ? AUTH_FORMAT : REVISION_FORMAT;
}

function* withRevisions(space: KeySpace, pin: HistoryPin, leasesPin: HistoryPin): Generator<Uint8Array> {
  const { compacted, history, leases, clusterVersion, revision, authStore } = space;
  const latest = history.revision;
  const position = history.position(pin.revision + 1);
  const head = new FieldWriter();
  const format = formatOf(clusterVersion);
  head.u8(format);
  head.u64(revision);
  head.u64(compacted);
  if (format >= AUTH_FORMAT) {
    head.u32(clusterVersion);
    head.bytes(encodeAuthStore(authStore));
  }
  if (format >= IDENTITY_FORMAT) head.i64(BigInt.asIntN(64, space.identity));
  head.u32(leases.size);
  yield head.finish();
  for (const some of leases.steps(leasesPin)) {
    const writer = new FieldWriter();
    for (const { renewal, id, ttl } of some) {
      writer.i64(id);
      writer.u64(ttl);
      writer.u64(renewal);
    }
    yield writer.finish();
  }
  leasesPin.end();
  yield* records(space, pin.revision, position, latest);
  yield Uint8Array.of(Tag.END);
}

/** Only the records up to a revision, without the header and the end, in pieces; they must be read to the end. */
export function* keyPieces(space: KeySpace, revision: number): Generator<Uint8Array> {
  const { history } = space;
  const pin = history.pin(space.change(Math.min(revision, oldest(space))));
  yield* records(space, pin.revision, history.position(pin.revision + 1), space.change(revision));
  pin.end();
}

/** The keys at `since`, and the changes from `position` up to `latest`. */
function* records(
  space: KeySpace,
  since: number,
  position: Position | undefined,
  latest: number,
): Generator<Uint8Array> {
  const { history } = space;
  yield* keysAsOf(space, since, (writer, address) => {
    writer.u8(Tag.KEPT);
    writeChange(writer, space, address);
    writer.u64(space.shown(history.log.created(address)));
    writer.u64(history.version(address));
  });
  if (position !== undefined) yield* changes(space, position, latest);
}

/** The keys at a change, in their order. Later changes may be written meanwhile. */
function* keysAsOf(
  { history }: KeySpace,
  change: number,
  write: (writer: FieldWriter, address: Address) => void,
): Generator<Uint8Array> {
  let from: Uint8Array | undefined = new Uint8Array(0);
  let capacity: number | undefined;
  while (from !== undefined) {
    const writer = new FieldWriter(capacity);
    let records = 0;
    let next: Uint8Array | undefined;
    history.scan(from, change, (address, newest) => {
      if (records++ === PIECE_RECORDS || writer.length >= PIECE_BYTES) {
        next = history.log.key(newest);
        return false;
      }
      if (address !== 0) write(writer, address);
      return true;
    });
    from = next;
    capacity = writer.length + SPARE_BYTES;
    yield writer.take();
  }
}

function* changes(space: KeySpace, from: Position, latest: number): Generator<Uint8Array> {
  const { log } = space.history;
  let position = from;
  let more = true;
  let capacity: number | undefined;
  while (more) {
    const writer = new FieldWriter(capacity);
    let records = 0;
    more = false;
    position = space.history.follow(position, (address) => {
      if (log.revision(address) > latest) return false;
      more = records++ === PIECE_RECORDS || writer.length >= PIECE_BYTES;
      if (more) return false;
      writer.u8(log.version(address) === 0 ? Tag.DELETE : Tag.PUT);
      writeChange(writer, space, address);
      return true;
    });
    capacity = writer.length + SPARE_BYTES;
    yield writer.take();
  }
}

function writeChange(writer: FieldWriter, space: KeySpace, address: Address): void {
  const { log } = space.history;
  writer.value(log.peekKey(address));
  if (log.version(address) > 0) {
    writer.value(log.peekValue(address));
    writer.i64(log.lease(address));
  }
  writer.u64(log.index(address));
  writer.u64(space.shown(log.revision(address)));
}
