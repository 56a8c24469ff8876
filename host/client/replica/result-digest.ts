/** A client names the results of live queries that it has, so that a member need not send them again. */

import { createSha256 } from "../../base/system.js";

const DIGEST_BYTES = 16;

/** A truncated SHA-256 of a result. Users choose a result's text, so the hash must resist collisions. */
export function digestOf(cbor: Uint8Array): Uint8Array {
  const hash = createSha256();
  hash.update(cbor);
  return new Uint8Array(hash.digest().subarray(0, DIGEST_BYTES));
}
