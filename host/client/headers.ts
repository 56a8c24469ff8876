/** The HTTP headers of MetalRaft's own that both clients and servers use. */

/** How long the sender will wait, in ms. */
export const TIMEOUT_HEADER = "metalraft-timeout";
/** "true" or "false": the `definite` of an error. */
export const DEFINITE_HEADER = "metalraft-definite";
/** The index of the configuration that a membership change is based on. Earlier releases ignore this header. */
export const BASE_HEADER = "metalraft-base";

/** The message does not show the secret. */
export function checkToken(name: string, token: unknown): void {
  if (token === undefined || (typeof token === "string" && /^[!-~]([ -~]*[!-~])?$/.test(token))) return;
  throw new TypeError(`${name} does not fit an HTTP header: give a text of printable ASCII, and trim one from a file`);
}
