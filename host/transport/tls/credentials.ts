/**
 * Certificate, key and CA, from files that may be replaced at any time. New connections use the new files, and open ones continue. Files
 * that do not match, as while they are replaced one after the other, leave the earlier ones in use.
 */

import type { X509Certificate } from "node:crypto";
import { statSync } from "node:fs";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { codeOf, reasonOf } from "../../base/fs-errors.js";
import { fullPath } from "../../base/full-path.js";
import { BUN_HINT, runsBefore } from "../../base/old-runtimes.js";
import { TextError } from "../../base/text.js";
import { readTextFile } from "../../base/text-file.js";
import { expectKnownOptions } from "../../base/warning.js";
import { TransportError } from "../../traits/transport.js";
import { makeAuthority } from "./certificate.js";
import { certificatesIn, hasOnlyIntermediates, isValidNow, keyIn, trustAnchors, withoutInvalid } from "./pem.js";
import { isPem, type PemInput, pemOrPath } from "./pem-input.js";
import { testHandshake } from "./self-test.js";

/**
 * A node's TLS files. Each field is the name of a file or its contents. Only files are reloaded.
 * @typeParam Pem give {@link PemInput} to allow buffers
 */
export interface CredentialFiles<Pem extends PemInput = string> {
  /** The certificates of the authorities that are trusted, as PEM. */
  readonly ca: Pem;
  /** This side's certificate, followed by any intermediate ones. A client may have none. */
  readonly cert?: Pem | undefined;
  /** The private key of `cert`. */
  readonly key?: Pem | undefined;
}

/** The options of `Credentials`: a certificate, its key and its authority. */
export interface CredentialsOptions<Pem extends PemInput = string> extends CredentialFiles<Pem> {
  /** Called when the files have changed, and were either loaded or refused. */
  readonly onNotice?: ((message: string, isRefused: boolean) => void) | undefined;
}

/** The loaded contents of the certificate, key and authority files. */
export interface LoadedCredentials {
  readonly options: SecureContextOptions;
  /** The TLS context for connecting to others. */
  readonly context: SecureContext;
  /**
   * All authorities as PEM, also those that are not valid now, and so are missing from `options`.
   * @internal
   */
  readonly listed?: string;
}

interface Loaded extends LoadedCredentials {
  /** The same credentials for the present date; undefined unless an authority has expired or become valid since. */
  readonly updated: () => Loaded | undefined;
}

/** A source of credentials: {@link Credentials}, or one without files. */
export interface CredentialSource {
  /** The credentials for the next connection. */
  readonly current: LoadedCredentials;
  /** Adds a check. Later credentials are refused if it throws a TransportError. */
  readonly addCheck?: (check: CredentialCheck) => void;
  /** Rejects with a TransportError if two nodes with these credentials would refuse each other. Later ones are tested likewise. */
  readonly selfTest?: () => Promise<void>;
}

export type CredentialCheck = (options: SecureContextOptions) => void;

/** The interval between checks of the files, in ms. */
const LOOK_INTERVAL_MS = 1000;
/** The TLS version between nodes, and from the command line to nodes, where both sides support it. */
const OWN_VERSION = "TLSv1.3";

/**
 * A certificate, its key and its authority, as PEM or from files that may be replaced at any time.
 * @example
 * const tls = new Credentials({ ca: "ca.pem", cert: "node-1.pem", key: "node-1.key" });
 * const transport = new TcpTransport({ cluster: 7n, id: 1, host: "0.0.0.0", port: 7001, tls });
 */
export class Credentials implements CredentialSource {
  readonly #options: CredentialsOptions;
  #loaded: Loaded;
  /** A fingerprint of the files, by which a change is detected. Undefined while they are refused. */
  #stamp: string | undefined;
  /** The fingerprint and the reason of the last refusal, which is reported once. */
  #refusal: string | undefined;
  #lookFrom = performance.now() + LOOK_INTERVAL_MS;
  readonly #checks: CredentialCheck[] = [];
  #timer: NodeJS.Timeout | undefined;
  #isSelfTested = false;

