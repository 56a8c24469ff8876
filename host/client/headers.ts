/** The HTTP headers of MetalRaft's own that both clients and servers use. */

/** The header that says how long the sender will wait for the response, in ms. */
export const TIMEOUT_HEADER = "metalraft-timeout";
/** The header that repeats an error's `definite` ("true" or "false"): whether the request certainly had no effect. */
export const DEFINITE_HEADER = "metalraft-definite";
/** The index of the configuration that a membership change is based on. */
export const BASE_HEADER = "metalraft-base";

/** Throws a TypeError unless a token is undefined or printable ASCII. The message does not show the secret. */
export function checkToken(name: string, token: unknown): void {
  if (token === undefined || (typeof token === "string" && /^[!-~]([ -~]*[!-~])?$/.test(token))) return;
  throw new TypeError(`${name} does not fit an HTTP header: give a text of printable ASCII, and trim one from a file`);
}
