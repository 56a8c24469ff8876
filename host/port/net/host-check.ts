/**
 * The check of the Host header, against DNS rebinding. A web page whose own name comes to mean 127.0.0.1 reaches a node on loopback as
 * its own origin. Its requests still carry that name. With TLS or with users, such a page gets nowhere, and nothing is checked.
 */

import { isIP } from "node:net";
import { HttpError, unavailable } from "../../http/http-error.js";
import { isExposed } from "../../transport/exposure.js";
import { VERSION_PATH } from "./http/forwarded-paths.js";

/** The paths exempt from the host check. They reveal no data, and a joining node does not know its own name yet. */
const OPEN_PATHS = ["/healthz", "/livez", "/readyz", VERSION_PATH];
const PATTERN = /^(\*|(\*\.)?\w[\w.-]*)$/;

export interface HostCheckOptions {
  /** The host on which the API listens. */
  readonly listen: string;
  /** Further names, "*.example.org" for all names of a domain, "*" for all. With any, the check applies on every address. */
  readonly allowed?: readonly string[] | undefined;
  /** Whether callers have to prove who they are. */
  readonly isProtected: () => boolean;
  /** Whether this node may have users that it has not loaded yet. That admits nobody, but makes a refusal temporary. */
  readonly mayMissUsers?: () => boolean;
  /** The hosts of the members' addresses. */
  readonly memberHosts: () => readonly string[];
}

interface CheckedRequest {
  readonly target: { readonly path: string };
  header(name: string): string | undefined;
}

/** @returns why a text cannot be among the allowed hosts; undefined if it can */
export function checkHostPattern(pattern: string): string | undefined {
  if (PATTERN.test(pattern)) return undefined;
  return `${JSON.stringify(pattern)} is no host name: give one without a scheme or port, *.example.org, or *`;
}

/** @throws {HttpError} if a request names a host that another party may control */
export function expectKnownHost(options: HostCheckOptions, request: CheckedRequest): void {
  if (options.isProtected() || OPEN_PATHS.includes(request.target.path)) return;
  const name = foreignHostOf(options, request.header("host"));
  if (name === undefined) return;
  if (options.mayMissUsers?.() === true)
    throw unavailable("not ready", "this node has not loaded its users: ask another, or start it with --allowed-hosts");
  const reason = `this node has no users, and does not answer to the name ${JSON.stringify(name)}`;
  throw new HttpError(403, "no permission", `${reason}: use its address, or start it with --allowed-hosts`, true);
}

/** @returns the name in a Host header, if another party may control it */
export function foreignHostOf(
  { allowed = [], listen, memberHosts }: Omit<HostCheckOptions, "isProtected">,
  header: string | undefined,
): string | undefined {
  if (header === undefined || (allowed.length === 0 && isExposed(listen))) return undefined;
  const name = header.toLowerCase().replace(/\.?(:\d*)?$/, "");
  // Public name servers answer for neither an address, nor a name without a dot, nor one under .localhost.
  if (isIP(name) !== 0 || name.startsWith("[") || !name.includes(".") || name.endsWith(".localhost")) return undefined;
  return [...allowed, listen, ...memberHosts()].some((pattern) => matches(pattern.toLowerCase(), name))
    ? undefined
    : name;
}

function matches(pattern: string, name: string): boolean {
  return pattern.startsWith("*") ? name.endsWith(pattern.slice(1)) : name === pattern.replace(/\.$/, "");
}
