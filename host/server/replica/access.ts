/** Access to a replica's port: the origin of a request, and the proof that its caller is an administrator. */

import { createHash, timingSafeEqual } from "node:crypto";
import { foreignHostOf, isLoopbackHost } from "../auth/host-check.js";
import type { Caller } from "../net/caller.js";
import { isForeignPage } from "../net/http/browsers.js";
import { HttpError } from "../net/http/http-error.js";
import type { RequestContext } from "../net/http/route.js";

const CHALLENGE = { "www-authenticate": 'Bearer realm="metalraft"' };

export interface AccessPolicy {
  /** The host on which the port listens. */
  readonly host: string;
  readonly allowedHosts: readonly string[] | undefined;
  readonly hasTls: boolean;
  readonly adminToken: string | undefined;
}

/** @throws {HttpError} if a web page of another site may have sent the request */
export function expectOwnSite({ allowedHosts, host }: AccessPolicy, context: RequestContext): void {
  const name = foreignHostOf({ listen: host, allowed: allowedHosts, memberHosts: () => [] }, context.header("host"));
  if (name !== undefined) {
    const reason = `this replica does not answer to the name ${JSON.stringify(name)}`;
    throw new HttpError(403, "no permission", `${reason}: use its address, or give allowedHosts to serveReplica`, true);
  }
  if (isForeignPage(context.request))
    throw new HttpError(403, "no permission", "a page of another site may not use this replica", true);
}

/** @throws {HttpError} unless the caller has a certificate or the token, or the port is on loopback and asks for neither */
export function expectAdministrator({ adminToken, hasTls, host }: AccessPolicy, caller: Caller): void {
  if (caller.certified !== undefined || hasToken(caller, adminToken)) return;
  if (adminToken !== undefined) {
    const hint = 'give it with --token, or as "Authorization: Bearer TOKEN"';
    throw new HttpError(401, "not logged in", `administration needs the adminToken: ${hint}`, true, CHALLENGE);
  }
  if (hasTls) throw new HttpError(401, "no certificate", "administration needs a certificate: give --certs", true);
  if (isLoopbackHost(host)) return;
  const message =
    "beyond loopback, administration needs a certificate or a token: give tls or adminToken to serveReplica";
  throw new HttpError(403, "no permission", message, true);
}

/** Whether the caller presents a bearer token. The time of the comparison reveals nothing of it. */
export function hasToken({ authorization = "" }: Caller, token: string | undefined): boolean {
  const given = /^Bearer +(.+)$/i.exec(authorization)?.[1];
  const hash = (text: string) => createHash("sha256").update(text).digest();
  return token !== undefined && given !== undefined && timingSafeEqual(hash(given), hash(token));
}
