/**
 * The AEAD keys of a cluster's datagrams: a file with one key a line, 64 hexadecimal digits each. The first key opens
 * new sessions. All are accepted, so that a new one can be handed out before the old one is removed. The file is read
 * again when it has changed.
 */

import { createHash } from "node:crypto";
import { statSync } from "node:fs";
import { fullPath } from "../../../base/full-path.js";
import { TextError } from "../../../base/text.js";
import { readTextFile } from "../../../base/text-file.js";
import { TransportError } from "../../../traits/transport.js";
import { expectPath } from "../../secrets.js";

export interface ClusterKey {
  /** The id by which a handshake names the key. It reveals nothing about the key. */
  readonly id: number;
  readonly bytes: Uint8Array;
}

/** A source of keys: {@link KeyFile}, or one without a file. */
export interface KeySource {
  /** The current keys, at least one. The array stays the same for as long as the keys do. */
  readonly current: readonly ClusterKey[];
}

const KEY = /^[0-9a-f]{64}$/i;
/** The maximum number of keys: the old one and the new one, during a rotation. */
const MAX_KEYS = 2;
const LOOK_INTERVAL_MS = 1000;

/**
 * A cluster's key from its bytes.
 * @example
 * const keys = { current: [clusterKey(crypto.getRandomValues(new Uint8Array(32)))] };
 */
export function clusterKey(bytes: Uint8Array): ClusterKey {
  return { bytes, id: createHash("sha256").update("metalraft key").update(bytes).digest().readUInt32LE() };
}

/**
 * The keys in a file, which is read again when it changes.
 * @example
 * const transport = new UdpTransport({ cluster: 1n, id: 4, host: "0.0.0.0", port: 7400, keys: new KeyFile("cluster.key") });
 */
export class KeyFile implements KeySource {
  readonly #file: string;
  readonly #onNotice: (message: string, isRefused: boolean) => void;
  #keys: readonly ClusterKey[];
  #changed: number | undefined;
  /** Why the file was refused. It is then read at each check, because a new mode may make it usable. */
  #refusal: string | undefined;
  #lookFrom = performance.now() + LOOK_INTERVAL_MS;

  /** @throws {TransportError} that says what the file lacks */
  constructor(file: string, onNotice: (message: string, isRefused: boolean) => void = () => undefined) {
    expectPath("the key file", file, "write the key to a file, and give its name");
    this.#file = fullPath(file);
    this.#onNotice = onNotice;
    this.#changed = lastChange(file);
    this.#keys = readKeys(file);
  }

  get current(): readonly ClusterKey[] {
    const now = performance.now();
    if (now < this.#lookFrom) return this.#keys;
    this.#lookFrom = now + LOOK_INTERVAL_MS;
    const changed = lastChange(this.#file);
    const isSame = changed === this.#changed;
    if (isSame && this.#refusal === undefined) return this.#keys;
    this.#changed = changed;
    try {
      this.#keys = readKeys(this.#file);
      this.#refusal = undefined;
      this.#onNotice(`took the keys that are in ${this.#file} now`, false);
    } catch (error) {
      if (!(error instanceof TransportError)) throw error;
      if (isSame && error.message === this.#refusal) return this.#keys;
      this.#refusal = error.message;
      this.#onNotice(`${error.message}; the keys of before stay in use`, true);
    }
    return this.#keys;
  }
}

function lastChange(file: string): number | undefined {
  return statSync(file, { throwIfNoEntry: false })?.mtimeMs;
}

function readKeys(file: string): ClusterKey[] {
  let text: string;
  try {
    text = readTextFile(file);
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    throw new TransportError(error.message, { cause: error });
  }
  const lines = text.split(/\s+/).filter((line) => line !== "");
  if (lines.length < 1 || lines.length > MAX_KEYS || !lines.every((line) => KEY.test(line))) {
    throw new TransportError(`${file} holds no keys: write one of 64 hexadecimal digits, or two in lines of their own`);
  }
  return lines.map((line) => clusterKey(Buffer.from(line, "hex")));
}
