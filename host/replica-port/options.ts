/** The options of `serveReplica`, and their checks. */

import { expectObject, expectText, expectWhole, kindOf } from "../base/checks.js";
import { checkToken } from "../client/headers.js";
import { type Authorize, checkHandlerOptions } from "../handler/options.js";
import { expectKnownFields } from "../machine/machine.js";
import { checkHostPattern } from "../port/net/host-check.js";
import type { ReplicaOptions } from "../replica/start/start.js";
import { parseAddress, type SocketAddress } from "../transport/address.js";
import { expectProtected, isExposed } from "../transport/exposure.js";
import type { PemInput } from "../transport/tls/pem-input.js";

/**
 * The options of `serveReplica`: its address, the routes that it serves, and who may use them.
 * @typeParam Pem give {@link PemInput} to allow buffers in `tls`
 */
export interface ServeReplicaOptions<Pem extends PemInput = string> {
  /** The address for HTTP, such as "127.0.0.1:8201". Port 0 is any free port. */
  readonly listen: string;
  /** Serves HTTPS with a certificate from the cluster's secret. Commands that have the secret may administer. */
  readonly secret?: string | undefined;
  /**
   * In place of `secret`: a directory from `metalraft certs`, or `{ ca, cert, key }`. Only node certificates and the client certificate
   * "root" have admin rights.
   */
  readonly tls?: ReplicaOptions<Pem>["tls"];
  /**
   * Allows `token`, `adminToken` and `authorize` beyond loopback without TLS, as behind a proxy that encrypts. Default:
   * the variable METALRAFT_INSECURE.
   */
  readonly insecure?: boolean | undefined;
  /**
   * With false, the port has no routes for administration. It still has the probes and metrics. With true, a loopback
   * port with `calls` administers without credentials: set that only if no proxy leads to it.
   */
  readonly admin?: boolean | undefined;
  /** The bearer token for the admin routes. On a non-loopback address, they require this or a certificate. */
  readonly adminToken?: string | undefined;
  /** Serves the machine's commands and queries: their names, or true for all but those of outboxes. */
  readonly calls?: boolean | readonly string[] | undefined;
  /**
   * The bearer token for calls, or several during a rotation. On a non-loopback address, calls require this, a
   * certificate or `authorize`. If it is set, the admin routes require credentials on loopback too.
   */
  readonly token?: string | readonly string[] | undefined;
  /**
   * Authorizes each call, and identifies its caller. If it is set, the admin routes require credentials on loopback
   * too.
   */
  readonly authorize?: Authorize | undefined;
  /** The origins whose web pages may make calls, such as "https://shop.example.org", or "*" for all. */
  readonly allowedOrigins?: readonly string[] | undefined;
  /** Sends the message and fields of every error, and not only of those with `expose: true`. For trusted callers only. */
  readonly exposeErrors?: boolean | undefined;
  /** Further names in the Host header, such as that of a proxy: "example.org", "*.example.org", or "*" for all. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** The rate limit per non-loopback client address, in requests per second; 0 for none. Default 10,000. */
  readonly clientRate?: number | undefined;
}

const OPTIONS = Object.keys({
  listen: 0,
  secret: 0,
  tls: 0,
  insecure: 0,
  admin: 0,
  adminToken: 0,
  calls: 0,
  token: 0,
  authorize: 0,
  allowedOrigins: 0,
  exposeErrors: 0,
  allowedHosts: 0,
  clientRate: 0,
} satisfies Record<keyof ServeReplicaOptions, 0>);

/** @throws {TypeError | RangeError} */
export function checkOptions(options: ServeReplicaOptions<PemInput>): void {
  expectObject("the options object of serveReplica", options);
  expectKnownFields("the options object of serveReplica", options, OPTIONS);
  const { admin = true, adminToken, allowedHosts = [], clientRate = 0, listen } = options;
  expectText("listen", listen);
  if (typeof admin !== "boolean") throw new TypeError(`admin is ${kindOf(admin)}: give true or false`);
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

/**
 * @param known the names of the machine's commands and queries
 * @throws {TypeError}
 */
export function checkCallSettings(options: ServeReplicaOptions<PemInput>, known: readonly string[]): void {
  const { adminToken, authorize, calls = false, listen, token } = options;
  const tokens = tokensOf(options);
  for (const each of tokens) checkToken("token", each ?? null);
  if (token !== undefined && tokens.length === 0) throw new TypeError("token is an empty list: give at least one");
  if (adminToken !== undefined && tokens.includes(adminToken))
    throw new TypeError("token and adminToken are the same, so callers could administer: give two secrets");
  checkHandlerOptions({ ...options, calls: calls === false ? [] : calls }, known);
  if (calls === false && authorize !== undefined)
    throw new TypeError("authorize decides only calls, and none are served: give calls too");
  if (
    calls !== false &&
    (token ?? authorize) === undefined &&
    !hasTls(options) &&
    isExposed(listenAddress(listen).host)
  ) {
    const hint = "give token or tls or authorize, or listen on 127.0.0.1";
    throw new TypeError(`calls on ${listen} would be open to the network: ${hint}`);
  }
}

/** @throws {TransportError} if credentials and data would cross the network in plain text */
export function checkExposure(options: ServeReplicaOptions<PemInput>): void {
  const { adminToken, authorize, insecure, listen, token } = options;
  // Without credentials, a port beyond loopback serves only probes and metrics.
  if ((adminToken ?? authorize ?? token) === undefined) return;
  const remedy = "give secret or tls to serveReplica";
  expectProtected(listenAddress(listen), { isProtected: hasTls(options), insecure, remedy });
}

export function hasTls({ secret, tls }: ServeReplicaOptions<PemInput>): boolean {
  return secret !== undefined || tls !== undefined;
}

export function tokensOf({ token = [] }: ServeReplicaOptions<PemInput>): readonly string[] {
  return [token].flat();
}

/** @throws {TransportError} */
export function listenAddress(listen: string): SocketAddress {
  return listen.endsWith(":0") ? { host: parseAddress(listen.replace(/0$/, "1")).host, port: 0 } : parseAddress(listen);
}
