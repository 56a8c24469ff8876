/**
 * Backpressure: request bodies and responses are charged to the clients' budget from their first byte. A large one waits for room before
 * it is read or made, and a slow client may hold up the others for only a moment.
 */

import { type MemoryBudget, SMALL_BYTES, type Transfer } from "../base/memory-budget.js";
import type { MemberRuntime } from "../member/runtime.js";
import type { HttpResponse } from "./message.js";

/** {@link joined} ends a piece once it has this many characters. */
const PIECE_LENGTH = 16 << 10;
/** The unsent bytes of a response that are free of charge, so short responses are sent even on a spent budget. */
export const FREE_RESPONSE_BYTES = 4 << 10;
/** The bytes of a large body that must arrive before it gets room for the rest: a mere length holds up nobody. */
const DEPOSIT_BYTES = 16 << 10;
/** The ms without progress after which a client's transfer gives up its memory to those that wait. */
export const SLOW_CLIENT_MS = 1000;
/** ms after which any transfer makes way for those that wait. Sooner, a busy node would begin many and finish none. */
const TURN_MS = 5000;
/** A progress check that comes this many ms late shows a busy node, and says nothing of the client. */
const LATE_MS = 100;
/** The bytes of a body that must arrive between two checks to count as progress. */
const PROGRESS_BYTES = 64 << 10;
/** ms without progress after which a large response is broken off, so that others get its memory. */
export const STALLED_READER_MS = 60_000;
/** ms that a transfer waits for room: less than a request may take to arrive. */
export const MAX_WAIT_MS = 20_000;

export interface ClientResources {
  /** The memory budget for everything that is held for clients. */
  readonly budget: MemoryBudget;
  readonly runtime: Pick<MemberRuntime, "after" | "now">;
}

/** Reserves bytes like {@link Transfer.acquire}, but waits for room only for a limited time. */
function acquire(transfer: Transfer, bytes: number, { runtime }: ClientResources): boolean | Promise<boolean> {
  const isGranted = transfer.acquire(bytes);
  if (typeof isGranted === "boolean") return isGranted;
  return isGranted.finally(runtime.after(MAX_WAIT_MS, () => transfer.cancel()));
}

/** Calls back after {@link SLOW_CLIENT_MS}, with whether a lack of progress may be this node's fault. */
function checkLater({ runtime }: ClientResources, check: (isNodeBusy: boolean) => void): () => void {
  const due = runtime.now() + SLOW_CLIENT_MS;
  return runtime.after(SLOW_CLIENT_MS, () => check(runtime.now() - due > LATE_MS));
}

/**
 * The memory of a request's body or message, from its first byte until {@link release}. A large body is charged either
 * for what has arrived, or for its whole length. It keeps the latter grant only while it makes progress.
 */
export class Inbox {
  #transfer: Transfer | undefined;
  #arrived = 0;
  /** The size that the transfer was granted for the whole body; 0 if it holds only what has arrived. */
  #granted = 0;
  /** The number of arrived bytes at which the body asks for room for the rest. */
  #deposit = DEPOSIT_BYTES;
  /** Cancels the only timer: a granted body's next check of progress, or the end of a complete body's turn. */
  #cancelTimer: (() => void) | undefined;

  constructor(private readonly resources: ClientResources) {}

  /**
   * Charges a part of a body. Read no more of it until this has resolved.
   * @param expected the length of the whole body, at most
   * @returns false if there is no room
   */
  grow(arrived: number, expected: number): boolean | Promise<boolean> {
    this.#arrived = arrived;
    if (arrived <= this.#granted) return true;
    this.#transfer ??= this.resources.budget.transfer();
    const transfer = this.#transfer;
    if (expected <= SMALL_BYTES || arrived >= expected) return transfer.resize(arrived);
    if (!transfer.linger(arrived)) return false;
    if (arrived < this.#deposit) return true;
    const isGranted = acquire(transfer, expected, this.resources);
    const begin = (hasRoom: boolean) => hasRoom && this.#begin(transfer, expected);
    return typeof isGranted === "boolean" ? begin(isGranted) : isGranted.then(begin);
  }

  /**
   * Records that the whole body has arrived, and charges `bytes` for it from now on.
   * @returns false if there is no room
   */
  complete(bytes: number): boolean {
    this.#cancelTimer?.();
    if (this.#granted > 0 && bytes > 0) this.#lingerLater(bytes);
    this.#granted = 0;
    this.#deposit = DEPOSIT_BYTES;
    if (bytes > 0) this.#transfer ??= this.resources.budget.transfer();
    return this.#transfer?.resize(bytes) ?? true;
  }

  release(): void {
    this.complete(0);
    this.#transfer?.release();
  }

  #lingerLater(bytes: number): void {
    this.#cancelTimer = this.resources.runtime.after(TURN_MS, () => {
      if (this.#transfer?.linger(bytes) === false) this.#lingerLater(bytes);
    });
  }

  #begin(transfer: Transfer, expected: number): true {
    this.#granted = expected;
    this.#cancelTimer?.();
    this.#monitor(transfer, SLOW_CLIENT_MS);
    return true;
  }

