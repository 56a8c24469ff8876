/** Keeps the stored outcomes of different callers apart. */

import { concat, equalBytes } from "../../base/bytes.js";
import { createSha256 } from "../../base/system.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import { dataKindOf } from "../../machine/plain-data.js";

const FINGERPRINT_BYTES = 16;
/** Begins a fingerprint. It occurs in no name, which is UTF-8, and begins no outcome, which is CBOR. */
const MARK = Uint8Array.of(0xff);
const NO_CALLER = new Uint8Array(0);

/** Equal callers have equal fingerprints, whatever the order of their fields. It is part of the format of snapshots. */
export function fingerprintOf(caller: Uint8Array | undefined): Uint8Array {
  if (caller === undefined) return NO_CALLER;
  const hash = createSha256();
  hash.update(encodeData(withSortedFields(decodeData(caller))));
  return concat([MARK, hash.digest().subarray(0, FINGERPRINT_BYTES)]);
}

/** A response as a client's session stores it. */
export function bindResponse(response: Uint8Array, fingerprint: Uint8Array): Uint8Array {
  return fingerprint.length === 0 ? response : concat([fingerprint, response]);
}

/** @returns undefined if the response is bound to another caller */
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
