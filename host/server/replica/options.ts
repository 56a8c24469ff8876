/** The options of `serveReplica`, and their checks. */

import { expectObject, expectText, expectWhole, kindOf } from "../../base/checks.js";
import { expectKnownFields } from "../../machine/machine.js";
import type { ReplicaOptions } from "../../replica/start.js";
import { parseAddress, type SocketAddress } from "../../transport/address.js";
import { checkHostPattern } from "../auth/host-check.js";

export interface ServeReplicaOptions {
  /** The address for HTTP, such as "127.0.0.1:8201". Port 0 is any free port. */
  readonly listen: string;
  /** A directory that `metalraft certs` wrote, or the three files. A client with a certificate of that authority is an administrator. */
  readonly tls?: ReplicaOptions["tls"];
  /** The bearer token of administrators. Beyond loopback, administration needs this or a certificate. */
  readonly adminToken?: string | undefined;
  /** Further names in the Host header, such as that of a proxy: "example.org", "*.example.org", or "*" for all. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Requests a second from one address beyond loopback; 0 for no limit. Default 10,000. */
  readonly clientRate?: number | undefined;
}

const OPTIONS = Object.keys({
  listen: 0,
  tls: 0,
  adminToken: 0,
  allowedHosts: 0,
  clientRate: 0,
} satisfies Record<keyof ServeReplicaOptions, 0>);

/** @throws {TypeError | RangeError} */
export function checkOptions(options: ServeReplicaOptions): void {
  expectObject("the options object of serveReplica", options);
  expectKnownFields("the options object of serveReplica", options, OPTIONS);
  const { adminToken, allowedHosts = [], clientRate = 0, listen } = options;
  expectText("listen", listen);
  checkToken("adminToken", adminToken);
  expectWhole("clientRate", clientRate, 0, Number.MAX_SAFE_INTEGER);
  if (!Array.isArray(allowedHosts))
    throw new TypeError(`allowedHosts is ${kindOf(allowedHosts)}: give a list of names`);
  for (const pattern of allowedHosts) {
    expectText("a name in allowedHosts", pattern);
    const problem = checkHostPattern(pattern);
    if (problem !== undefined) throw new TypeError(`allowedHosts: ${problem}`);
  }
}

/** @throws {TransportError} */
export function listenAddress(listen: string): SocketAddress {
  return listen.endsWith(":0") ? { host: parseAddress(listen.replace(/0$/, "1")).host, port: 0 } : parseAddress(listen);
}

/** The message does not show the secret. */
function checkToken(name: string, token: unknown): void {
  if (token === undefined || (typeof token === "string" && /^[!-~]([ -~]*[!-~])?$/.test(token))) return;
  throw new TypeError(`${name} does not fit an HTTP header: give a text of printable ASCII, and trim one from a file`);
}