  /** Checks later whether the body must make way for others. `age` is that of its grant at the check, in ms. */
  #monitor(transfer: Transfer, age: number): void {
    const before = this.#arrived;
    this.#cancelTimer = checkLater(this.resources, (isNodeBusy) => {
      if (isNodeBusy || this.#arrived - before >= PROGRESS_BYTES) {
        if (age >= TURN_MS) transfer.linger(this.#granted);
        this.#monitor(transfer, age + SLOW_CLIENT_MS);
        return;
      }
      this.#granted = 0;
      this.#deposit = this.#arrived + DEPOSIT_BYTES;
      if (!transfer.linger(this.#arrived)) transfer.resize(this.#arrived);
    });
  }
}

/** The part of Node's `Writable` that a response needs. */
export interface Sink {
  readonly writableLength: number;
  readonly destroyed: boolean;
  write(chunk: Uint8Array | string, onFlushed?: () => void): boolean;
  end(chunk: Uint8Array | string | undefined, onFlushed?: () => void): unknown;
  on(event: "close" | "drain", listener: () => void): unknown;
  once(event: "close", listener: () => void): unknown;
  off(event: "close" | "drain", listener: () => void): unknown;
}

/** The writing side of a response. A response for which there is no room is broken off. */
export abstract class Outbox {
  stalledReaderMs = STALLED_READER_MS;
  /** Created at its first use, and released when the sink closes. */
  #transfer: Transfer | undefined;
  /** The memory that the writer has reserved with {@link retain}; 0 from {@link end} on. */
  #retained = 0;
  /** The last charge: the larger of `#retained` and the unsent bytes, or 0 if that is free of charge. */
  #charged = 0;
  /** The size with which the response last fitted among the lasting reservations. */
  #lasting = 0;
  /** Whether a charged write was flushed since the last check. */
  #hasProgressed = false;
  /** The ms for which checks have found unsent bytes and no progress. Any other check resets it. */
  #stalledMs = 0;
  /** The ms for which checks have found a charge. It returns to 0 with `#charged`, as `#lasting` does. */
  #chargedMs = 0;
  /** Cancels the next check of progress, which an open response has exactly while `#charged` is above 0. */
  #cancelTimer: (() => void) | undefined;

  constructor(
    private readonly sink: Sink,
    private readonly resources: ClientResources,
  ) {}

  abstract readonly closed: boolean;

  abstract destroy(): void;

  /** Charges and writes a chunk. Returns false if the writer should wait for {@link drained}. */
  write(chunk: Uint8Array | string): boolean {
    return !this.#charge(chunk.length) || this.sink.write(chunk, this.#onFlushed());
  }

