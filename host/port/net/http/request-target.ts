/** Reads the target of a request. `URL` is not used, because it would resolve "..", which is a valid key. */

import { badRequest } from "../../../http/http-error.js";

export interface Target {
  /** The path, still percent-encoded. */
  readonly path: string;
  readonly query: URLSearchParams;
}

/** The empty query, shared by all requests without one. It must not be changed. */
const NO_QUERY = new URLSearchParams();

export function splitTarget(url: string): Target {
  const mark = url.indexOf("?");
  if (mark < 0) return { path: url, query: NO_QUERY };
  return { path: url.slice(0, mark), query: new URLSearchParams(url.slice(mark + 1)) };
}

/**
 * The member's id in the rest of a path.
 * @throws {HttpError} if it is not a valid id
 */
export function memberId(digits: string): number {
  const id = /^\d{1,10}$/.test(digits) ? Number(digits) : 0;
  if (id >= 1 && id === id >>> 0) return id;
  throw badRequest(`${JSON.stringify(digits)} is no id of a node: give a whole number from 1 to 4294967295`);
}

/** Refuses unknown and repeated query parameters, so that a mistyped one is not silently ignored. */
export function expectParameters(query: URLSearchParams, known: readonly string[]): void {
  if (query === NO_QUERY) return;
  for (const name of query.keys()) {
    if (query.getAll(name).length > 1) {
      throw badRequest(`the parameter ${JSON.stringify(name)} is there more than once: give it once`);
    }
    if (known.includes(name)) continue;
    const takes = known.length === 0 ? "this resource takes none" : `there is ${known.join(", ")}`;
    throw badRequest(`the parameter ${JSON.stringify(name)} is not known: ${takes}`);
  }
}
