/** Puts frames together, and gives those of one turn of the event loop to the socket at once. */

import type { Socket } from "node:net";
import { type ErrorCode, Flag, FrameType, HEAD_BYTES, MAX_PAYLOAD_BYTES } from "./protocol.js";

const NOTHING = Buffer.alloc(0);
/** Bytes that are reserved for a turn: half more than the last one took, within these limits. */
const MIN_BYTES = 512;
const MAX_BYTES = 64 << 10;
/** Payloads from this size on are not copied, but written beside what surrounds them. */
const LARGE_BYTES = 4096;
/** "The table of header fields has 0 bytes from now on", which is what this side needs. */
const NO_TABLE = Buffer.of(0x20);

export class FrameOutput {
  /** What goes out first, if there are large payloads. */
  #parts: Uint8Array[] = [];
  #partBytes = 0;
  /** Then comes what is here, from `#start` to `#used`. */
  #bytes: Buffer = NOTHING;
  #start = 0;
  #used = 0;
  #expected = MIN_BYTES;
  #tellsTableSize = false;

  /** @param flushed called after the socket has taken what there was */
  constructor(
    private readonly socket: Socket,
    private readonly flushed: () => void,
  ) {}

  /** Bytes that have not been sent yet. */
  get unsent(): number {
    return this.#partBytes + this.#used - this.#start + this.socket.writableLength;
  }

  /** The client has changed the size of its table of header fields, and wants to hear how much of it is used. */
  tableChanged(): void {
    this.#tellsTableSize = true;
  }

  headers(stream: number, block: Uint8Array, isLast: boolean): void {
    const fields = this.#tellsTableSize ? Buffer.concat([NO_TABLE, block]) : block;
    this.#tellsTableSize = false;
    let flags = isLast ? Flag.END_STREAM : 0;
    let at = 0;
    do {
      const end = Math.min(at + MAX_PAYLOAD_BYTES, fields.length);
      if (end === fields.length) flags |= Flag.END_HEADERS;
      const part = end - at === fields.length ? fields : fields.subarray(at, end);
      this.#frame(at === 0 ? FrameType.HEADERS : FrameType.CONTINUATION, flags, stream, part);
      flags = 0;
      at = end;
    } while (at < fields.length);
  }

  data(stream: number, bytes: Uint8Array, isLast: boolean): void {
    this.#frame(FrameType.DATA, isLast ? Flag.END_STREAM : 0, stream, bytes);
  }

  reset(stream: number, code: ErrorCode): void {
    this.#number(FrameType.RST_STREAM, stream, code);
  }

  settings(settings: readonly (readonly [id: number, value: number])[]): void {
    let at = this.#begin(FrameType.SETTINGS, 0, 0, settings.length * 6);
    for (const [id, value] of settings) at = this.#bytes.writeUInt32BE(value, this.#bytes.writeUInt16BE(id, at));
  }

  /** Confirms SETTINGS or a PING. */
  confirm(type: number, payload: Uint8Array): void {
    this.#frame(type, Flag.ACK, 0, payload);
  }

  windowUpdate(stream: number, bytes: number): void {
    this.#number(FrameType.WINDOW_UPDATE, stream, bytes);
  }

  /** @param last the newest stream that was served */
  goAway(last: number, code: ErrorCode, reason: string): void {
    const text = Buffer.from(reason);
    const at = this.#begin(FrameType.GOAWAY, 0, 0, 8 + text.length);
    this.#bytes.set(text, this.#bytes.writeUInt32BE(code, this.#bytes.writeUInt32BE(last, at)));
  }

  readonly flush = (): void => {
    if (this.#used === 0) return;
    const parts = this.#parts;
    const last = this.#bytes.subarray(this.#start, this.#used);
    this.#expected = Math.min(Math.max(MIN_BYTES, Math.ceil(this.#used * 1.5)), MAX_BYTES);
    if (parts.length > 0) this.#parts = [];
    this.#partBytes = 0;
    this.#bytes = NOTHING;
    this.#start = 0;
    this.#used = 0;
    if (!this.socket.writable) return;
    if (parts.length > 0) {
      this.socket.cork();
      for (const part of parts) this.socket.write(part);
    }
    if (last.length > 0) this.socket.write(last);
    if (parts.length > 0) this.socket.uncork();
    this.flushed();
  };

  #number(type: number, stream: number, value: number): void {
    const at = this.#begin(type, 0, stream, 4);
    this.#bytes.writeUInt32BE(value, at);
  }

  #frame(type: number, flags: number, stream: number, payload: Uint8Array): void {
    const { length } = payload;
    const isLarge = length >= LARGE_BYTES;
    const at = this.#begin(type, flags, stream, length, isLarge ? 0 : length);
    if (isLarge) this.#append(payload);
    else this.#bytes.set(payload, at);
  }

  #append(payload: Uint8Array): void {
    const before = this.#bytes.subarray(this.#start, this.#used);
    this.#parts.push(before, payload);
    this.#partBytes += before.length + payload.length;
    this.#start = this.#used;
  }

  /** Writes the head of a frame. @param room for the payload @returns where it belongs */
  #begin(type: number, flags: number, stream: number, length: number, room = length): number {
    const at = this.#used;
    const end = at + HEAD_BYTES + room;
    if (at === 0) setImmediate(this.flush);
    if (end > this.#bytes.length) this.#grow(end);
    const bytes = this.#bytes;
    bytes[at] = length >>> 16;
    bytes[at + 1] = length >>> 8;
    bytes[at + 2] = length;
    bytes[at + 3] = type;
    bytes[at + 4] = flags;
    bytes[at + 5] = stream >>> 24;
    bytes[at + 6] = stream >>> 16;
    bytes[at + 7] = stream >>> 8;
    bytes[at + 8] = stream;
    this.#used = end;
    return at + HEAD_BYTES;
  }

  #grow(least: number): void {
    const bytes = Buffer.allocUnsafe(Math.max(least, 2 * this.#bytes.length, this.#expected));
    this.#bytes.copy(bytes, 0, 0, this.#used);
    this.#bytes = bytes;
  }
}
