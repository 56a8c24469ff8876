/**
 * Warns while a replica runs if its state may not fit into the heap at the next start. A loaded state can be much larger than the running
 * one, because a text that many places share becomes a copy for each of them. And a scan gives each object a view.
 */

import { oldSpaceBytes } from "../base/system.js";
import type { StoreNotice } from "./machine.js";
import { type DataKind, dataKindOf, isIrregular, itemsOf, walk } from "./plain-data.js";

/** The fraction of the heap for a state. The rest is for the program, and for the old state while a snapshot loads. */
const STATE_SHARE = 1 / 2;
/** A loaded state is hardly ever more than this multiple of its snapshot, so a small snapshot needs no estimate. */
const MAX_GROWTH = 16;

/** The rough size of a field or an array item in V8. */
const SLOT_BYTES = 8;
const OBJECT_BYTES = 48;
const BOX_BYTES = 20;
/** The rough size of the view that an object keeps once a handler has reached it. A Set gets many hidden methods. */
const VIEW_BYTES: Readonly<Record<DataKind, number>> = {
  Object: 170,
  Array: 220,
  Map: 210,
  Set: 930,
  Date: 90,
  Uint8Array: 90,
};
/** The rough size of each key or value in a hash table of V8. */
const TABLE_BYTES = 16;
/** The most keys and values of an object that counts as a record with a shared shape, and not as a hash table. */
const MAX_RECORD_ITEMS = 256;

export class HeapMonitor {
  #hasWarned = false;

  constructor(
    private readonly notice: (notice: StoreNotice) => void,
    private readonly hasViews: boolean,
    private readonly limit = oldSpaceBytes(),
  ) {}

  viewBytesOf(object: object): number {
    return this.hasViews ? VIEW_BYTES[dataKindOf(object) as DataKind] : 0;
  }

  /**
   * Warns, at most once, if a state may not fit the heap. It works in steps, and the state must not change.
   * @param shared the objects that occur more than once in it
   * @param viewBytes the sum of {@link viewBytesOf} over its objects
   */
  *check(
    state: unknown,
    shared: ReadonlySet<object>,
    snapshotBytes: number,
    viewBytes: number,
  ): Generator<undefined, void> {
    const { hasViews, limit } = this;
    if (this.#hasWarned || snapshotBytes * MAX_GROWTH + viewBytes < limit * STATE_SHARE) return;
    const bytes = viewBytes + (yield* loadedBytes(state, shared));
    if (bytes < limit * STATE_SHARE) return;
    this.#hasWarned = true;
    this.notice({
      kind: "state-too-large",
      message:
        `${hasViews ? "a scan of the state or " : ""}the next start may run out of memory: the snapshot has ${mebibytes(snapshotBytes)} MiB and takes about ${mebibytes(bytes)} MiB ` +
        `of heap when it is loaded, and the heap's limit is ${mebibytes(limit)} MiB. Start all members with ` +
        `--max-old-space-size=${mebibytes((2 * bytes) / STATE_SHARE)}, or make the state smaller. ` +
        "A string that occurs in many places is loaded as that many copies" +
        (hasViews ? ", and each object needs a view unless the machine has atomic: false" : ""),
    });
  }
}

function mebibytes(bytes: number): number {
  return Math.ceil(bytes / 2 ** 20);
}

/** Estimates the heap that a copy of the state takes. */
function* loadedBytes(state: unknown, shared: ReadonlySet<object>): Generator<undefined, number> {
  const unseen = new Set(shared);
  let bytes = 0;
  const enter = (object: object) => {
    if (shared.has(object) && !unseen.delete(object)) return false;
    const kind = dataKindOf(object) as DataKind;
    bytes += ownBytes(object, kind === "Array" && shared.has(object) && isIrregular(object) ? "Object" : kind);
    return true;
  };
  yield* walk(state, { subject: "the state", root: "state", enter, onIrregular() {} });
  return bytes;
}

/** The heap that an object takes with its texts and numbers, but without nested objects or a Uint8Array's contents. */
function ownBytes(object: object, kind: DataKind): number {
  const items = itemsOf(object, kind);
  const isRecord = kind === "Object" && items.length <= MAX_RECORD_ITEMS;
  const slot = isRecord || kind === "Array" ? SLOT_BYTES : TABLE_BYTES;
  let bytes = OBJECT_BYTES;
  for (let at = isRecord ? 1 : 0; at < items.length; at += isRecord ? 2 : 1) bytes += slot + boxBytes(items[at]);
  return bytes;
}

/** The bytes of heap that a value takes in addition to its slot. */
function boxBytes(value: unknown): number {
  if (typeof value === "string") return BOX_BYTES + value.length * (/[\u0100-\uffff]/.test(value) ? 2 : 1);
  const isBoxed = typeof value === "bigint" || (typeof value === "number" && value !== (value | 0));
  return isBoxed ? BOX_BYTES : 0;
}
