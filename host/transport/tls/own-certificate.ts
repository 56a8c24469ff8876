/**
 * The check of a node's own certificate: its name, its purposes and its issuer. An error here is clearer than the
 * rejections of other nodes.
 */

import type { X509Certificate } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { type NodeId, TransportError } from "../../traits/transport.js";
import { checkNodeName } from "./node-name.js";
import { certificatesIn } from "./pem.js";

/** The extended key usages that a node's certificate needs. A certificate without any is valid for all. */
const PURPOSES = [
  ["1.3.6.1.5.5.7.3.1", "server"],
  ["1.3.6.1.5.5.7.3.2", "client"],
] as const;

/** @throws {TransportError} when the others would refuse this node for its certificate */
export function expectOwnCertificate({ ca, cert }: SecureContextOptions, id: NodeId): void {
  const [own, ...between] = certificatesIn(textOf(cert));
  if (own === undefined) throw new TransportError(`node ${id} needs a certificate of its own: give cert and key, too`);
  const problem = checkNodeName(own.subjectAltName, id) ?? checkKeyUsage(own);
  if (problem !== undefined) throw new TransportError(`this is node ${id}, and its certificate is ${problem}`);
  if (ca !== undefined && !isSignedBy(certificatesIn(textOf(ca)), own, between)) {
    throw new TransportError(
      `this is node ${id}, and its certificate is of an authority that is not among the trusted ones, or has expired: ` +
        "give the file of the authority that signed it, and with the certificate those between the two",
    );
  }
}

export function textOf(pem: SecureContextOptions["cert"]): string {
  return [pem ?? []].flat().map(String).join("\n");
}

function checkKeyUsage({ keyUsage }: X509Certificate): string | undefined {
  // Deno lists the basic key usages here, by name.
  if (keyUsage?.some((usage) => !/^[\d.]+$/.test(usage)) === true) return undefined;
  const missing = PURPOSES.find(([purpose]) => keyUsage?.includes(purpose) === false);
  if (missing === undefined) return undefined;
  return `not for ${missing[1]} authentication: have it signed for that of servers and of clients`;
}

/** Whether the signatures lead from a certificate to an authority. */
export function isSignedBy(
  authorities: readonly X509Certificate[],
  own: X509Certificate,
  between: readonly X509Certificate[],
): boolean {
  const reached = [own];
  for (const one of reached) {
    if (authorities.some((authority) => authority.raw.equals(one.raw) || isIssuer(authority, one))) return true;
    reached.push(...between.filter((next) => !reached.includes(next) && isIssuer(next, one)));
  }
  return false;
}

function isIssuer(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}
