/** Streams of bytes, as asynchronous iterables: joining their pieces, reading fields from them, and feeding one from outside. */

import { concat, FieldReader } from "../base/bytes.js";

const NO_BYTES: Uint8Array = new Uint8Array(0);

export { concat };

/** Reads values from a stream whose pieces stay valid. */
export class ByteReader {
  readonly #pieces: AsyncIterator<Uint8Array>;
  #piece = NO_BYTES;

  constructor(stream: AsyncIterable<Uint8Array>) {
    this.#pieces = stream[Symbol.asyncIterator]();
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#piece.length === 0) {
      const next = await this.#pieces.next();
      if (next.done === true) return true;
      this.#piece = next.value;
    }
    return false;
  }

  /** Reads one value: a u32 length, and that many bytes. */
  async value(): Promise<Uint8Array> {
    return this.#read(new FieldReader(await this.#read(4)).u32());
  }

  /** The part of the stream that has not been read. */
  async *rest(): AsyncGenerator<Uint8Array> {
    while (!(await this.isAtEnd())) yield this.#take(this.#piece.length);
  }

  async #read(length: number): Promise<Uint8Array> {
    if (length <= this.#piece.length) return this.#take(length);
    const parts: Uint8Array[] = [];
    for (let missing = length; missing > 0; missing -= parts.at(-1)?.length ?? 0) {
      if (await this.isAtEnd()) throw new Error("the snapshot ends too early");
      parts.push(this.#take(missing));
    }
    return concat(parts);
  }

  #take(length: number): Uint8Array {
    const taken = this.#piece.subarray(0, length);
    this.#piece = this.#piece.subarray(length);
    return taken;
  }
}

/** A stream that is written from outside. It has one reader, and a writer that waits for {@link ready} keeps it small. */
export class BytePipe implements AsyncIterable<Uint8Array> {
  #pieces: Uint8Array[] = [];
  #end: { readonly error?: unknown } | undefined;
  #wakeReader: (() => void) | undefined;
  #wakeWriter: (() => void) | undefined;
  #isDiscarding = false;

  /** Whether the reader wants no more. */
  get isDiscarding(): boolean {
    return this.#isDiscarding;
  }

  /** Whether the stream was ended with an error. */
  get hasFailed(): boolean {
    return this.#end?.error !== undefined;
  }

  /** Adds a copy of the piece to the stream. */
  write(piece: Uint8Array): void {
    if (!this.#isDiscarding) this.#pieces.push(new Uint8Array(piece));
  }

  /**
   * Passes the written pieces on to the reader.
   * @returns a promise that resolves when the reader has taken them
   */
  ready(): Promise<void> | undefined {
    if (this.#pieces.length === 0) return undefined;
    this.#wakeReader?.();
    return new Promise((resolve) => {
      this.#wakeWriter = resolve;
    });
  }

  /** Ends the stream; with an error, the reader gets that in place of the end. Only the first call counts. */
  end(error?: unknown): void {
    this.#end ??= { error };
    this.#wakeReader?.();
  }

  /** Discards the rest of the stream, because the reader wants no more. */
  discard(): void {
    this.#isDiscarding = true;
    this.#take();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    for (;;) {
      if (this.#end?.error !== undefined) throw this.#end.error;
      if (this.#pieces.length > 0) yield concat(this.#take());
      else if (this.#end !== undefined) return;
      else {
        await new Promise<void>((resolve) => {
          this.#wakeReader = resolve;
        });
      }
    }
  }

  #take(): Uint8Array[] {
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#wakeWriter?.();
    return pieces;
  }
}

export async function* streamOf(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* pieces;
}
