/**
 * A directory of certificates:
 *
 *   ca.pem, ca-key.pem           the authority; its key is needed only to sign, and belongs on no node
 *   node-N.pem, node-N-key.pem   node N
 *   nodes.pem, nodes-key.pem     any node, for those that have none of their own
 *   client.pem, client-key.pem   a client, by any other name too
 *   datagrams.key                with which a cluster over UDP encrypts, the same for all of it
 */

import { createPublicKey, type KeyObject, randomBytes, type X509Certificate } from "node:crypto";
import { chmodSync, chownSync, existsSync, readdirSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { removeTree } from "../../base/file-tree.js";
import { describeFileError } from "../../base/fs-errors.js";
import { shellWord } from "../../base/text.js";
import { readTextFile } from "../../base/text-file.js";
import { makeDirectories, SHARED_DIRECTORY } from "../../storage/fs/node-file-system.js";
import type { NodeId } from "../../traits/transport.js";
import {
  DAY_MS,
  daysOf,
  holderOf,
  type Issued,
  issue,
  makeAuthority,
  nodeSubject,
} from "../../transport/tls/certificate.js";
import type { CredentialFiles } from "../../transport/tls/credentials.js";
import { certificatesIn, keyIn } from "../../transport/tls/pem.js";
import { authoritiesOf } from "../../transport/tls/secret.js";
import { tell, UsageError } from "../process/output.js";

export { holderOf };

export const CLIENT = "client";
const AUTHORITY = "ca";
const AUTHORITY_DAYS = 3650;
/** The names of a node's own machine, as Node reads them in a certificate. */
const OWN_NAMES = ["DNS:localhost", "IP Address:127.0.0.1", "IP Address:0:0:0:0:0:0:0:1"];
const SECRET = 0o600;

export interface CertifiedNode {
  /** "*" for all nodes, where their ids are not known before they run. */
  readonly id: NodeId | "*";
  /** Names and addresses under which others reach it, besides those of its own machine. */
  readonly hosts: readonly string[];
}

/** The nodes and clients that have certificates in a directory, or are to get them. */
export interface Holders {
  readonly nodes: readonly CertifiedNode[];
  readonly clients: readonly string[];
}

export interface WantedCertificates extends Holders {
  readonly days: number;
}

/** The paths of the PEM files of one node or client. */
export function filesOf(directory: string, holder: string) {
  return {
    ca: join(directory, `${AUTHORITY}.pem`),
    cert: join(directory, `${holder}.pem`),
    key: join(directory, `${holder}-key.pem`),
  } satisfies CredentialFiles;
}

export function keyFileOf(directory: string): string {
  return join(directory, "datagrams.key");
}

/**
 * The files of the first of these holders that has a certificate in a directory.
 * @throws {UsageError} if none of them has
 */
export function firstFilesOf(directory: string, holders: readonly [string, ...string[]]) {
  const found = holders.map((holder) => filesOf(directory, holder)).find(({ cert }) => existsSync(cert));
  if (found !== undefined) return found;
  const [holder] = holders;
  const missing = filesOf(directory, holder);
  // Without an authority this is no directory of certificates, and reading its files reports that.
  if (!existsSync(missing.ca)) return missing;
  const id = holder === holderOf("*") ? "*" : /^node-(\d+)$/.exec(holder)?.[1];
  const flag = id === undefined ? `--client ${holder}` : `--node ${shellWord(`${id}=HOST`)}`;
  throw new UsageError(
    `${missing.cert} is missing: make it with metalraft certs --directory ${shellWord(directory)} ${flag}, or give --cert and --key`,
  );
}

/** The holders of the certificates in a directory that its authority has signed. */
export function holdersIn(directory: string): Holders {
  const authorityFile = filesOf(directory, AUTHORITY).cert;
  if (!existsSync(authorityFile)) return { nodes: [], clients: [] };
  const authorities = certificatesIn(readTextFile(authorityFile));
  const nodes: CertifiedNode[] = [];
  const clients: string[] = [];
  for (const file of readdirSync(directory).sort()) {
    const holder = /^(.+)-key\.pem$/.exec(file)?.[1] ?? AUTHORITY;
    const { cert } = filesOf(directory, holder);
    if (holder === AUTHORITY || !existsSync(cert)) continue;
    const [certificate] = certificatesIn(readTextFile(cert));
    if (certificate?.subject !== `CN=${holder}`) continue;
    if (!authorities.some(({ publicKey }) => certificate.verify(publicKey))) continue;
    const id = holder === holderOf("*") ? "*" : Number(/^node-(\d+)$/.exec(holder)?.[1]);
    if (Number.isNaN(id)) clients.push(holder);
    else nodes.push({ id, hosts: hostsOf(certificate) });
  }
  return { nodes, clients };
}

/** Whether the directory has an authority's key. A new authority would invalidate all certificates. */
export function hasAuthority(directory: string): boolean {
  return existsSync(filesOf(directory, AUTHORITY).key);
}

/** A holder's certificate; undefined if it has none that can be read. */
export function certificateOf(directory: string, holder: string): X509Certificate | undefined {
  try {
    return certificatesIn(readTextFile(filesOf(directory, holder).cert))[0];
  } catch {
    return undefined;
  }
}

/** Warns of each holder whose certificate the authority's present key has not signed. */
export function warnOfOtherAuthority(directory: string, { clients, nodes }: Holders): void {
  const { ca, key } = filesOf(directory, AUTHORITY);
  const publicKey = createPublicKey(keyIn(key, readTextFile(key)));
  const hint = `It works only while ${ca} contains that authority: name it with --node or --client to renew it`;
  for (const holder of new Set([...nodes.map(({ id }) => holderOf(id)), ...clients])) {
    if (certificateOf(directory, holder)?.verify(publicKey) === false)
      tell(`warning: ${holder}.pem is still signed by another authority. ${hint}`);
  }
}

/** The names and addresses in a certificate, without those of a node's own machine. */
function hostsOf({ subjectAltName = "" }: X509Certificate): string[] {
  const others = subjectAltName.split(", ").filter((name) => !OWN_NAMES.includes(name));
  return others.flatMap((name) => /^(?:DNS|IP Address):(.+)$/.exec(name)?.[1] ?? []);
}

/** Makes certificates, in place of those that are there; an authority, and a key for datagrams, only where there is none.
 * @returns the files
 * @throws {UsageError} when the authority's key is missing, or is another one's */
export function makeCertificates(directory: string, wanted: WantedCertificates): string[] {
  const { clients, days, nodes } = wanted;
  // Each node has a key of its own there, maybe as another user.
  makeDirectories(resolve(directory), SHARED_DIRECTORY);
  const { cert, key } = filesOf(directory, AUTHORITY);
  const written: string[] = [];
  if (!existsSync(cert)) written.push(...write(directory, AUTHORITY, newAuthority(cert, key)));
  if (!existsSync(key)) {
    throw new UsageError(
      `${key} is missing, with which ${cert} signs: put it back for as long as this takes, ` +
        "or make certificates of a new authority in another directory",
    );
  }
  const keyFile = keyFileOf(directory);
  if (!existsSync(keyFile)) {
    writeWhole(keyFile, `${randomBytes(32).toString("hex")}\n`);
    written.push(keyFile);
  }
  const authorityKey = keyIn(key, readTextFile(key));
  // There are two while one replaces the other.
  const [authority] = certificatesIn(readTextFile(cert))
    .filter((one) => one.checkPrivateKey(authorityKey))
    .sort((one, other) => Date.parse(other.validTo) - Date.parse(one.validTo));
  if (authority === undefined) throw new UsageError(`${key} is not the key of an authority in ${cert}: put that back`);
  checkAuthorityEnd(cert, authority, days);
  for (const holder of [...nodes.map(({ id }) => holderOf(id)), ...clients]) {
    const earlier = certificateOf(directory, holder);
    const issued = earlier === undefined ? days : daysOf(earlier);
    if (issued !== days) tell(`warning: ${holder}.pem was issued for ${issued} days, and is renewed for ${days}`);
  }
  return [...written, ...issueAll(directory, authority, authorityKey, wanted)];
}

/**
 * Makes certificates that a cluster with this secret trusts. The authority's key is not written.
 * @returns the files
 * @throws {UsageError} if the directory has another authority
 */
export function makeCertificatesFrom(secret: string, directory: string, wanted: WantedCertificates): string[] {
  const { ca, signer, signerKey } = authoritiesOf(secret);
  const file = filesOf(directory, AUTHORITY).cert;
  const isKnown = ({ subject }: X509Certificate) => certificatesIn(ca).some((one) => one.subject === subject);
  if (existsSync(file) && !certificatesIn(readTextFile(file)).some(isKnown))
    throw new UsageError(`${file} is not the authority of this secret: give another --directory`);
  makeDirectories(resolve(directory), SHARED_DIRECTORY);
  writeWhole(file, ca);
  return [file, ...issueAll(directory, signer, signerKey, wanted)];
}

function issueAll(directory: string, signer: X509Certificate, key: KeyObject, wanted: WantedCertificates): string[] {
  const { clients, days, nodes } = wanted;
  const subjects = [
    ...nodes.map(({ hosts, id }) => nodeSubject(id, hosts, days)),
    ...clients.map((name) => ({ name, days })),
  ];
  return subjects.flatMap((subject) => write(directory, subject.name, issue(signer, key, subject)));
}

/**
 * Warns if the authority expires before the new certificates would, because they are valid only while it is.
 * @throws {UsageError} if the authority has expired
 */
function checkAuthorityEnd(file: string, { validTo }: X509Certificate, days: number): void {
  const left = Date.parse(validTo) - Date.now();
  const hint = `move ${file} away and repeat this command, which renews the authority with the same key. Then give the new file to all nodes and clients`;
  if (left <= 0) throw new UsageError(`the CA certificate ${file} expired on ${validTo}: ${hint}`);
  if (Math.ceil(left / DAY_MS) < days)
    tell(`these certificates end with their authority, on ${validTo}. Before that, ${hint}`);
}

/** Makes an authority. It reuses an existing key, so that the certificates which that key has signed stay valid. */
function newAuthority(cert: string, key: string): Issued {
  if (!existsSync(key)) return makeAuthority("metalraft", AUTHORITY_DAYS);
  const kept = keyIn(key, readTextFile(key));
  if (kept.asymmetricKeyType === "ec") return makeAuthority("metalraft", AUTHORITY_DAYS, kept);
  throw new UsageError(`${cert} is missing, which belongs to ${key}: put it back`);
}

/**
 * Writes a holder's key, and then its certificate. A reader that polls the certificate for changes then finds both new.
 */
function write(directory: string, holder: string, { certificate, key }: Issued): string[] {
  const files = filesOf(directory, holder);
  for (const [file, text] of [
    [files.key, key],
    [files.cert, certificate],
  ] as const) {
    writeWhole(file, text);
  }
  return [files.cert, files.key];
}

/**
 * Writes a file atomically. The new file keeps the permissions of the old one.
 * @throws {UsageError}
 */
function writeWhole(file: string, text: string): void {
  const next = `${file}.new`;
  const before = statSync(file, { throwIfNoEntry: false });
  try {
    removeTree(next);
    writeFileSync(next, text, { mode: SECRET });
    if (before !== undefined) {
      chownSync(next, before.uid, before.gid);
      chmodSync(next, before.mode & 0o777);
    }
    renameSync(next, file);
  } catch (error) {
    removeTree(next);
    throw new UsageError(describeFileError("write", file, error, "try again"));
  }
}
