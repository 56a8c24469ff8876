/** Reads certificates and keys from text in PEM. */

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { TransportError } from "../../traits/transport.js";

const CERTIFICATE = /-----BEGIN ((?:X509 |TRUSTED )?CERTIFICATE)-----.*?-----END \1-----/gs;
/** Matches both PEM forms of a key that has a passphrase. */
const ENCRYPTED = /-----BEGIN ENCRYPTED PRIVATE KEY-----|^Proc-Type: 4,ENCRYPTED/m;

/** All certificates of a text, in their order. Unreadable blocks are skipped, as OpenSSL does. */
export function certificatesIn(text: string): X509Certificate[] {
  return [...text.matchAll(CERTIFICATE)].flatMap(([pem]) => {
    try {
      return [new X509Certificate(pem)];
    } catch {
      return [];
    }
  });
}

export function isValidNow({ validFrom, validTo }: X509Certificate): boolean {
  return Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo);
}

/** A text without the certificates that have expired, or are not valid yet. */
export function withoutInvalid(text: string): string {
  return text.replace(CERTIFICATE, (pem) => (certificatesIn(pem).every(isValidNow) ? pem : ""));
}

/** OpenSSL's trust settings, in DER: the certificate is trusted for server and client authentication. */
const TRUSTED_FOR_TLS = Buffer.from("3016301406082b0601050507030106082b06010505070302", "hex");

/**
 * The authorities of a text, with every intermediate one marked as a trust anchor. Otherwise OpenSSL trusts only chains that end at a
 * self-signed root. Node's option `allowPartialTrustChain` is missing before 20.18, and its servers ignore it.
 */
export function trustAnchors(text: string): string {
  return text.replace(CERTIFICATE, (pem) => {
    const certificate = intermediateIn(pem);
    if (certificate === undefined) return pem;
    const base64 = Buffer.concat([certificate.raw, TRUSTED_FOR_TLS]).toString("base64");
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${base64.replace(/.{1,64}/g, "$&\n")}-----END TRUSTED CERTIFICATE-----`;
  });
}

export function hasOnlyIntermediates(text: string): boolean {
  return [...text.matchAll(CERTIFICATE)].every(([pem]) => intermediateIn(pem) !== undefined);
}

/** The certificate of one PEM block, if it is an intermediate authority without trust settings of its own. */
function intermediateIn(pem: string): X509Certificate | undefined {
  const [certificate] = pem.startsWith("-----BEGIN TRUSTED") ? [] : certificatesIn(pem);
  return certificate !== undefined && isIntermediate(certificate) ? certificate : undefined;
}

export function isIntermediate(certificate: X509Certificate): boolean {
  return certificate.ca && !certificate.checkIssued(certificate);
}

/**
 * The key in a file's text.
 * @throws {TransportError} when there is none that can be used
 */
export function keyIn(file: string, text: string): KeyObject {
  try {
    return createPrivateKey(text);
  } catch (error) {
    const problem = ENCRYPTED.test(text)
      ? `the key in ${file} is encrypted, and there is nobody to ask for its passphrase: write it without one (openssl pkey -in ... -out ...)`
      : `${file} holds no private key in PEM: it must begin with -----BEGIN PRIVATE KEY-----`;
    throw new TransportError(problem, { cause: error });
  }
}
