/** The check of clients' certificates on the port for clients. */

import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { badRequest, HttpError } from "../../http/http-error.js";
import type { HttpRequest } from "../../http/message.js";
import type { CredentialSource } from "../../transport/tls/credentials.js";
import { isTrustedPeer, verifyPeer } from "../../transport/tls/trust.js";
import { rawResponse } from "./http1/server.js";

export interface ClientSecurity {
  readonly credentials: CredentialSource;
  /** Whether the port refuses plain text. If it does not, it serves every client over TLS too. */
  readonly isRequired: boolean;
  /** Why clients without a certificate signed by the CA are refused at present; undefined if they are served. */
  readonly checkAnonymous: () => string | undefined;
}

/** The paths that need no client certificate, because health checks have none. */
const OPEN_PATHS = ["/healthz", "/livez", "/readyz"];
/** A fatal TLS alert that says that no handshake is possible here (RFC 8446, 6). */
const NO_TLS_HERE = Buffer.of(21, 3, 3, 0, 2, 2, 40);
const TLS_ONLY = "this port speaks TLS only: use https, and with metalraft --secret-file, --certs or --ca";

export function isHealthCheck({ url }: HttpRequest): boolean {
  return OPEN_PATHS.includes(url.split("?", 1)[0] ?? "");
}

/** Whether the client may do more than a health check. */
export function isTrusted(security: ClientSecurity | undefined, socket: Socket): boolean {
  return security?.isRequired !== true || security.checkAnonymous() === undefined || isTrustedPeer(socket as TLSSocket);
}

/** Why a request is refused; undefined if it is not. */
export function errorOf(security: ClientSecurity | undefined, request: HttpRequest): HttpError | undefined {
  const { socket } = request;
  if (socket === undefined || isTrusted(security, socket) || isHealthCheck(request)) return undefined;
  const reason = verifyPeer(socket as TLSSocket);
  const message = `this port serves clients with a certificate that its authority has signed (${reason}): ${security?.checkAnonymous()}`;
  return new HttpError(401, "no certificate", message, true);
}

/** Tells an HTTP client that this port uses TLS. */
export function refusePlain(socket: Socket): void {
  socket.resume().end(rawResponse(badRequest(TLS_ONLY)));
  socket.destroySoon();
}

/** Tells a TLS client that this port does not use it. */
export function refuseTls(socket: Socket): void {
  socket.resume().end(NO_TLS_HERE);
  socket.destroySoon();
}
