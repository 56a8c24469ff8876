/**
 * One connection between two nodes, whichever of them opened it. Both sides send a hello, then messages, pings and
 * answers to pings, until the connection breaks or is given up.
 *
 * Nothing is trusted before the peer's hello; until then, not even a frame longer than a hello is read. The node that
 * opened the connection speaks first. A connection that is closed gracefully is drained: each side says goodbye, sends
 * nothing more, and reads on until the other side has ended too.
 */

import type { Socket } from "node:net";
import { checkCluster, NO_IDENTITY, withClusterHint } from "../cluster-identity.js";
import type { NoticeKind } from "../notice.js";
import { verifyNodeId } from "../tls/node-name.js";
import { describeDistrust, isEncrypted } from "../tls/trust.js";
import type { TcpContext } from "./context.js";
import { encodeFrame, FRAME_KIND, FrameDecoder } from "./frame.js";
import {
  checkHello,
  encodeHello,
  type Hello,
  ITSELF,
  MAX_HELLO_BYTES,
  PROBE_NUMBER,
  PROTOCOL_VERSION,
} from "./hello.js";
import { PacedSocket } from "./paced-socket.js";
import type { Batch } from "./send-queue.js";
import type { Ranked } from "./tie-break.js";

/** A peer is given up after this many pings, one per interval, without any byte from it: one may be late, three are
 * not. */
const MAX_UNANSWERED_PINGS = 3;
const NOTHING = new Uint8Array(0);
const PING = encodeFrame(FRAME_KIND.ping, NOTHING);
const PONG = encodeFrame(FRAME_KIND.pong, NOTHING);
const FAREWELL = encodeFrame(FRAME_KIND.farewell, NOTHING);

/** Why a connection ended, and the kind of notice that reports it. */
export interface Ending {
  readonly kind: NoticeKind;
  readonly reason: string;
  /** Whether the peer hung up after a hello that 2.0.0 could have sent, without another frame (hello.ts). */
  readonly mayBeTooOld?: boolean;
}

/** Manages a connection until both hellos have been exchanged. */
export interface ConnectionGreeter {
  /** Whether this node's hello only asks for the peer's. The connection then ends after both. */
  readonly isProbing?: boolean;
  /**
   * Called when the peer's hello has arrived.
   * @returns the owner of the connection from now on, or why the peer is refused
   */
  greeted(hello: Hello): ConnectionOwner | string;
  /** The connection has ended; if `ending` is undefined, there is nothing to report. Called once, and not after
   * `close`. */
  ended(connection: Connection, ending: Ending | undefined): void;
}

/** Manages a connection once both hellos have been exchanged. */
export interface ConnectionOwner extends Pick<ConnectionGreeter, "ended"> {
  /** Called when both hellos have been exchanged, so that messages may follow. */
  opened(connection: Connection): void;
  /** Called when the peer has answered a ping, with the round trip in ms. */
  alive(roundTrip: number): void;
  /** Called when a batch has been written, and there is room for the next one. */
  written(batch: Batch): void;
  /** Called when the peer gives up the connection. Its messages may still arrive, but nothing can be sent to it. */
  left(connection: Connection): void;
}

export class Connection implements Ranked {
  readonly dialled: boolean;
  /** The peer's address, as "host:port". */
  readonly remote: string;
  readonly #socket: Socket;
  readonly #paced: PacedSocket;
  readonly #context: TcpContext;
  readonly #decoder: FrameDecoder;
  readonly #greeter: ConnectionGreeter;
  #owner: ConnectionOwner | undefined;
  #state: "greeting" | "open" | "leaving" | "closed" = "greeting";
  /** The number of this node's hello on this connection; 0 until it is sent. */
  #ownNumber = 0n;
  #peer: Hello | undefined;
  #mayBeTooOld = false;
  /** Limits the time for the hellos, for pings, or for draining, depending on the state. */
  #timer: NodeJS.Timeout;
  /** The error that the socket reported. */
  #error: string | undefined;
  /** Ping intervals since the last byte arrived. */
  #unansweredPings = 0;
  /** A ping has been sent and not answered. Another one would only wait after it. */
  #pingOut = false;
  #pingedAt = 0;
  /** A ping will be answered as soon as everything before it has been written. Otherwise answers to a peer that never
   * reads would pile up. */
  #pongDue = false;
  /** Whether a batch is being written to the socket. */
  #writing = false;
  /** Whether the same batch was already being written at the last ping, because the kernel's buffer is full. */
  #stuck = false;