  end(chunk?: Uint8Array | string): void {
    this.#retained = 0;
    if (this.#charge(chunk?.length ?? 0)) this.sink.end(chunk, this.#onFlushed());
  }

  /** Reserves the most memory that the writer will keep from now on. See {@link HttpResponse.retain}. */
  retain(bytes: number): Promise<void> | undefined {
    const hold = (hasRoom: boolean) => {
      this.#retained = hasRoom ? bytes : 0;
      if (bytes > this.#charged) this.#lasting = 0;
      if (hasRoom) this.#charge(0);
      else if (!this.closed) this.destroy();
      return undefined;
    };
    const isGranted = bytes <= FREE_RESPONSE_BYTES || this.closed || acquire(this.transfer(), bytes, this.resources);
    return typeof isGranted === "boolean" ? hold(isGranted) : isGranted.then(hold);
  }

  /** Resolves when the client has read on, or has disconnected. */
  drained(): Promise<void> {
    return new Promise((resolve) => {
      const done = () => {
        this.sink.off("drain", done);
        this.sink.off("close", done);
        resolve();
      };
      this.sink.on("drain", done);
      this.sink.on("close", done);
      if (this.sink.destroyed) done();
    });
  }

  /** The response's own charge in the budget. See {@link HttpResponse.transfer}. */
  transfer(): Transfer {
    if (this.#transfer !== undefined) return this.#transfer;
    const transfer = this.resources.budget.transfer();
    this.#transfer = transfer;
    this.sink.once("close", () => {
      this.#cancelTimer?.();
      transfer.release();
    });
    return transfer;
  }

  /** Charges `more` unsent bytes. Returns false if there is no room, and the response was broken off. */
  #charge(more: number): boolean {
    const backlog = Math.max(this.#retained, this.sink.writableLength + more);
    const bytes = backlog > FREE_RESPONSE_BYTES ? backlog : 0;
    if (bytes === this.#charged || this.closed) return true;
    if (!this.transfer().resize(bytes)) {
      this.destroy();
      return false;
    }
    this.#charged = bytes;
    if (bytes > 0) this.#cancelTimer ??= checkLater(this.resources, (isNodeBusy) => this.#checkProgress(isNodeBusy));
    else {
      this.#cancelTimer?.();
      this.#cancelTimer = undefined;
      this.#lasting = 0;
      this.#chargedMs = 0;
    }
    return true;
  }

  #onFlushed(): (() => void) | undefined {
    if (this.#charged === 0) return undefined;
    return () => {
      this.#hasProgressed = true;
      this.#charge(0);
    };
  }

  #checkProgress(isNodeBusy: boolean): void {
    if (this.closed) return;
    if (this.#hasProgressed || this.sink.writableLength === 0) this.#stalledMs = 0;
    else if (!isNodeBusy || this.#chargedMs >= TURN_MS) this.#stalledMs += SLOW_CLIENT_MS;
    this.#hasProgressed = false;
    this.#chargedMs += SLOW_CLIENT_MS;
    const makesWay = this.#stalledMs > 0 || this.#chargedMs >= TURN_MS;
    if (makesWay && this.transfer().linger(this.#charged)) this.#lasting = this.#charged;
    const isUnwanted =
      this.#charged > this.#lasting || (this.#stalledMs > this.stalledReaderMs && this.#charged > SMALL_BYTES);
    if (this.#stalledMs > 0 && isUnwanted) this.destroy();
    else this.#cancelTimer = checkLater(this.resources, (isNodeBusy) => this.#checkProgress(isNodeBusy));
  }
}

/**
 * Writes a long response as fast as the client reads it, while other work continues. It stops if the client disconnects.
 * If a piece fails, the response is broken off.
 * @param end the text after the pieces
 */
export async function sendPieces(
  response: HttpResponse,
  pieces: Iterable<Uint8Array | string>,
  end?: string,
): Promise<void> {
  await writePieces(response, pieces);
  if (!response.closed) response.end(end);
}

/** Like {@link sendPieces}, for pieces that are not all there yet. */
export async function sendStream(response: HttpResponse, pieces: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    for await (const piece of pieces) {
      if (!response.slicer.hasTime()) await response.slicer.next();
      await writePieces(response, [piece]);
      if (response.closed) return;
    }
  } catch (error) {
    response.destroy();
    throw error;
  }
  response.end();
}

/** Writes pieces without ending the response. The first piece is written at once. An empty piece only lets other work run. */
export async function writePieces(response: HttpResponse, pieces: Iterable<Uint8Array | string>): Promise<void> {
  let count = 0;
  try {
    for (const piece of pieces) {
      // A wait for a fast reader may end in the same tick.
      if (count++ > 0 && !response.slicer.hasTime()) await response.slicer.next();
      if (response.closed) return;
      if (piece.length > 0 && !response.write(piece)) await response.drained();
    }
  } catch (error) {
    response.destroy();
    throw error;
  }
}

/** Joins short texts into pieces that take a fraction of a millisecond to make. */
export function* joined(texts: Iterable<string>): Generator<string, void> {
  let piece = "";
  for (const text of texts) {
    piece += text;
    if (piece.length < PIECE_LENGTH) continue;
    yield piece;
    piece = "";
  }
  if (piece !== "") yield piece;
}
