/** Access to a replica's port: the host that a request names, and the proof that its caller may make calls or administer. */

import { createHash, timingSafeEqual } from "node:crypto";
import { HttpError, notLoggedIn } from "../http/http-error.js";
import type { HttpRequest } from "../http/message.js";
import type { Caller } from "../port/net/caller.js";
import { foreignHostOf } from "../port/net/host-check.js";
import { isExposed } from "../transport/exposure.js";
import type { PemInput } from "../transport/tls/pem-input.js";
import { hasTls, listenAddress, type ServeReplicaOptions, tokensOf } from "./options.js";

/** The name of the only client certificate that may administer. Any other may belong to a mere caller. */
const ADMINISTRATOR = "root";
const CERTIFICATE_HINT = `give the port's secret with --secret-file, or run "metalraft certs --directory DIR --client ${ADMINISTRATOR}", and give --certs DIR --cert DIR/${ADMINISTRATOR}.pem --key DIR/${ADMINISTRATOR}-key.pem`;
const CREDENTIALS_HINT = "give adminToken or tls to serveReplica";
const PROXY_HEADERS = ["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"];

type RequestHead = Pick<HttpRequest, "headers" | "version">;

export class AccessPolicy {
  /** The host on which the port listens. */
  readonly #host: string;
  readonly #isLoopback: boolean;
  /** The digests of the tokens that may administer, and of those that may call. */
  readonly #adminTokens: readonly Buffer[];
  readonly #callTokens: readonly Buffer[];

  /** @param adminHint how to give the port an admin token, if it was not opened by `serveReplica` */
  constructor(
    private readonly options: ServeReplicaOptions<PemInput>,
    private readonly adminHint?: string,
  ) {
    this.#host = listenAddress(options.listen).host;
    this.#isLoopback = !isExposed(this.#host);
    this.#adminTokens = options.adminToken === undefined ? [] : [digestOf(options.adminToken)];
    this.#callTokens = [...tokensOf(options).map(digestOf), ...this.#adminTokens];
  }

  /** @throws {HttpError} if the request names a host that another party may control */
  expectKnownHost({ headers }: RequestHead): void {
    const name = this.#foreignHost(headers.host, this.options.allowedHosts);
    if (name === undefined) return;
    const reason = `this replica does not answer to the name ${JSON.stringify(name)}`;
    throw forbidden(`${reason}: use its address, or give allowedHosts to serveReplica`);
  }

  /**
   * @throws {HttpError} unless the caller has an administrator's certificate or token, or is on this computer and the
   * port asks for neither
   */
  expectAdministrator(caller: Caller, request: RequestHead): void {
    const { admin, adminToken, authorize, calls = false, token } = this.options;
    const { certified } = caller;
    if (hasToken(caller, this.#adminTokens)) return;
    if (certified !== undefined) {
      if (certified.kind === "node" || certified.name === ADMINISTRATOR) return;
      const hint =
        adminToken === undefined ? CERTIFICATE_HINT : `give the adminToken with --token, or ${CERTIFICATE_HINT}`;
      throw forbidden(`the certificate of "${certified.name}" is only for calls: ${hint}`);
    }
    if (adminToken !== undefined)
      throw notLoggedIn(
        'administration needs the adminToken: give it with --token, or as "Authorization: Bearer TOKEN"',
      );
    if (hasTls(this.options))
      throw new HttpError(401, "no certificate", `administration needs a certificate: ${CERTIFICATE_HINT}`, true);
    const hint = this.adminHint ?? CREDENTIALS_HINT;
    if (token !== undefined) throw forbidden(`token is only for calls: ${hint}`);
    if (authorize !== undefined) throw forbidden(`authorize is only for calls: ${hint}`);
    if (!this.#isLoopback)
      throw forbidden(
        "beyond loopback, administration needs a certificate or a token: give tls or adminToken to serveReplica",
      );
    if (this.#isForwarded(request))
      throw forbidden(`this request came through a proxy, so administration needs credentials: ${hint}`);
    // Calls are often published through a proxy, which need not leave any sign in a request.
    if (calls !== false && admin !== true) {
      const hints = this.adminHint ?? `${hint}, or admin: true if no proxy leads to this port`;
      throw forbidden(`this port serves calls, so administration needs credentials: ${hints}`);
    }
  }

  /** @throws {HttpError} unless the caller has a certificate or a token, or the port asks for neither */
  expectCaller(caller: Caller): void {
    const { authorize, token } = this.options;
    if (token === undefined && (authorize !== undefined || (!hasTls(this.options) && this.#isLoopback))) return;
    if (caller.certified !== undefined || hasToken(caller, this.#callTokens)) return;
    if (token === undefined)
      throw new HttpError(401, "no certificate", "calls need a client's certificate: see metalraft certs", true);
    throw notLoggedIn('calls need the token of serveReplica: give it to connect, or as "Authorization: Bearer TOKEN"');
  }

  /** Whether a request seems to come through a proxy: by a header, the public name, or HTTP/1.0, as nginx uses. */
  #isForwarded({ headers, version }: RequestHead): boolean {
    if (version === "1.0" || PROXY_HEADERS.some((name) => headers[name] !== undefined)) return true;
    return this.#foreignHost(headers.host, []) !== undefined;
  }

  #foreignHost(header: string | undefined, allowed: readonly string[] | undefined): string | undefined {
    return foreignHostOf({ listen: this.#host, allowed, memberHosts: () => [] }, header);
  }
}

export function forbidden(message: string): HttpError {
  return new HttpError(403, "no permission", message, true);
}

/** Whether the caller presents one of these bearer tokens. The time of a comparison reveals nothing of the token. */
function hasToken({ authorization = "" }: Caller, digests: readonly Buffer[]): boolean {
  const token = /^Bearer +(.+)$/i.exec(authorization)?.[1];
  if (token === undefined) return false;
  const given = digestOf(token);
  return digests.some((digest) => timingSafeEqual(given, digest));
}

function digestOf(token: string): Buffer {
  return createHash("sha256").update(token).digest();
}
