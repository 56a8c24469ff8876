/** Keeps the stored outcomes of different callers apart. */

import { concat, equalBytes } from "../../base/bytes.js";
import { createSha256 } from "../../base/system.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import { dataKindOf } from "../../machine/plain-data.js";

const FINGERPRINT_BYTES = 16;
/** The first byte of a caller's fingerprint. It occurs in no name (UTF-8), and begins no outcome (CBOR). */
const MARK = Uint8Array.of(0xff);
const NO_CALLER = new Uint8Array(0);

/** A hash of a caller that ignores the order of its fields. It is part of the format of snapshots. */
export function fingerprintOf(caller: Uint8Array | undefined): Uint8Array {
  if (caller === undefined) return NO_CALLER;
  const hash = createSha256();
  hash.update(encodeData(withSortedFields(decodeData(caller))));
  return concat([MARK, hash.digest().subarray(0, FINGERPRINT_BYTES)]);
}

/** Prefixes a response with its caller's fingerprint, as a client's session stores it. */
export function bindResponse(response: Uint8Array, fingerprint: Uint8Array): Uint8Array {
  return fingerprint.length === 0 ? response : concat([fingerprint, response]);
}

/** The response in what a client's session has stored; undefined if it is bound to another caller. */
export function unbindResponse(stored: Uint8Array, fingerprint: Uint8Array): Uint8Array | undefined {
  const length = stored[0] === MARK[0] ? MARK.length + FINGERPRINT_BYTES : 0;
  return equalBytes(stored.subarray(0, length), fingerprint) ? stored.subarray(length) : undefined;
}

function withSortedFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedFields);
  if (typeof value !== "object" || value === null || dataKindOf(value) !== "Object") return value;
  const fields = Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1));
  return Object.fromEntries(fields.map(([name, field]) => [name, withSortedFields(field)]));
}
