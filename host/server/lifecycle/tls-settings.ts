/** A server's TLS settings: the certificates that they mean, and what its directory records of them. */

import { resolve } from "node:path";
import type { NodeStart } from "../../member/directory/node-record.js";
import { parseAddress } from "../../transport/address.js";
import type { CredentialFiles } from "../../transport/tls/credentials.js";
import type { TlsMode } from "../../transport/tls/mode.js";
import { isPem } from "../../transport/tls/pem-input.js";
import { certificateFrom } from "../../transport/tls/secret.js";
import type { ServerConfig, ServerTls } from "../config.js";

/** The server's certificate files. A certificate from a secret is valid for every name that the server knows it has. */
export function certificateOf(tls: ServerTls, config: ServerConfig): CredentialFiles {
  if (!("secret" in tls)) return { ca: tls.ca, cert: tls.cert, key: tls.key };
  const { addresses = [], allowedHosts = [], hostName = [], http, id, listed = [], listen, members } = config;
  // A server without peers has only the address that it listens on, perhaps with port 0.
  const known = listen === undefined ? [] : [...addresses, ...listed, ...members];
  const own = known.flatMap((one) => (one.id === id && one.http) || []);
  const hosts = [http.host, hostName, own.map((address) => parseAddress(address).host), allowedHosts];
  return certificateFrom(tls.secret, id, hosts.flat());
}

/** The record must hold no key and no secret, and a start from the record alone must fail rather than go without TLS. */
export function recordOf(tls: ServerTls, mode?: TlsMode): NonNullable<NodeStart["tls"]> {
  const common = { anonymousClients: tls.anonymousClients, ...(mode && { mode }) };
  if ("secret" in tls) {
    const none = "(from a secret)";
    return { ca: none, cert: none, key: none, secret: tls.file ? { file: resolve(tls.file) } : {}, ...common };
  }
  const pathOf = (given = "") => (isPem(given) ? "(given as PEM text)" : resolve(given));
  return { ca: pathOf(tls.ca), cert: pathOf(tls.cert), key: pathOf(tls.key), ...common };
}