  /** @throws {TransportError} that names the file and what is wrong with it */
  constructor(options: CredentialsOptions<PemInput>) {
    expectKnownOptions("Credentials", options, ["ca", "cert", "key", "onNotice"]);
    const { ca, cert, key, onNotice } = options;
    const given = {
      ca: pemOrPath("tls.ca", ca),
      cert: cert === undefined ? undefined : pemOrPath("tls.cert", cert),
      key: key === undefined ? undefined : pemOrPath("tls.key", key),
    };
    this.#stamp = stampOf(given);
    this.#loaded = load(given);
    this.#options = {
      ca: locate(given.ca),
      cert: given.cert && locate(given.cert),
      key: given.key && locate(given.key),
      onNotice,
    };
  }

  addCheck(check: CredentialCheck): void {
    this.#checks.push(check);
  }

  async selfTest(): Promise<void> {
    // The test would hang.
    if (runsBefore("bun", "1.4")) throw new TransportError(`TLS ports never answer on this Bun: ${BUN_HINT}`);
    this.#isSelfTested = true;
    const problem = await checkHandshake(this.#options, this.#loaded);
    if (problem !== undefined) throw new TransportError(problem);
  }

  get current(): LoadedCredentials {
    if (performance.now() >= this.#lookFrom) this.#look();
    return this.#loaded;
  }

  /** Checks the files also while nothing connects, so that a bad replacement is reported soon. */
  start(): void {
    this.stop();
    this.#timer = setInterval(() => this.#look(), LOOK_INTERVAL_MS).unref();
  }

  /** Stops the periodic checks. The files are then checked only when a connection needs them. */
  stop(): void {
    clearInterval(this.#timer);
  }

  #look(): void {
    this.#lookFrom = performance.now() + LOOK_INTERVAL_MS;
    this.#followDates();
    const stamp = stampOf(this.#options);
    if (stamp === this.#stamp) return;
    this.#stamp = stamp;
    try {
      const loaded = load(this.#options);
      for (const check of this.#checks) check(loaded.options);
      if (this.#isSelfTested) void this.#useIfSound(loaded, stamp);
      else this.#use(loaded);
    } catch (error) {
      if (!(error instanceof TransportError)) throw error;
      this.#refuse(error.message);
    }
  }

  /** Unlike new files, this is never refused: an expired authority must go, even if it has signed for this node. */
  #followDates(): void {
    const updated = this.#loaded.updated();
    if (updated === undefined) return;
    this.#loaded = updated;
    const { ca } = namesOf(this.#options);
    this.#options.onNotice?.(
      `an authority in ${ca} has expired or become valid: new connections trust only the valid ones`,
      false,
    );
  }

  async #useIfSound(loaded: Loaded, stamp: string): Promise<void> {
    const problem = await checkHandshake(this.#options, loaded);
    if (stamp !== this.#stamp) return;
    if (problem === undefined) this.#use(loaded);
    else this.#refuse(problem);
  }

  #use(loaded: Loaded): void {
    this.#loaded = loaded;
    this.#refusal = undefined;
    this.#options.onNotice?.(`new connections use the new files beside ${namesOf(this.#options).cert}`, false);
  }

  /** Refused files are tried again at each check: a new mode, or time alone, may make them usable. */
  #refuse(problem: string): void {
    const refusal = `${this.#stamp} ${problem}`;
    this.#stamp = undefined;
    if (refusal === this.#refusal) return;
    this.#refusal = refusal;
    this.#options.onNotice?.(`${problem}; what was there before stays in use`, true);
  }
}

/** Makes a file's name independent of the working directory, which the program may change before a renewal. */
function locate(pemOrFile: string): string {
  return isPem(pemOrFile) ? pemOrFile : fullPath(pemOrFile);
}

/** The names for messages, which must never show PEM: a key may be in any field. */
function namesOf({ ca, cert = ca, key = "" }: CredentialFiles): Record<keyof CredentialFiles, string> {
  return { ca: isPem(ca) ? "tls.ca" : ca, cert: isPem(cert) ? "tls.cert" : cert, key: isPem(key) ? "tls.key" : key };
}

async function checkHandshake(files: CredentialFiles, loaded: LoadedCredentials): Promise<string | undefined> {
  const reason = await testHandshake(loaded.options, loaded.context);
  if (reason === undefined) return undefined;
  const { ca, cert } = namesOf(files);
  return `other nodes would refuse the certificate in ${cert} with the authorities in ${ca} (${reason}): renew the certificate or its authority`;
}

function stampOf({ ca, cert, key }: CredentialFiles): string {
  return [ca, cert, key].map((file) => (file === undefined || isPem(file) ? "" : stampOfFile(file))).join(" ");
}

function stampOfFile(file: string): string {
  try {
    const { ino, mtimeNs, size } = statSync(file, { bigint: true });
    return `${ino}-${mtimeNs}-${size}`;
  } catch (error) {
    // Reading it will tell what is wrong.
    return codeOf(error) ?? "missing";
  }
}

function load(files: CredentialFiles): Loaded {
  if ((files.cert === undefined) !== (files.key === undefined)) {
    throw new TransportError("a certificate and its key belong together: give both, or neither");
  }
  const names = namesOf(files);
  const authorities = read(files.ca);
  // An authority that is replaced may run out before it is removed.
  if (!certificatesOf(names.ca, authorities).some(isValidNow)) expectFirst(names.ca, authorities);
  let own: SecureContextOptions = {};
  if (files.cert !== undefined && files.key !== undefined) {
    const [cert, key] = [read(files.cert), read(files.key)];
    expectFirst(names.cert, cert);
    expectKey(names.cert, cert, names.key, key);
    own = { cert, key };
  }
  try {
    return assemble(authorities, own);
  } catch (error) {
    const reason = reasonOf(error);
    throw new TransportError(`${names.cert} cannot be used for TLS: ${reason}`, { cause: error });
  }
}

function assemble(authorities: string, own: SecureContextOptions): Loaded {
  const listed = certificatesIn(authorities);
  const validity = () => listed.map(isValidNow).join();
  const loadedWith = validity();
  const options = { ...trustIn(withoutInvalid(authorities)), ...own };
  return {
    options,
    listed: authorities,
    context: createSecureContext({ ...options, minVersion: OWN_VERSION }),
    updated: () => (validity() === loadedWith ? undefined : assemble(authorities, own)),
  };
}

/** The options that trust the authorities in a text. No runtime checks the dates of every trust anchor. */
function trustIn(text: string): SecureContextOptions {
  const authorities = certificatesIn(text);
  // An empty list would mean the public authorities.
  if (authorities.length === 0) return { ca: makeAuthority("nobody", 0).certificate };
  const readsTrustSettings = !("Bun" in globalThis || "Deno" in globalThis);
  if (readsTrustSettings || !hasOnlyIntermediates(text)) return { ca: trustAnchors(text) };
  // Bun then trusts every listed certificate, even one that is no authority.
  return { ca: authorities.join("\n"), allowPartialTrustChain: true };
}

/** @param file its name, or its text already */
function read(file: string): string {
  if (isPem(file)) return file;
  try {
    return readTextFile(file);
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    const isThere = error.cause === undefined;
    const text = isThere ? `${file} is no text: convert it to PEM, which begins with -----BEGIN` : error.message;
    throw new TransportError(text, { cause: error });
  }
}

/** @throws {TransportError} when there are none */
function certificatesOf(file: string, text: string): readonly [X509Certificate, ...X509Certificate[]] {
  const [first, ...others] = certificatesIn(text);
  if (first !== undefined) return [first, ...others];
  throw new TransportError(`${file} holds no certificate in PEM: it must begin with -----BEGIN CERTIFICATE-----`);
}

/** @throws {TransportError} unless the first certificate of a file is valid now */
function expectFirst(file: string, text: string): void {
  const [{ validFrom, validTo }] = certificatesOf(file, text);
  if (Date.parse(validTo) < Date.now())
    throw new TransportError(`the certificate in ${file} expired on ${validTo}: renew it`);
  if (Date.now() < Date.parse(validFrom))
    throw new TransportError(
      `the certificate in ${file} is valid from ${validFrom} on: is this machine's clock right?`,
    );
}

/**
 * Checks that the key fits the certificate. OpenSSL would accept one of another type, and fail each handshake.
 * @throws {TransportError}
 */
function expectKey(certFile: string, cert: string, keyFile: string, text: string): void {
  const key = keyIn(keyFile, text);
  const [first, ...others] = certificatesOf(certFile, cert);
  if (first.checkPrivateKey(key)) return;
  throw new TransportError(
    others.some((other) => other.checkPrivateKey(key))
      ? `the certificate for ${keyFile} has to be the first one in ${certFile}`
      : `${keyFile} is no key for the certificate in ${certFile}`,
  );
}
