/** One response of server-sent events. It carries the results of one live query, or of several with an id each. */

import { equalBytes } from "../base/bytes.js";
import type { MemoryBudget } from "../base/memory-budget.js";
import {
  EVENT_STREAM_TYPE,
  FAILURE_EVENT,
  RENEW_EVENT,
  SLOW_EVENT,
  UNCHANGED_EVENT,
} from "../client/replica/protocol.js";
import { digestOf } from "../client/replica/result-digest.js";
import { FREE_RESPONSE_BYTES, writePieces } from "../http/backpressure.js";
import { noRoom } from "../http/http-error.js";
import { encodeData } from "../machine/codec.js";
import { RecentDelays } from "../replica/calls/live/recent-delays.js";
import type { WatchResult } from "../replica/calls/watches.js";
import { type CallContext, PIECE_BYTES, piecesOf } from "./call-context.js";
import type { Body } from "./call-target.js";
import { bytesOf, type Format } from "./formats.js";

/** A server-sent event is usually no longer than this multiple of its result in CBOR. */
const EVENT_GROWTH = 2;
/** A run of a slow query is expected to take at most this multiple of the longest recent one. */
const SLOW_GROWTH = 8;

/** The encoded events of each result, by format, so that a result is encoded once for all its watchers. */
const events = new WeakMap<WatchResult, Map<Format, Uint8Array>>();
const digests = new WeakMap<WatchResult, Uint8Array>();

/** For each result, how many sends of it wait behind another event. The budget is charged once for all of them. */
const queued = new WeakMap<WatchResult, number>();

export class EventStream {
  readonly #delays: RecentDelays;
  readonly #begun: number;
  readonly #ended = new AbortController();
  /** The queue of writes. Events are written one at a time, so only one is encoded for a slow reader. */
  #sending: Promise<unknown> = Promise.resolve();
  #unsent = 0;
  /** Whether an event waits for room or for the reader. */
  #isBlocked = false;
  /** Whether only a part of an event is written, so that nothing else may be. */
  #isWithinEvent = false;

  constructor(
    private readonly context: CallContext,
    private readonly budget: MemoryBudget,
    private readonly clock: { now(): number },
  ) {
    this.#delays = new RecentDelays(clock);
    this.#begun = clock.now();
    if (context.response.closed) this.end();
    else context.response.once("close", () => this.end());
  }

  /** Aborted when the stream ends, for any reason. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** The ms for which the stream's slow queries may block the member. */
  get maxDelay(): number {
    return this.#delays.longest;
  }

  get isOpen(): boolean {
    return this.context.response.headersSent;
  }

  /** Sends the response's head. Until then, an error can have a status. */
  open(): void {
    this.context.begin(EVENT_STREAM_TYPE);
    if (this.signal.aborted) this.context.response.end();
    else if (this.context.request.method === "HEAD") this.end();
  }

