/** Reads the snapshot of a machine with sessions from pieces, as they arrive. */

import { FieldReader } from "../base/bytes.js";
import type { SnapshotSink } from "../traits/machine.js";

/** The bytes are not a snapshot of a machine with sessions, or not a complete one. */
export class SessionSnapshotError extends Error {
  override readonly name = "SessionSnapshotError";
}

export function damaged(fault: string): SessionSnapshotError {
  return new SessionSnapshotError(`this is not a snapshot with sessions: ${fault}; use that of another node`);
}

const NO_BYTES = new Uint8Array(0);

export class SessionSnapshotReader implements SnapshotSink {
  /** Collects the sessions and keys until they are complete. */
  #head: Uint8Array = NO_BYTES;
  /** Bytes that must have arrived before the next attempt: twice as many each time, so that there are few attempts. */
  #needed = 0;
  #adopt: (() => void) | undefined;
  #inner: SnapshotSink | undefined;

  /**
   * @param readHead reads sessions and keys, and returns a function that makes them the machine's state.
   * @param openInner begins to restore the inner machine.
   */
  constructor(
    private readonly readHead: (reader: FieldReader) => () => void,
    private readonly openInner: () => SnapshotSink,
  ) {}

  write(piece: Uint8Array): void {
    if (this.#inner !== undefined) {
      this.#inner.write(piece);
      return;
    }
    this.#head = Buffer.concat([this.#head, piece]);
    if (this.#head.length >= this.#needed) this.#tryHead(false);
  }

  end(): void {
    if (this.#inner === undefined) this.#tryHead(true);
    this.#inner?.end();
    this.#adopt?.();
  }

  #tryHead(isAll: boolean): void {
    const reader = new FieldReader(this.#head);
    const adopt = this.readHead(reader);
    if (reader.isShort && !isAll) {
      this.#needed = 2 * this.#head.length;
      return;
    }
    if (reader.fault !== undefined) throw damaged(reader.fault);
    this.#adopt = adopt;
    this.#inner = this.openInner();
    this.#inner.write(reader.view(reader.left));
    this.#head = NO_BYTES;
  }
}

/** A sink that collects all pieces, for a machine that accepts only a whole snapshot. */
export class WholeSnapshot implements SnapshotSink {
  readonly #pieces: Uint8Array[] = [];

  constructor(private readonly restore: (snapshot: Uint8Array) => void) {}

  write(piece: Uint8Array): void {
    this.#pieces.push(new Uint8Array(piece));
  }

  end(): void {
    this.restore(Buffer.concat(this.#pieces));
  }
}
