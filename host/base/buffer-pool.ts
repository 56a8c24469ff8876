/**
 * Long buffers that are needed again and again for a moment, such as those for the chunks of a snapshot. The system gives a new buffer
 * its memory page by page, when it is first written. For a long message, that can take ten times as long as to copy it.
 */

/** For so many bytes or fewer, memory is usually at hand. */
const SHORT_BYTES = 64 << 10;
/** Spare buffers are released when none has been given back for so many ms. */
export const IDLE_MS = 5000;

export class BufferPool {
  /** By their length, which is a power of two. There are never more than were in use at the same time. */
  readonly #spare = new Map<number, ArrayBuffer[]>();
  #idle: NodeJS.Timeout | undefined;

  /** Exactly `length` bytes, whose content is arbitrary. */
  take(length: number): Uint8Array<ArrayBuffer> {
    if (length <= SHORT_BYTES) return new Uint8Array(length);
    const size = 2 ** (32 - Math.clz32(length - 1));
    return new Uint8Array(this.#spare.get(size)?.pop() ?? new ArrayBuffer(size), 0, length);
  }

  /** Takes back what {@link take} gave, or any part of it. Nobody may use these bytes any more. */
  give({ buffer }: Uint8Array): void {
    const size = buffer.byteLength;
    if (size <= SHORT_BYTES || !(buffer instanceof ArrayBuffer)) return;
    const spare = this.#spare.get(size) ?? [];
    spare.push(buffer);
    this.#spare.set(size, spare);
    clearTimeout(this.#idle);
    this.#idle = setTimeout(() => this.#spare.clear(), IDLE_MS).unref();
  }
}

/** For all in this process. */
export const BUFFER_POOL = new BufferPool();
