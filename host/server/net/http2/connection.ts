/**
 * The server's side of a connection over HTTP/2 (RFC 9113). There is no server push, and no priorities.
 *
 * A rule that a client breaks costs it the stream, or the connection if both sides would no longer agree about its state, or if it takes
 * more of this node than limits.ts allows. Other connections notice nothing.
 */

import type { IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { readDirectly } from "../direct-reads.js";
import { ReceiveWindow, Sender } from "./flow-control.js";
import { FrameInput } from "./frame-input.js";
import { FrameOutput } from "./frame-output.js";
import {
  Allowance,
  CONNECTION_WINDOW,
  GREETING_MS,
  LINGER_MS,
  MAX_CONTINUATIONS,
  MAX_HEADERS_BYTES,
  MAX_IDLE_FRAMES,
  MAX_RESETS,
  MAX_SETTINGS,
  MAX_STREAMS,
  MAX_UNREAD_BYTES,
  MAX_WAITING_BYTES,
  RESETS_MS,
  SECOND_MS,
  STREAM_WINDOW,
} from "./limits.js";
import { ConnectionError, ErrorCode, FIRST_WINDOW, Flag, FrameType, Setting } from "./protocol.js";
import { readSettings } from "./read-settings.js";
import { RecentIds } from "./recent-ids.js";
import { HeadReader } from "./request-head.js";
import { Http2Stream, type StreamOwner } from "./stream.js";
import { StreamTable } from "./stream-table.js";

const NOTHING = Buffer.alloc(0);

export interface ConnectionHandler {
  /** A request has begun. Who wants what follows its headers says so at once. @param isWhole whether nothing follows */
  request(stream: Http2Stream, isWhole: boolean): void;
  /** There was a fault in this program; it has ended the connection. */
  failed(error: unknown): void;
  closed(): void;
}

/** A header block whose end has not arrived. */
interface Unfinished {
  readonly stream: number;
  readonly isLast: boolean;
  readonly pieces: Uint8Array[];
}

export class Http2Connection implements StreamOwner {
  readonly output: FrameOutput;
  readonly sender: Sender;
  readonly #socket: Socket;
  readonly #handler: ConnectionHandler;
  readonly #input = new FrameInput();
  readonly #heads = new HeadReader();
  readonly #received = new ReceiveWindow(CONNECTION_WINDOW);
  readonly #streams = new StreamTable<Http2Stream>();
  /** Streams that this side has reset: what their clients sent before they knew is no mistake. */
  readonly #abandoned = new RecentIds();
  readonly #resets = new Allowance(MAX_RESETS, RESETS_MS, "streams were reset");
  readonly #idleFrames = new Allowance(MAX_IDLE_FRAMES, SECOND_MS, "frames without a request");
  readonly #settings = new Allowance(MAX_SETTINGS, SECOND_MS, "SETTINGS");
  /** What a client takes on each new stream. */
  #streamWindow = FIRST_WINDOW;
  #unfinished: Unfinished | undefined;
  /** The newest stream that the client has begun, and the newest that was served. */
  #newest = 0;
  #served = 0;
  #isGreeted = false;
  #hasSettings = false;
  /** No more requests are taken. */
  #isEnding = false;
  #isOver = false;
  #timer: NodeJS.Timeout;

  constructor(socket: Socket, handler: ConnectionHandler) {
    this.#socket = socket;
    this.#handler = handler;
    this.output = new FrameOutput(socket, () => this.#flushed());
    this.sender = new Sender(this.output);
    this.output.settings([
      [Setting.MAX_CONCURRENT_STREAMS, MAX_STREAMS],
      [Setting.INITIAL_WINDOW_SIZE, STREAM_WINDOW],
      [Setting.MAX_HEADER_LIST_SIZE, MAX_HEADERS_BYTES],
    ]);
    this.output.windowUpdate(0, CONNECTION_WINDOW - FIRST_WINDOW);
    this.#timer = setTimeout(() => this.#fail(broken("no settings have come in time")), GREETING_MS);
    socket.setNoDelay();
    socket.on("drain", () => this.sender.resume());
    socket.on("end", () => this.#finish());
    // What follows is "close".
    socket.on("error", () => undefined);
    socket.once("close", () => this.#closed());
    // This reader never pauses, because flow control bounds what a client sends.
    readDirectly(socket, (chunk) => this.#read(chunk));
    // In a new process, the first connection runs much code that is not compiled yet: that gets a turn of its own.
    setImmediate(() => socket.resume());
  }

  /** Whether no request is under way. */
  get isIdle(): boolean {
    return this.#streams.size === 0;
  }

  /** Takes no more requests, and closes when those under way are answered. */
  end(): void {
    if (this.#isEnding || this.#isOver) return;
    this.#isEnding = true;
    this.output.goAway(this.#served, ErrorCode.NO_ERROR, "");
    if (this.#streams.size === 0) this.#finish();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  used(bytes: number): void {
    const more = this.#received.use(bytes);
    if (more > 0) this.output.windowUpdate(0, more);
  }

  reset(stream: number, code: ErrorCode): void {
    this.#abandoned.add(stream);
    this.output.reset(stream, code);
  }

  closed(stream: Http2Stream): void {
    this.#streams.delete(stream);
    if (this.#isEnding && this.#streams.size === 0) this.#finish();
  }

  #read(chunk: Buffer): void {
    if (this.#isOver) return;
    try {
      this.#input.push(chunk);
      this.#isGreeted ||= this.#input.greets();
      while (this.#isGreeted && !this.#isOver && this.#input.next()) this.#take(this.#input);
    } catch (error) {
      this.#fail(error);
    }
  }

  #take(frame: FrameInput): void {
    const { stream, type } = frame;
    if (!this.#hasSettings && (type !== FrameType.SETTINGS || frame.has(Flag.ACK))) throw broken("SETTINGS come first");
    if (this.#unfinished !== undefined && (type !== FrameType.CONTINUATION || stream !== this.#unfinished.stream)) {
      throw broken("a frame within a header block");
    }
    switch (type) {
      case FrameType.DATA:
        this.#takeData(frame);
        break;
      case FrameType.HEADERS:
        this.#takeHeaders(frame);
        break;
      case FrameType.CONTINUATION:
        this.#takeContinuation(frame);
        break;
      case FrameType.WINDOW_UPDATE:
        this.#takeWindowUpdate(frame);
        break;
      case FrameType.RST_STREAM:
        this.#takeReset(frame);
        break;
      case FrameType.SETTINGS:
        this.#takeSettings(frame);
        break;
      case FrameType.PING:
        expectConnection(frame);
        expectLength(frame, 8);
        this.#idleFrames.take();
        if (!frame.has(Flag.ACK)) this.output.confirm(type, frame.bytes.subarray(frame.start, frame.end));
        break;
      case FrameType.GOAWAY:
        // The client will close the connection when it has its answers.
        expectConnection(frame);
        break;
      case FrameType.PRIORITY:
        this.#idleFrames.take();
        if (stream === 0) throw broken("PRIORITY without a stream");
        if (frame.length !== 5) this.#refuse(stream, ErrorCode.FRAME_SIZE_ERROR);
        break;
      case FrameType.PUSH_PROMISE:
        throw broken("PUSH_PROMISE from a client");
      default:
        // Extensions that this side does not know are ignored.
        this.#idleFrames.take();
    }
  }

  #takeData(frame: FrameInput): void {
    const { length: size, stream: id } = frame;
    const isLast = frame.has(Flag.END_STREAM);
    if (!this.#received.take(size)) throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "more data than allowed");
    this.#expectBegun(id);
    frame.unwrap();
    if (frame.length === 0 && !isLast) this.#idleFrames.take();
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      this.used(size);
      if (!this.#abandoned.has(id)) this.#refuse(id, ErrorCode.STREAM_CLOSED);
      return;
    }
    const problem = stream.arrived(frame.bytes.subarray(frame.start, frame.end), size, isLast);
    if (problem !== undefined) this.#refuse(id, problem);
  }

  #takeHeaders(frame: FrameInput): void {
    const { stream } = frame;
    if (stream % 2 === 0) throw broken("HEADERS on a stream that no client begins");
    const isLast = frame.has(Flag.END_STREAM);
    frame.unwrap();
    frame.skipPriority();
    const { bytes, end, start } = frame;
    if (frame.has(Flag.END_HEADERS)) this.#takeBlock(stream, isLast, bytes, start, end);
    else this.#unfinished = { stream, isLast, pieces: [bytes.subarray(start, end)] };
  }

  #takeContinuation(frame: FrameInput): void {
    const block = this.#unfinished;
    if (block === undefined) throw broken("CONTINUATION without HEADERS");
    block.pieces.push(frame.bytes.subarray(frame.start, frame.end));
    if (block.pieces.length > 1 + MAX_CONTINUATIONS) throw excessive(`more than ${MAX_CONTINUATIONS} CONTINUATIONs`);
    if (!frame.has(Flag.END_HEADERS)) return;
    this.#unfinished = undefined;
    const bytes = Buffer.concat(block.pieces);
    this.#takeBlock(block.stream, block.isLast, bytes, 0, bytes.length);
  }

  /** Takes headers, or trailers. They are decoded in any case, for later ones refer to them. */
  #takeBlock(id: number, isLast: boolean, bytes: Buffer, start: number, end: number): void {
    if (end - start > MAX_HEADERS_BYTES) throw excessive(`headers of more than ${MAX_HEADERS_BYTES} bytes`);
    const open = this.#streams.get(id);
    if (open !== undefined) {
      const isValid = this.#heads.readTrailers(bytes, start, end) && isLast;
      const problem = isValid || open.isRequestOver ? open.arrived(NOTHING, 0, true) : ErrorCode.PROTOCOL_ERROR;
      if (problem !== undefined) this.#refuse(id, problem);
      return;
    }
    const head = this.#heads.read(bytes, start, end);
    if (id <= this.#newest) {
      if (this.#abandoned.has(id)) return;
      throw new ConnectionError(ErrorCode.STREAM_CLOSED, "HEADERS on a stream that is over");
    }
    this.#newest = id;
    // The client knows from GOAWAY that this one is not served.
    if (this.#isEnding) this.#abandoned.add(id);
    else if (typeof head === "number") this.#refuse(id, head);
    else if (this.#streams.size >= MAX_STREAMS) this.#refuse(id, ErrorCode.REFUSED_STREAM);
    else if (this.sender.waitingBytes > MAX_WAITING_BYTES) this.#refuse(id, ErrorCode.ENHANCE_YOUR_CALM);
    else this.#begin(id, head, isLast);
  }

  #begin(id: number, headers: IncomingHttpHeaders, isLast: boolean): void {
    this.#served = id;
    const stream = new Http2Stream(id, headers, this.#streamWindow, this);
    this.#streams.add(stream);
    this.#handler.request(stream, isLast);
    if (!isLast) return;
    const problem = stream.arrived(NOTHING, 0, true);
    if (problem !== undefined) this.#refuse(id, problem);
  }

  #takeWindowUpdate(frame: FrameInput): void {
    expectLength(frame, 4);
    const { stream: id } = frame;
    const bytes = frame.bytes.readUInt32BE(frame.start) & 0x7fff_ffff;
    if (id === 0) {
      if (bytes === 0) throw broken("a window that grows by nothing");
      this.sender.widen(bytes);
      return;
    }
    this.#expectBegun(id);
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    if (bytes === 0) this.#refuse(id, ErrorCode.PROTOCOL_ERROR);
    else if (!this.sender.widenStream(stream, bytes)) this.#refuse(id, ErrorCode.FLOW_CONTROL_ERROR);
    else this.sender.resume();
  }

  #takeReset(frame: FrameInput): void {
    expectLength(frame, 4);
    this.#expectBegun(frame.stream);
    const stream = this.#streams.get(frame.stream);
    if (stream === undefined) this.#idleFrames.take();
    else {
      this.#resets.take();
      stream.close();
    }
  }

  #takeSettings(frame: FrameInput): void {
    expectConnection(frame);
    if (frame.has(Flag.ACK)) {
      expectLength(frame, 0);
      this.#idleFrames.take();
      return;
    }
    this.#settings.take();
    const { hasTableSize, streamWindow = this.#streamWindow } = readSettings(frame);
    if (!this.#hasSettings) clearTimeout(this.#timer);
    this.#hasSettings = true;
    this.output.confirm(FrameType.SETTINGS, NOTHING);
    if (hasTableSize) this.output.tableChanged();
    const more = streamWindow - this.#streamWindow;
    if (more === 0) return;
    this.#streamWindow = streamWindow;
    for (const stream of this.#streams.all) {
      if (!this.sender.widenStream(stream, more)) {
        throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "a window of 2^31 bytes");
      }
    }
    this.sender.resume();
  }

  /** Ends a stream whose client has broken a rule. */
  #refuse(id: number, code: ErrorCode): void {
    this.#resets.take();
    const stream = this.#streams.get(id);
    if (stream === undefined) this.reset(id, code);
    else stream.reset(code);
  }

  /** @throws {ConnectionError} if the client has never used the stream */
  #expectBegun(id: number): void {
    if (id % 2 === 0 || id > this.#newest) throw broken("a frame on a stream that has not begun");
  }

  #flushed(): void {
    if (this.#isOver) return;
    if (this.output.unsent > MAX_UNREAD_BYTES) this.#fail(excessive("the answers are not read"));
    else this.sender.resume();
  }

  #fail(error: unknown): void {
    if (this.#isOver) return;
    const isKnown = error instanceof ConnectionError;
    if (!isKnown) this.#handler.failed(error);
    const { code, message } = isKnown
      ? error
      : new ConnectionError(ErrorCode.INTERNAL_ERROR, "see the log of this node");
    this.output.goAway(this.#served, code, message);
    this.#finish();
  }

  /** Sends what there is, and nothing more. The client closes the connection then, or loses it. */
  #finish(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const stream of this.#streams.all) stream.close();
    this.output.flush();
    this.#socket.end();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#socket.destroy(), LINGER_MS);
  }

  #closed(): void {
    this.#isOver = true;
    clearTimeout(this.#timer);
    for (const stream of this.#streams.all) stream.close();
    this.#handler.closed();
  }
}

function broken(message: string): ConnectionError {
  return new ConnectionError(ErrorCode.PROTOCOL_ERROR, message);
}

function excessive(message: string): ConnectionError {
  return new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, message);
}

function expectConnection({ stream }: FrameInput): void {
  if (stream !== 0) throw broken("a frame for the connection on a stream");
}

function expectLength({ length }: FrameInput, expected: number): void {
  if (length !== expected)
    throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, `${length} bytes in place of ${expected}`);
}
