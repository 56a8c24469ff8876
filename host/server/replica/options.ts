/** The options of `serveReplica`, and their checks. */

import { expectObject, expectText, expectWhole, kindOf } from "../../base/checks.js";
import { checkToken } from "../../client/headers.js";
import { expectKnownFields, type Machine } from "../../machine/machine.js";
import type { ReplicaOptions } from "../../replica/start/start.js";
import { parseAddress, type SocketAddress } from "../../transport/address.js";
import { checkHostPattern, isLoopbackHost } from "../auth/host-check.js";

export interface ServeReplicaOptions {
  /** The address for HTTP, such as "127.0.0.1:8201". Port 0 is any free port. */
  readonly listen: string;
  /** A directory that `metalraft certs` wrote, or the three files. Only the certificates of nodes and of the client "root" administer. */
  readonly tls?: ReplicaOptions["tls"];
  /** The bearer token of administrators. Beyond loopback, administration needs this or a certificate. */
  readonly adminToken?: string | undefined;
  /** Serves the machine's commands and queries: true for all, or their names. */
  readonly calls?: boolean | readonly string[] | undefined;
  /** The bearer token of callers. Beyond loopback, calls need this or a certificate. With it, administration needs credentials on loopback too. */
  readonly token?: string | undefined;
  /** The origins whose web pages may make calls, such as "https://shop.example.org", or "*" for all. */
  readonly allowedOrigins?: readonly string[] | undefined;
  /** Further names in the Host header, such as that of a proxy: "example.org", "*.example.org", or "*" for all. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Requests a second from one address beyond loopback; 0 for no limit. Default 10,000. */
  readonly clientRate?: number | undefined;
}

const OPTIONS = Object.keys({
  listen: 0,
  tls: 0,
  adminToken: 0,
  calls: 0,
  token: 0,
  allowedOrigins: 0,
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

/** @throws {TypeError} */
export function checkCallSettings(options: ServeReplicaOptions, machine: Machine): void {
  const { adminToken, allowedOrigins = [], calls = false, listen, tls, token } = options;
  checkToken("token", token);
  if (token !== undefined && token === adminToken)
    throw new TypeError("token and adminToken are the same, so callers could administer: give two secrets");
  if (typeof calls !== "boolean") checkNames(calls, Object.keys({ ...machine.commands, ...machine.queries }));
  if (calls !== false && (token ?? tls) === undefined && !isLoopbackHost(listenAddress(listen).host))
    throw new TypeError(`calls on ${listen} would be open to the network: give token or tls, or listen on 127.0.0.1`);
  if (!Array.isArray(allowedOrigins)) throw new TypeError(`allowedOrigins is ${kindOf(allowedOrigins)}: give a list`);
  for (const origin of allowedOrigins) {
    if (origin === "*" || (URL.canParse(origin) && new URL(origin).origin === origin && !origin.includes("*")))
      continue;
    throw new TypeError(
      `allowedOrigins has ${kindOf(origin)}: give a scheme and a host without a path, such as "https://shop.example.org"`,
    );
  }
}

function checkNames(calls: readonly string[], known: readonly string[]): void {
  if (!Array.isArray(calls)) throw new TypeError(`calls is ${kindOf(calls)}: give true, or a list of names`);
  for (const name of calls) {
    if (!known.includes(name))
      throw new TypeError(`calls has ${kindOf(name)}, which is no command or query: there are ${known.join(", ")}`);
  }
}

/** @throws {TransportError} */
export function listenAddress(listen: string): SocketAddress {
  return listen.endsWith(":0") ? { host: parseAddress(listen.replace(/0$/, "1")).host, port: 0 } : parseAddress(listen);
}
