/** The rule for every port that carries data: beyond loopback it is protected, or its operator has said `insecure`. */

import { kindOfSecret } from "../base/checks.js";
import { TransportError } from "../traits/transport.js";
import { formatAddress, type SocketAddress } from "./address.js";
import type { TlsPolicy } from "./tls/mode.js";

/** A port that is about to be opened. */
export interface PortProtection {
  /** Whether the port refuses all traffic without TLS or a key. */
  readonly isProtected: boolean;
  /** The option `insecure`. If it is undefined, METALRAFT_INSECURE decides. */
  readonly insecure: boolean | undefined;
  /** How to protect the port, as an instruction. */
  readonly remedy: string;
}

/** The remedy for a Raft port over TCP, and for a server's HTTP port. */
const TLS_REMEDY =
  'give all members one secret from "openssl rand -hex 32" (secret, --secret-file), or certificates (tls, --certs)';

/** Whether other computers may reach a socket that listens on this host. A name may come to mean any address. */
export function isExposed(host: string): boolean {
  return !/^((::ffff:)?127(\.(25[0-5]|2[0-4]\d|1?\d?\d)){1,3}|::1|localhost)$/i.test(host);
}

/** Whether a port on this host may admit everybody: it is on loopback, or its operator has consented. */
export function mayBeOpen(host: string, insecure: boolean | undefined): boolean {
  if (insecure !== undefined && typeof insecure !== "boolean")
    throw new TypeError(`insecure is ${kindOfSecret(insecure)}: give true or false`);
  return !isExposed(host) || (insecure ?? isInsecureByVariable());
}

/** @throws {TransportError} if other computers could reach an unprotected port without its operator's consent */
export function expectProtected(
  { host, port }: SocketAddress,
  { insecure, isProtected, remedy }: PortProtection,
): void {
  if (isProtected || mayBeOpen(host, insecure)) return;
  throw new TransportError(
    `${formatAddress(host, port)} would be open to the network without encryption: ${remedy}. ` +
      "If you trust every computer that can reach it, set insecure: true, --insecure or METALRAFT_INSECURE=true",
  );
}

/** {@link expectProtected} for a port that TLS protects. */
export function expectTls(address: SocketAddress, tls: TlsPolicy<unknown>, insecure: boolean | undefined): void {
  const remedy = tls.accepting === undefined ? TLS_REMEDY : 'only the TLS mode "require" refuses plain text';
  expectProtected(address, { isProtected: tls.isRequired, insecure, remedy });
}

function isInsecureByVariable(): boolean {
  try {
    return /^(true|yes|on|1)$/i.test(process.env["METALRAFT_INSECURE"] ?? "");
  } catch {
    // Deno may forbid the variable.
    return false;
  }
}
