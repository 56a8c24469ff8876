/** Reads the body of a request. One that is too long is refused as soon as that is known, and is never buffered. */

import { type MemoryBudget, Reservation } from "../../../base/memory-budget.js";
import { noRoom, tooLarge } from "./http-error.js";
import type { HttpRequest } from "./message.js";

export interface BodyLimits {
  /** The name of the content, for the error. */
  readonly what: string;
  /** Its maximum length in bytes. */
  readonly maxBytes: number;
}

/** The body of one request. It is charged to the budget until {@link release}. */
export class RequestBody {
  readonly #reservation: Reservation;
  #isUnread: boolean;

  constructor(
    private readonly request: HttpRequest,
    private readonly budget: MemoryBudget,
  ) {
    this.#reservation = new Reservation(budget);
    this.#isUnread = request.body !== undefined;
  }

  /** Whether there is a body that has not been read to its end. */
  get isUnread(): boolean {
    return this.#isUnread;
  }

  /**
   * Reads all of it.
   * @throws {HttpError} if it is longer than allowed, cut short, or there is no room for it now
   */
  async read({ maxBytes, what }: BodyLimits): Promise<Buffer> {
    const { body, headers } = this.request;
    if (body === undefined || !this.#isUnread) return Buffer.alloc(0);
    if (Number(headers["content-length"]) > maxBytes) throw tooLarge(what, maxBytes);
    const chunks: Uint8Array[] = [];
    let length = 0;
    for (let chunk = await body.read(); chunk !== undefined; chunk = await body.read()) {
      length += chunk.length;
      if (length > maxBytes) throw tooLarge(what, maxBytes);
      if (!this.#reservation.resize(length)) throw noRoom(this.budget.held);
      chunks.push(chunk);
    }
    this.#isUnread = false;
    return Buffer.concat(chunks, length);
  }

  release(): void {
    this.#reservation.release();
  }
}
