/** What one connection may take of this node. The windows bound what a client may send ahead; see flow-control.ts for what it does not read. */

import { ConnectionError, ErrorCode } from "./protocol.js";

/** ms until a client's settings have to be there: it sends them at once. */
export const GREETING_MS = 10_000;
/** ms that a client may take to close a connection that has ended, so that it can read why. */
export const LINGER_MS = 1000;

/** Bytes that a client may send on all streams before they are used. Several large requests fit in. */
export const CONNECTION_WINDOW = 4 << 20;
/** The same on one stream, so that one does not stop the others. */
export const STREAM_WINDOW = 1 << 20;

/** Requests under way. A program may have one for each lock that it waits for. */
export const MAX_STREAMS = 10_000;
/** Bytes of a request's headers, each counted with 32 more, as clients count them, too. Tokens may be long. */
export const MAX_HEADERS_BYTES = 64 << 10;
/** Frames that continue a header block: with full frames, the longest one takes four. */
export const MAX_CONTINUATIONS = 8;

/** Bytes of answers that wait because their client does not read: then, further requests are refused. */
export const MAX_WAITING_BYTES = 256 << 20;
/** Bytes given to the socket and not sent yet. Beyond it, data waits in its stream, where other streams can overtake it. */
export const MAX_SOCKET_BYTES = 256 << 10;
/** The same with answers that cannot wait, such as those to a PING. Who lets so many of them pile up reads nothing. */
export const MAX_UNREAD_BYTES = 4 << 20;

/** Streams that a client may reset, or have reset for breaking a rule, within {@link RESETS_MS}: each was work for nothing. */
export const MAX_RESETS = 10_000;
export const RESETS_MS = 10_000;
/** Frames within a second that carry no request, such as PING and empty DATA. Go's client sends a PING with each answer it reads. */
export const MAX_IDLE_FRAMES = 20_000;
/** SETTINGS within a second: each may change the windows of all streams. */
export const MAX_SETTINGS = 100;
export const SECOND_MS = 1000;

/** Counts something that is allowed only so often. It looks at the clock only when that is reached. */
export class Allowance {
  #count = 0;
  #since = performance.now();

  constructor(
    private readonly most: number,
    private readonly ms: number,
    private readonly what: string,
  ) {}

  /** @throws {ConnectionError} for one too many */
  take(): void {
    this.#count += 1;
    if (this.#count <= this.most) return;
    const now = performance.now();
    if (now - this.#since < this.ms) {
      throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, `more than ${this.most} ${this.what} in ${this.ms} ms`);
    }
    this.#since = now;
    this.#count = 1;
  }
}
