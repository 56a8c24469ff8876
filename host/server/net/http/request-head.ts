/** What the header of a request must have, or must not ask for. */

import { badRequest, HttpError } from "./http-error.js";
import type { AnyRequest } from "./message.js";

const CONTINUE = /(?:^|\W)100-continue(?:$|\W)/i;

/** Why the request cannot be served, whatever it is about; undefined if it can. */
export function headProblem(request: AnyRequest): HttpError | undefined {
  const { expect, host } = request.headers;
  if (expect !== undefined && !CONTINUE.test(expect)) {
    return new HttpError(417, "bad request", `nothing here does what "Expect: ${expect}" asks for: leave it out`, true);
  }
  // Earlier versions do without, and HTTP/2 has a field of its own.
  const isNeeded = "httpVersion" in request && request.httpVersion === "1.1";
  return isNeeded && host === undefined ? badRequest("the header Host is missing") : undefined;
}