  constructor(socket: Socket, remote: string, dialled: boolean, context: TcpContext, greeter: ConnectionGreeter) {
    const { connectTimeoutMs, helloTimeoutMs } = context.limits;
    this.dialled = dialled;
    this.remote = remote;
    this.#socket = socket;
    this.#context = context;
    this.#greeter = greeter;
    this.#decoder = new FrameDecoder(MAX_HELLO_BYTES, (kind, payload) => this.#receive(kind, payload));
    // If only silence were limited, a stray connection could send one byte at a time.
    const late: Ending = dialled
      ? { kind: "connect-failed", reason: `no answer within ${connectTimeoutMs} ms` }
      : { kind: "silent", reason: `no hello within ${helloTimeoutMs} ms` };
    this.#timer = setTimeout(() => this.#end(late), dialled ? connectTimeoutMs : helloTimeoutMs);
    context.sockets.add(socket);
    if (dialled) socket.on(isEncrypted(socket) ? "secureConnect" : "connect", () => this.#sayHello());
    this.#paced = new PacedSocket(socket, (chunk) => this.#take(chunk));
    socket.on("error", (error) => {
      this.#error = describe(error);
    });
    socket.on("close", () => this.#end(this.#closing()));
  }

  /** The IP address of the peer; undefined once the connection is closed. */
  get peerIp(): string | undefined {
    return this.#socket.remoteAddress?.replace(/^::ffff:(?=[\d.]+$)/, "");
  }

  get ownNumber(): bigint {
    return this.#ownNumber;
  }

  get peerNumber(): bigint {
    return this.#peer?.number ?? 0n;
  }

  get peerIncarnation(): bigint {
    return this.#peer?.incarnation ?? 0n;
  }

  /** Whether the peer may already know this connection and keep it. */
  get saidHello(): boolean {
    return this.#ownNumber > 0n;
  }

  /** Whether the connection is open and accepts a batch. */
  get isReady(): boolean {
    return this.#state === "open" && !this.#writing;
  }

  /** Passes messages to the socket, one batch at a time: messages in a queue can still be dropped, those in a socket
   * cannot. */
  send(batch: Batch): void {
    this.#writing = true;
    this.#write(batch.bytes, () => {
      this.#writing = false;
      // There is room in a buffer that was full, so the peer has accepted data, and only the ping has not reached it
      // yet. Any other write proves nothing: the kernel accepts data for a dead peer until its buffer is full.
      if (this.#stuck) this.#unansweredPings = 1;
      this.#stuck = false;
      this.#owner?.written(batch);
    });
  }

  /** Closes an open connection gracefully. */
  leave(): void {
    if (this.#state !== "open") return;
    this.#state = "leaving";
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#end(undefined), this.#context.limits.connectTimeoutMs);
    this.#paced.end(FAREWELL);
  }

  /** Ends the connection at once. Its owner gets no more calls. */
  close(): void {
    this.#state = "closed";
    this.#decoder.stop();
    clearTimeout(this.#timer);
    this.#socket.destroy();
  }

  #take(chunk: Buffer): void {
    this.#context.stats.bytesIn += chunk.length;
    if (this.#state === "open") this.#unansweredPings = 0;
    const foreign = this.#checkIdentity();
    if (foreign !== undefined) {
      this.#end({ kind: "refused", reason: `the node there ${withClusterHint(foreign)}` });
      return;
    }
    const error = this.#decoder.push(chunk);
    if (error !== undefined) this.#endBadFrame(error);
  }

  /** Checks the peer's cluster identity again, because this node may have learned its own since the hellos. */
  #checkIdentity(): string | undefined {
    if (this.#peer === undefined) return undefined;
    const { cluster, clusterIdentity: identity = NO_IDENTITY } = this.#peer;
    return checkCluster({ cluster, identity: this.#context.clusterIdentity?.() ?? NO_IDENTITY }, { cluster, identity });
  }

  #receive(kind: number, payload: Uint8Array): void {
    const known = this.#peer !== undefined;
    const empty = payload.length === 0;
    this.#mayBeTooOld = false;
    if (known && kind === FRAME_KIND.message) {
      this.#context.stats.messagesIn += 1;
      this.#context.events.message(payload);
    } else if (known && kind === FRAME_KIND.ping && empty) {
      this.#pongDue = true;
      this.#respondToPing();
    } else if (this.#pingOut && kind === FRAME_KIND.pong && empty) {
      this.#pingOut = false;
      this.#owner?.alive(performance.now() - this.#pingedAt);
    } else if (known && kind === FRAME_KIND.farewell && empty) {
      this.#left();
    } else if (!known && kind === FRAME_KIND.hello) {
      this.#greeted(payload);
    } else {
      this.#endBadFrame(`an unexpected frame of kind ${kind} and ${payload.length} bytes`);
    }
  }

  #greeted(payload: Uint8Array): void {
    const { limits, stats } = this.#context;
    const hello = this.#checkHello(payload);
    // Even if the peer is refused, it learns this node's identity, so that both logs show both values.
    if (!this.dialled) this.#sayHello();
    if (hello === ITSELF) {
      // One end tells of it.
      const ending: Ending = { kind: "connect-failed", reason: "this node itself answers there" };
      this.#end(this.dialled ? ending : undefined, () => this.#socket.destroySoon());
      return;
    }
    if (!this.dialled && typeof hello !== "string" && hello.number === PROBE_NUMBER) {
      this.#end(undefined, () => this.#socket.destroySoon());
      return;
    }
    const owner = typeof hello === "string" ? `the node there ${hello}` : this.#greeter.greeted(hello);
    if (typeof hello === "string" || typeof owner === "string") {
      stats.refused += 1;
      this.#end({ kind: "refused", reason: String(owner) }, () => this.#socket.destroySoon());
      return;
    }
    if (this.#ownNumber === PROBE_NUMBER) {
      this.#end(undefined);
      return;
    }
    this.#owner = owner;
    this.#peer = hello;
    this.#mayBeTooOld = hello.version < PROTOCOL_VERSION;
    this.#state = "open";
    this.#decoder.maxPayloadBytes = limits.maxMessageBytes;
    clearTimeout(this.#timer);
    this.#timer = setInterval(() => this.#ping(), limits.pingIntervalMs);
    owner.opened(this);
  }

  /** @returns the hello, or why nothing may be exchanged with its sender. */
  #checkHello(payload: Uint8Array): Hello | string {
    const { clusterIdentity, identity } = this.#context;
    const hello = checkHello(identity, payload, clusterIdentity?.());
    if (typeof hello === "string") return hello;
    return verifyNodeId(this.#socket, hello.sender) ?? hello;
  }

  #sayHello(): void {
    const hello = { ...this.#context.nextHello(), ...(this.#greeter.isProbing && { number: PROBE_NUMBER }) };
    this.#ownNumber = hello.number;
    this.#write(encodeFrame(FRAME_KIND.hello, encodeHello(hello)));
  }

  #left(): void {
    if (this.#state !== "open") return;
    this.leave();
    this.#owner?.left(this);
  }

  #ping(): void {
    if (this.#unansweredPings >= MAX_UNANSWERED_PINGS) {
      this.#end({ kind: "disconnected", reason: `no answer to ${MAX_UNANSWERED_PINGS} pings` });
      return;
    }
    this.#stuck = this.#writing;
    this.#unansweredPings += 1;
    if (this.#pingOut) return;
    this.#pingOut = true;
    this.#pingedAt = performance.now();
    this.#write(PING);
  }

  #respondToPing(): void {
    if (!this.#pongDue || this.#state !== "open" || !this.#paced.isDrained) return;
    this.#pongDue = false;
    this.#write(PONG);
  }

  #write(bytes: Uint8Array, done?: () => void): void {
    this.#paced.write(bytes, (error) => {
      // When a socket is destroyed, it also reports the data that it had, as written or as failed, and may still hold
      // it.
      if (this.#state === "closed" || error) return;
      // Before more is written: between one batch and the next, a response would never be sent.
      this.#respondToPing();
      done?.();
    });
  }

  /** Why the socket has closed. */
  #closing(): Ending | undefined {
    if (this.#state === "open")
      return { kind: "disconnected", reason: this.#error ?? "closed the connection", mayBeTooOld: this.#mayBeTooOld };
    if (this.#state === "leaving" || !this.dialled) return undefined;
    const distrust = describeDistrust(this.#socket);
    if (distrust !== undefined) return { kind: "refused", reason: distrust };
    return { kind: "connect-failed", reason: this.#error ?? "closed the connection without a hello" };
  }

  #endBadFrame(error: string): void {
    if (this.#state === "closed") return;
    this.#context.stats.badFrames += 1;
    this.#end({ kind: "bad-frame", reason: `received ${error}` });
  }

  /** Ends the connection and tells its owner. Apart from `close`, this is the only way in which it ends. */
  #end(ending: Ending | undefined, release: () => void = () => this.#socket.destroy()): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#decoder.stop();
    clearTimeout(this.#timer);
    release();
    (this.#owner ?? this.#greeter).ended(this, ending);
  }
}

/** Describes an error of a socket. If every address of a name fails, the error's message is empty, but its code is
 * not. */
function describe(error: NodeJS.ErrnoException): string {
  return error.message || error.code || error.name;
}
