/**
 * The clock and the randomness of one run of a command, of `initial` or of a migration. They follow from the log, so
 * they are equal on all members and in every replay. The values are a format: each release must draw the same ones.
 *
 * A stream is SHA-256 in counter mode. It hashes the cluster's random key, so outsiders cannot predict it, and the
 * entry's seed, so a restored cluster that repeats an index repeats no value.
 */

import { createSha256 } from "../base/system.js";
import type { Rules } from "./rules.js";

/** The entry that a pin belongs to. */
export interface Origin {
  readonly index: number;
  readonly seedLow: number;
  readonly seedHigh: number;
  /** The log's time at that entry, in ms since 1970. */
  readonly time: number;
}

/** Each source has a stream of its own, so that a logger's `Math.random()` on one member shifts no id. */
export type RandomSource = "context.random" | "context.uuid" | "sql" | "Math.random" | "randomUUID";

interface Stream {
  /** The bytes of the last block that have not been drawn. */
  rest: Uint8Array;
  blocks: number;
}

const encoder = new TextEncoder();

export class Pin {
  /** Whether a bundle's handler runs with this pin. Its code that outlasts the run gets the real values again. */
  isInUse = false;
  #streams: Partial<Record<RandomSource, Stream>> | undefined;

  /** @param part tells the handlers of one entry apart, such as the migrations of two versions */
  constructor(
    private readonly randomKey: string,
    private readonly origin: Origin,
    readonly rules: Rules,
    private part = "command",
  ) {}

  /** The entry's time, in whole ms since 1970. */
  get now(): number {
    return Math.floor(this.origin.time);
  }

  /** Begins the streams of one script of `migrations`. They do not depend on which scripts share its transaction. */
  beginScript(number: number): void {
    this.part = `script ${number}`;
    this.#streams = undefined;
  }

  bytes(source: RandomSource, length: number): Uint8Array {
    this.#streams ??= {};
    this.#streams[source] ??= { rest: new Uint8Array(0), blocks: 0 };
    const stream = this.#streams[source];
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length; ) {
      if (stream.rest.length === 0) stream.rest = this.#block(source, stream.blocks++);
      const piece = stream.rest.subarray(0, length - at);
      bytes.set(piece, at);
      at += piece.length;
      stream.rest = stream.rest.subarray(piece.length);
    }
    return bytes;
  }

  /** Draws a number in [0, 1), with 48 random bits. */
  fraction(source: RandomSource): number {
    return this.bytes(source, 6).reduce((fraction, byte) => (fraction + byte) / 256, 0);
  }

  /** Draws a UUID of version 4. */
  uuid(source: RandomSource): ReturnType<typeof crypto.randomUUID> {
    const bytes = this.bytes(source, 16);
    bytes[6] = ((bytes[6] as number) & 0x0f) | 0x40;
    bytes[8] = ((bytes[8] as number) & 0x3f) | 0x80;
    const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
    return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
  }

  #block(source: RandomSource, number: number): Uint8Array {
    const { index, seedHigh, seedLow } = this.origin;
    const hash = createSha256();
    hash.update(encoder.encode(`${this.randomKey} ${index} ${seedLow} ${seedHigh} ${this.part} ${source} ${number};`));
    return hash.digest();
  }
}