  heartbeat(): void {
    if (this.#isWritable) this.context.response.write(`${this.#comment()}\n`);
  }

  /**
   * Sends a result as an event. Resolves when the reader can take more.
   * @param known the digest of a result that need not be sent
   * @throws {HttpError} if the result has to wait, and there is no room for it
   */
  async sendResult(result: WatchResult, id?: number, known?: Uint8Array): Promise<void> {
    if (known !== undefined && hasDigest(result, known))
      return this.#send(0, id, () => `event: ${UNCHANGED_EVENT}\ndata:\n\n`);
    const { length } = result.bytes;
    const release = this.#unsent > 0 && length > FREE_RESPONSE_BYTES ? chargeQueued(result, this.budget) : undefined;
    try {
      await this.#send(EVENT_GROWTH * length, id, () => eventOf(result, this.context.format));
    } finally {
      release?.();
    }
  }

  sendFailure(error: unknown, id?: number, name?: string): Promise<void> {
    const bytes = encodeData(this.context.report(error, name));
    const event = () => `event: ${FAILURE_EVENT}\ndata: ${this.context.format.eventData(bytes)}\n\n`;
    return this.#send(EVENT_GROWTH * bytes.length, id, event);
  }

  /** Tells the client of a slow query. The event skips the queue, as the next slow run may follow in this tick. */
  reportSlow(runMs: number): void {
    const { format, response } = this.context;
    if (this.signal.aborted) return;
    this.#delays.record(Math.ceil(SLOW_GROWTH * runMs));
    if (this.#isWithinEvent) return;
    response.write(`event: ${SLOW_EVENT}\ndata: ${format.eventData(encodeData(this.maxDelay))}\n\n`);
  }

  /**
   * Ends the stream, and asks the client to open it again. Only the events that are queued by now go first: a result
   * that was broken off would start anew, and might never get through a slow link.
   */
  renew(): void {
    this.#sending = this.#sending.then(() => {
      if (this.#isWritable) this.context.response.write(`event: ${RENEW_EVENT}\ndata:\n\n`);
      this.end();
    });
  }

  /** Ends the stream's queries, and the response if it has begun. It does not wait for a slow reader. */
  end(): void {
    const { response } = this.context;
    if (this.signal.aborted) return;
    this.#ended.abort();
    if (response.closed || !this.isOpen) return;
    if (this.#isBlocked) response.destroy();
    else response.end();
  }

  get #isWritable(): boolean {
    return this.isOpen && !this.#isBlocked && !this.signal.aborted;
  }

  /** A line of comment. In a shared stream it has the stream's age in ms, from which the client learns its lag. */
  #comment(): string {
    return this.context.route.kind === "stream" ? `: ${Math.round(this.clock.now() - this.#begun)}\n` : ":\n";
  }

  #send(bytes: number, id: number | undefined, event: () => Body): Promise<void> {
    const { response } = this.context;
    const sent = this.#sending.then(async () => {
      const room = this.signal.aborted ? undefined : response.retain(bytes);
      if (room !== undefined) await this.#block(room);
      if (this.signal.aborted || response.closed) return;
      const body = event();
      if (id !== undefined) response.write(`${this.#comment()}id: ${id}\n`);
      this.#isWithinEvent = body.length > PIECE_BYTES;
      if (this.#isWithinEvent) await this.#block(writePieces(response, piecesOf(bytesOf(body))));
      else if (!response.write(body)) await this.#block(response.drained());
      this.#isWithinEvent = false;
      void response.retain(0);
    });
    const done = () => this.#unsent--;
    this.#unsent++;
    this.#sending = sent.then(done, done);
    return sent;
  }

  async #block(waiting: Promise<void>): Promise<void> {
    this.#isBlocked = true;
    await waiting;
    this.#isBlocked = false;
  }
}

/**
 * Charges the budget for a result that waits to be sent. Its live query pays only for the latest one, and may have a
 * newer one before this is sent.
 * @returns a function that ends the charge
 */
function chargeQueued(result: WatchResult, budget: MemoryBudget): () => void {
  const count = queued.get(result) ?? 0;
  if (count === 0 && !budget.tryTake(result.bytes.length, true)) throw noRoom(budget.held);
  queued.set(result, count + 1);
  return () => {
    const left = (queued.get(result) ?? 0) - 1;
    queued.set(result, left);
    if (left === 0) budget.give(result.bytes.length);
  };
}

function hasDigest(result: WatchResult, known: Uint8Array): boolean {
  const digest = digests.get(result) ?? digestOf(result.bytes);
  digests.set(result, digest);
  return equalBytes(digest, known);
}

function eventOf(result: WatchResult, format: Format): Uint8Array {
  const known = events.get(result) ?? new Map<Format, Uint8Array>();
  const event = known.get(format) ?? bytesOf(`data: ${format.eventData(result.bytes)}\n\n`);
  events.set(result, known.set(format, event));
  return event;
}
