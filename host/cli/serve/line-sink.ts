/**
 * A non-blocking sink for log lines. The process never waits for the reader: lines without room are dropped and
 * counted.
 */

import { codeOf } from "../../base/fs-errors.js";

/** Bytes that may wait. */
const MAX_WAITING = 1 << 20;
/** Bytes written at a time. */
const MAX_AT_ONCE = 1 << 16;
/** ms after which to try again, by the code of what the system had no room for: the reader's buffer, or the log on its disk. */
const PAUSES_MS: Readonly<Record<string, number>> = { EAGAIN: 50, ENOSPC: 1000, EDQUOT: 1000 };

/** Writes some of the bytes and returns how many, or why none. */
export type WriteSome = (bytes: Uint8Array, done: (error: Error | null, written: number) => void) => void;

export interface LineSinkOptions {
  readonly writeSome: WriteSome;
  /** Is called when there is room again, with the number of lines that were dropped. */
  readonly onDropped: (lines: number) => void;
}

export class LineSink {
  readonly #options: LineSinkOptions;
  readonly #lines: Buffer[] = [];
  /** The bytes that are being written. */
  #current: Uint8Array = new Uint8Array(0);
  /** Bytes of `#lines`. */
  #waiting = 0;
  #dropped = 0;
  #isWriting = false;
  #isBroken = false;
  #onIdle: (() => void)[] = [];

  constructor(options: LineSinkOptions) {
    this.#options = options;
  }

  write(line: string): void {
    if (this.#isBroken) return;
    const bytes = Buffer.from(line);
    if (this.#waiting + this.#current.length + bytes.length > MAX_WAITING) {
      this.#dropped++;
      return;
    }
    this.#lines.push(bytes);
    this.#waiting += bytes.length;
    if (!this.#isWriting) this.#next();
  }

  /**
   * Resolves when everything is written, or after `timeoutMs` ms.
   * @returns whether everything is
   */
  async flush(timeoutMs: number): Promise<boolean> {
    if (!this.#isWriting) return true;
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), timeoutMs);
      this.#onIdle.push(() => {
        clearTimeout(timer);
        resolve(true);
      });
    });
  }

  /** Takes out what was not written. */
  takeRest(): Uint8Array {
    const rest = Buffer.concat(this.#lines.splice(0));
    this.#waiting = 0;
    return rest;
  }

  #next(): void {
    if (this.#current.length === 0) this.#current = this.#collect();
    if (this.#current.length === 0) {
      this.#isWriting = false;
      for (const tell of this.#onIdle.splice(0)) tell();
      return;
    }
    this.#isWriting = true;
    this.#options.writeSome(this.#current, (error, written) => this.#wrote(error, written));
  }

  #wrote(error: Error | null, written: number): void {
    if (error !== null) {
      const pause = PAUSES_MS[codeOf(error) ?? ""];
      if (pause !== undefined) {
        setTimeout(() => this.#next(), pause).unref();
        return;
      }
      // The reader is gone: there is nobody left to tell.
      this.#isBroken = true;
      this.takeRest();
      written = this.#current.length;
    }
    this.#current = this.#current.subarray(written);
    const dropped = this.#dropped;
    if (dropped > 0 && !this.#isBroken && this.#waiting < MAX_WAITING / 2) {
      this.#dropped = 0;
      this.#options.onDropped(dropped);
    }
    this.#next();
  }

  #collect(): Uint8Array {
    let count = 0;
    let bytes = 0;
    for (const line of this.#lines) {
      if (count > 0 && bytes + line.length > MAX_AT_ONCE) break;
      bytes += line.length;
      count++;
    }
    this.#waiting -= bytes;
    return Buffer.concat(this.#lines.splice(0, count));
  }
}
