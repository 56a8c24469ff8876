/** Access to a replica's port: the origin of a request, and the proof that its caller may make calls or administer. */

import { createHash, timingSafeEqual } from "node:crypto";
import { isForeignPage } from "../../http/browsers.js";
import { HttpError } from "../../http/http-error.js";
import { foreignHostOf, isLoopbackHost } from "../auth/host-check.js";
import type { Caller } from "../net/caller.js";
import type { RequestContext, Route } from "../net/http/route.js";

const CHALLENGE = { "www-authenticate": 'Bearer realm="metalraft"' };
/** The only client whose certificate administers. Any other may be a caller, if only of another port or member. */
const ADMINISTRATOR = "root";
const CERTIFICATE_HINT = `run "metalraft certs --directory DIR --client ${ADMINISTRATOR}", and give --certs DIR --cert DIR/${ADMINISTRATOR}.pem --key DIR/${ADMINISTRATOR}-key.pem`;

export interface AccessPolicy {
  /** The host on which the port listens. */
  readonly host: string;
  readonly allowedHosts: readonly string[] | undefined;
  readonly hasTls: boolean;
  readonly adminToken: string | undefined;
  readonly token?: string | undefined;
  readonly allowedOrigins?: readonly string[] | undefined;
}

/** @throws {HttpError} if a web page of another site may have sent the request */
export function expectOwnSite({ allowedHosts, host }: AccessPolicy, context: RequestContext, route?: Route): void {
  const name = foreignHostOf({ listen: host, allowed: allowedHosts, memberHosts: () => [] }, context.header("host"));
  if (name !== undefined) {
    const reason = `this replica does not answer to the name ${JSON.stringify(name)}`;
    throw new HttpError(403, "no permission", `${reason}: use its address, or give allowedHosts to serveReplica`, true);
  }
  if (route?.checksOrigin !== true && isForeignPage(context.request))
    throw new HttpError(403, "no permission", "a page of another site may not use this replica", true);
}

/** @throws {HttpError} unless the caller has an administrator's certificate or token, or the port is on loopback and asks for neither */
export function expectAdministrator({ adminToken, hasTls, host, token }: AccessPolicy, caller: Caller): void {
  const { certified } = caller;
  if (hasToken(caller, adminToken)) return;
  if (certified !== undefined) {
    if (certified.kind === "node" || certified.name === ADMINISTRATOR) return;
    const hint =
      adminToken === undefined ? CERTIFICATE_HINT : `give the adminToken with --token, or ${CERTIFICATE_HINT}`;
    throw new HttpError(
      403,
      "no permission",
      `the certificate of "${certified.name}" is only for calls: ${hint}`,
      true,
    );
  }
  if (adminToken !== undefined) {
    const hint = 'give it with --token, or as "Authorization: Bearer TOKEN"';
    throw new HttpError(401, "not logged in", `administration needs the adminToken: ${hint}`, true, CHALLENGE);
  }
  if (hasTls)
    throw new HttpError(401, "no certificate", `administration needs a certificate: ${CERTIFICATE_HINT}`, true);
  if (token !== undefined)
    throw new HttpError(403, "no permission", "token is only for calls: give adminToken or tls to serveReplica", true);
  if (isLoopbackHost(host)) return;
  const message =
    "beyond loopback, administration needs a certificate or a token: give tls or adminToken to serveReplica";
  throw new HttpError(403, "no permission", message, true);
}

/** @throws {HttpError} unless the caller has a certificate or a token, or the port is on loopback and asks for neither */
export function expectCaller({ adminToken, hasTls, host, token }: AccessPolicy, caller: Caller): void {
  if (token === undefined && !hasTls && isLoopbackHost(host)) return;
  if (caller.certified !== undefined || hasToken(caller, token) || hasToken(caller, adminToken)) return;
  if (token === undefined)
    throw new HttpError(401, "no certificate", "calls need a client's certificate: see metalraft certs", true);
  const hint = 'give it to connect, or as "Authorization: Bearer TOKEN"';
  throw new HttpError(401, "not logged in", `calls need the token of serveReplica: ${hint}`, true, CHALLENGE);
}

/**
 * The headers that let an allowed page read a response.
 * @throws {HttpError} for any other page of another origin
 */
export function crossOriginHeaders(
  { allowedOrigins = [] }: AccessPolicy,
  context: RequestContext,
): Record<string, string> {
  const origin = context.header("origin");
  if (origin !== undefined && (allowedOrigins.includes(origin) || allowedOrigins.includes("*")))
    return { "access-control-allow-origin": origin, vary: "origin" };
  if (!isForeignPage(context.request)) return {};
  const message = `a page of ${origin ?? "another origin"} may not call this replica: give allowedOrigins to serveReplica`;
  throw new HttpError(403, "no permission", message, true);
}

/** Whether the caller presents a bearer token. The time of the comparison reveals nothing of it. */
export function hasToken({ authorization = "" }: Caller, token: string | undefined): boolean {
  const given = /^Bearer +(.+)$/i.exec(authorization)?.[1];
  const hash = (text: string) => createHash("sha256").update(text).digest();
  return token !== undefined && given !== undefined && timingSafeEqual(hash(given), hash(token));
}
