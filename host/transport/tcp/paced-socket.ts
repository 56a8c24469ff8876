/**
 * Reads and writes a socket, a part in each tick of the event loop. Otherwise Node reads up to 2 MiB in one tick, and a long write
 * blocks the event loop while the kernel allocates memory for it.
 */

import type { Duplex } from "node:stream";

/** After so many bytes in one direction, the rest waits for the next tick. */
export const TICK_BYTES = 256 << 10;

type Done = (error?: Error | null) => void;

interface Write {
  bytes: Uint8Array;
  readonly done: Done;
}

export class PacedSocket {
  readonly #socket: Duplex;
  /** Writes that have not been passed to the socket yet, oldest first. */
  readonly #waiting: Write[] = [];
  /** Bytes since the last pause in each direction. Writing is paused while its count is at least TICK_BYTES. */
  #read = 0;
  #written = 0;

  constructor(socket: Duplex, take: (chunk: Buffer) => void) {
    this.#socket = socket;
    socket.on("data", (chunk: Buffer) => {
      take(chunk);
      this.#read += chunk.length;
      if (this.#read >= TICK_BYTES) this.#pauseReading();
    });
  }

  /** Whether the kernel has everything that was written. */
  get isDrained(): boolean {
    return this.#waiting.length === 0 && this.#socket.writableLength === 0;
  }

  /** Calls `done` when the kernel has all of these bytes. If the socket fails, it may never be called. */
  write(bytes: Uint8Array, done: Done): void {
    this.#waiting.push({ bytes, done });
    this.#pass();
  }

  /** Writes the last bytes. Waiting writes go first, without a pause, because Node ends a socket as soon as its peer does. */
  end(last: Uint8Array): void {
    for (const { bytes, done } of this.#waiting.splice(0)) this.#socket.write(bytes, done);
    this.#socket.end(last);
  }

  #pauseReading(): void {
    this.#read = 0;
    this.#socket.pause();
    setImmediate(() => this.#socket.resume());
  }

  #pass(): void {
    for (let write = this.#waiting[0]; write !== undefined && this.#written < TICK_BYTES; write = this.#waiting[0]) {
      const { bytes, done } = write;
      const isWhole = bytes.length <= TICK_BYTES;
      if (isWhole) this.#waiting.shift();
      else write.bytes = bytes.subarray(TICK_BYTES);
      this.#written += bytes.length;
      if (this.#written < TICK_BYTES) this.#socket.write(bytes, done);
      else this.#writeAndPause(bytes.subarray(0, TICK_BYTES), isWhole ? done : undefined);
    }
  }

  #writeAndPause(bytes: Uint8Array, done: Done | undefined): void {
    this.#socket.write(bytes, (error) => {
      if (!error) setImmediate(this.#resumeWriting);
      done?.(error);
    });
  }

  readonly #resumeWriting = (): void => {
    this.#written = 0;
    this.#pass();
  };
}
