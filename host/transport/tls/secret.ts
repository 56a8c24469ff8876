/**
 * TLS from one shared secret. Each holder derives the same authority's key from it, and issues a certificate of its
 * own in memory. From there on, all is as with certificates from files.
 */

import { createECDH, createHash, createPrivateKey, hkdfSync, type KeyObject, X509Certificate } from "node:crypto";
import { type NodeId, TransportError } from "../../traits/transport.js";
import { isWildcard } from "../address.js";
import { beginsLikeComment, hasComment } from "../secrets.js";
import { type Issued, issue, makeAuthority, nodeSubject } from "./certificate.js";
import type { CredentialFiles } from "./credentials.js";

/** A certificate lets anyone test guesses of the secret offline, so the secret must be too long to guess. */
const MIN_SECRET_LENGTH = 32;
const HINT = 'generate one with "openssl rand -hex 32"';
/** Part of the protocol: with another label, the same secret gives another authority. */
const KEY_LABEL = "metalraft authority";

/** The authorities of a secret. */
export interface SecretAuthorities {
  /** The certificates of all of them, as PEM. */
  readonly ca: string;
  /** The first one, which signs. */
  readonly signer: X509Certificate;
  readonly signerKey: KeyObject;
}

/**
 * @param secret one secret or, while one replaces another, several with commas or line breaks between them
 * @throws {TransportError} that does not quote the secret
 */
export function authoritiesOf(secret: string): SecretAuthorities {
  if (typeof secret !== "string") throw new TransportError(`the secret is not a string: ${HINT}`);
  refuseComments(secret);
  const [first = "", ...others] = secret.trim().split(/\s*[,\n]\s*/);
  if ([first, ...others].some(({ length }) => length < MIN_SECRET_LENGTH)) {
    const subject = others.length === 0 ? "the secret" : "one of the secrets between commas or line breaks";
    throw new TransportError(`${subject} has fewer than ${MIN_SECRET_LENGTH} characters: ${HINT}`);
  }
  const { certificate, key } = authorityOf(first);
  const ca = [certificate, ...others.map((other) => authorityOf(other).certificate)].join("");
  return { ca, signer: new X509Certificate(certificate), signerKey: createPrivateKey(key) };
}

/**
 * A new certificate for a node, with its key and the authorities, all as PEM.
 * @param hosts the names and addresses that clients such as curl may ask for
 */
export function certificateFrom(secret: string, id: NodeId | "*", hosts: readonly string[] = []): CredentialFiles {
  const { ca, signer, signerKey } = authoritiesOf(secret);
  const names = new Set(hosts.filter((host) => host !== "*" && !isWildcard(host)));
  const { certificate, key } = issue(signer, signerKey, nodeSubject(id, [...names], Number.POSITIVE_INFINITY));
  return { ca, cert: certificate, key };
}

/** @throws {TransportError} if the options name two sources of certificates */
export function expectOneSource({ secret, tls }: { readonly secret?: unknown; readonly tls?: unknown }): void {
  if (secret !== undefined && tls !== undefined)
    throw new TransportError("secret and tls each provide the certificates: give only one of them");
}

/**
 * Every part of the text admits its holder, and a template's comment is known to all. Skipping it would cut this node
 * off from members of an earlier release that sign with it.
 */
function refuseComments(secret: string): void {
  const lines = secret.split("\n").map((line) => line.trim());
  const hasSeveral = lines.filter((line) => line !== "").length > 1;
  // Beside another line, a heading, a link, a rule or a secret that is commented out needs no mark or no words.
  const isRemark = (line: string) => beginsLikeComment(line) || /[^,\s]\s+[^,\s]|^https?:\/\//.test(line);
  const hasMarkedPart = (line: string) => [line, ...line.split(",")].some((part) => hasComment(part.trim()));
  const at = lines.findIndex((line) => hasMarkedPart(line) || (hasSeveral && isRemark(line)));
  if (at === -1) return;
  throw new TransportError(
    `line ${at + 1} of the secret seems to have a comment, which would count as a secret: give only the secrets, on ` +
      "one line with commas between them. If a running cluster has this comment, replace its secret before you " +
      "upgrade, because its members may sign with the comment",
  );
}

function authorityOf(secret: string): Issued {
  const scalar = Buffer.from(hkdfSync("sha256", secret, "", KEY_LABEL, 32));
  const curve = createECDH("prime256v1");
  curve.setPrivateKey(scalar);
  // One byte for the format, and then both coordinates.
  const point = curve.getPublicKey();
  const [x, y] = [point.toString("base64url", 1, 33), point.toString("base64url", 33)];
  const key = createPrivateKey({
    format: "jwk",
    key: { kty: "EC", crv: "P-256", d: scalar.toString("base64url"), x, y },
  });
  // Verifiers find an authority by its name, so those of two secrets need two names.
  const name = `metalraft ${createHash("sha256").update(point).digest("hex").slice(0, 16)}`;
  return makeAuthority(name, Number.POSITIVE_INFINITY, key);
}
