/** Reads the key and the consistency from the target of a request. */

import { badRequest } from "../../../http/http-error.js";
import { MAX_KEY_BYTES } from "../../../kv/command.js";
import { expectParameters } from "../../../port/net/http/request-target.js";

export const KEY_PREFIX = "/v1/kv/";

export const CONSISTENCIES = ["linearizable", "lease", "local"] as const;
/** How fresh a read must be. */
export type Consistency = (typeof CONSISTENCIES)[number];

/**
 * The key in the path of a request for one key.
 * @param max the key's maximum length, in bytes
 * @throws {HttpError} if it is not a valid key
 */
export function keyOf(path: string, max = MAX_KEY_BYTES): string {
  let key: string;
  try {
    key = decodeURIComponent(path.slice(KEY_PREFIX.length));
  } catch {
    throw badRequest("the key in the path is not percent-encoded UTF-8: write % as %25");
  }
  const problem = checkKey(key, max);
  if (problem !== undefined) throw badRequest(problem);
  return key;
}

/** No limit on a key's length, for reads: etcd's clients may have written longer keys than `/v1` allows. */
export const ANY_LENGTH = Number.POSITIVE_INFINITY;

/**
 * Checks a key. Returns the error message, or undefined.
 * @param max the key's maximum length, in bytes
 */
export function checkKey(key: string, max = MAX_KEY_BYTES): string | undefined {
  // Half a surrogate pair has no UTF-8 form, so it would be stored as a different key.
  if (/\p{Surrogate}/u.test(key)) return "the key is not well-formed Unicode";
  const bytes = Buffer.byteLength(key);
  if (bytes >= 1 && bytes <= max) return undefined;
  return `the key has ${bytes} bytes: a key has 1 to ${MAX_KEY_BYTES} bytes of UTF-8`;
}

/**
 * The requested freshness of a read.
 * @throws {HttpError} for any other parameter or value
 */
export function consistencyOf(query: URLSearchParams): Consistency {
  expectParameters(query, ["consistency"]);
  const asked = query.get("consistency") ?? "linearizable";
  const known = CONSISTENCIES.find((name) => name === asked);
  if (known === undefined) {
    throw badRequest(`consistency=${JSON.stringify(asked)} is not known: use ${CONSISTENCIES.join(", ")}`);
  }
  return known;
}
