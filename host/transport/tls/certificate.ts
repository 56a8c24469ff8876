/** Makes certificates (RFC 5280) for clusters that have no other authority: keys on P-256, signed with ECDSA and SHA-256. */

import {
  createHash,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from "node:crypto";
import { isIP } from "node:net";
import { UsageError } from "../../base/usage-error.js";
import type { NodeId } from "../../traits/transport.js";
import { bitString, encode, integer, octetString, oid, sequence, set, tagged, time, utf8, yes } from "./der.js";
import { nodeName } from "./node-name.js";

/** A certificate and its key, as PEM. */
export interface Issued {
  readonly certificate: string;
  readonly key: string;
}

export interface Subject {
  /** The common name. */
  readonly name: string;
  /** Names and IP addresses. */
  readonly hosts?: readonly string[];
  readonly uris?: readonly string[];
  /** How long the certificate is valid. With infinity, it is valid by any clock. */
  readonly days: number;
}

const OID = {
  commonName: "2.5.4.3",
  ecdsaWithSha256: "1.2.840.10045.4.3.2",
  subjectKeyIdentifier: "2.5.29.14",
  keyUsage: "2.5.29.15",
  subjectAltName: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  authorityKeyIdentifier: "2.5.29.35",
  extendedKeyUsage: "2.5.29.37",
  serverAuth: "1.3.6.1.5.5.7.3.1",
  clientAuth: "1.3.6.1.5.5.7.3.2",
} as const;
/** The DER tags of the kinds of subject alternative names. */
const NAME = { dns: 0x82, uri: 0x86, ip: 0x87 } as const;
const SIGNED_WITH = sequence(oid(OID.ecdsaWithSha256));
const VERSION_3 = tagged(0, integer(Buffer.of(2)));
export const DAY_MS = 86_400_000;
/** How far a certificate's start is backdated, because clocks differ. */
const SLACK_MS = 3_600_000;
/** The dates of a certificate that is always valid. The second one means "no end" (RFC 5280, 4.1.2.5). */
const ALWAYS = [Date.UTC(1970, 0, 1), Date.UTC(9999, 11, 31, 23, 59, 59)];
/** Where a node is reached from its own machine. */
const OWN_HOSTS = ["localhost", "127.0.0.1", "::1"];

/** The common name of a node's certificate. */
export function holderOf(id: NodeId | "*"): string {
  return id === "*" ? "nodes" : `node-${id}`;
}

/** The subject of a node's certificate, or with "*" of any node's. */
export function nodeSubject(id: NodeId | "*", hosts: readonly string[], days: number): Subject {
  return { name: holderOf(id), hosts: [...OWN_HOSTS, ...hosts], uris: [nodeName(id)], days };
}

/**
 * An authority that signs for itself.
 * @param privateKey on an elliptic curve. Certificates that it signed before stay valid
 */
export function makeAuthority(name: string, days: number, privateKey = newKeys().privateKey): Issued {
  const publicKey = createPublicKey(privateKey);
  const id = keyId(publicKey);
  const extensions = [
    extension(OID.basicConstraints, sequence(yes(), integer(Buffer.of(0))), true),
    // To sign certificates and lists of revoked ones.
    extension(OID.keyUsage, bitString(Buffer.of(0x06), 1), true),
    extension(OID.subjectKeyIdentifier, octetString(id)),
    extension(OID.authorityKeyIdentifier, sequence(encode(0x80, id))),
  ];
  const certificate = signed({ subject: nameOf(name), issuer: nameOf(name), days, extensions, publicKey }, privateKey);
  return { certificate, key: pemOf(privateKey) };
}

/**
 * A certificate for either side of a connection.
 * @throws {UsageError} when the authority is not one made here
 */
export function issue(authority: X509Certificate, authorityKey: KeyObject, subject: Subject): Issued {
  const { privateKey, publicKey } = newKeys();
  const issuer = /^CN=(.*)$/.exec(authority.subject)?.[1] ?? "";
  const names = [
    ...(subject.hosts ?? []).map((host) => (isIP(host) === 0 ? encode(NAME.dns, Buffer.from(host)) : ipName(host))),
    ...(subject.uris ?? []).map((uri) => encode(NAME.uri, Buffer.from(uri))),
  ];
  const extensions = [
    extension(OID.basicConstraints, sequence(), true),
    // For signatures.
    extension(OID.keyUsage, bitString(Buffer.of(0x80), 7), true),
    extension(OID.extendedKeyUsage, sequence(oid(OID.serverAuth), oid(OID.clientAuth))),
    extension(OID.subjectKeyIdentifier, octetString(keyId(publicKey))),
    extension(OID.authorityKeyIdentifier, sequence(encode(0x80, keyId(authority.publicKey)))),
    ...(names.length === 0 ? [] : [extension(OID.subjectAltName, sequence(...names))]),
  ];
  const body = { subject: nameOf(subject.name), issuer: nameOf(issuer), days: subject.days, extensions, publicKey };
  const certificate = signed(body, authorityKey);
  const made = new X509Certificate(certificate);
  if (!made.checkIssued(authority) || !made.verify(authority.publicKey)) {
    throw new UsageError("the authority was not made by metalraft certs: have its own tools sign for the nodes");
  }
  return { certificate, key: pemOf(privateKey) };
}

/** The days for which a certificate was issued. */
export function daysOf({ validFrom, validTo }: X509Certificate): number {
  return Math.round((Date.parse(validTo) - Date.parse(validFrom) - SLACK_MS) / DAY_MS);
}

interface Body {
  readonly subject: Uint8Array;
  readonly issuer: Uint8Array;
  readonly days: number;
  readonly extensions: readonly Uint8Array[];
  readonly publicKey: KeyObject;
}

function signed({ days, extensions, issuer, publicKey, subject }: Body, key: KeyObject): string {
  const now = Date.now();
  const dates = Number.isFinite(days) ? [now - SLACK_MS, now + days * DAY_MS] : ALWAYS;
  const serial = randomBytes(16);
  // Neither negative nor with zeros in front.
  serial[0] = ((serial[0] ?? 0) & 0x3f) | 0x40;
  const body = sequence(
    ...[VERSION_3, integer(serial), SIGNED_WITH, issuer],
    sequence(...dates.map((date) => time(new Date(date)))),
    ...[subject, publicKey.export({ type: "spki", format: "der" })],
    tagged(3, sequence(...extensions)),
  );
  const whole = sequence(body, SIGNED_WITH, bitString(sign("sha256", body, key)));
  const lines = whole.toString("base64").match(/.{1,64}/g) ?? [];
  return `-----BEGIN CERTIFICATE-----\n${lines.join("\n")}\n-----END CERTIFICATE-----\n`;
}

function newKeys() {
  return generateKeyPairSync("ec", { namedCurve: "P-256" });
}

function pemOf(key: KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" }).toString();
}

function nameOf(commonName: string): Buffer {
  return sequence(set(sequence(oid(OID.commonName), utf8(commonName))));
}

function extension(id: string, value: Uint8Array, critical = false): Buffer {
  return sequence(oid(id), ...(critical ? [yes()] : []), octetString(value));
}

/** A certificate's key identifier. Any bytes will do that tell keys apart (RFC 7093). */
function keyId(key: KeyObject): Buffer {
  const bytes = key.export({ type: "spki", format: "der" });
  return createHash("sha256").update(bytes).digest().subarray(0, 20);
}

function ipName(address: string): Buffer {
  if (isIP(address) === 4) return encode(NAME.ip, Buffer.from(address.split(".").map(Number)));
  // As a URL writes it: groups of hexadecimal digits, and one gap at most.
  const [head = "", tail = ""] = new URL(`http://[${address}]`).hostname.slice(1, -1).split("::");
  const groups = [head, tail].map((part) => (part === "" ? [] : part.split(":")));
  const [before = [], after = []] = groups;
  const gap = Array.from({ length: 8 - before.length - after.length }, () => "0");
  const bytes = [...before, ...gap, ...after].flatMap((group) => [
    Number.parseInt(group, 16) >>> 8,
    Number.parseInt(group, 16) & 0xff,
  ]);
  return encode(NAME.ip, Buffer.from(bytes));
}
