/** Reads the body of a request. One that is too long is refused as soon as that is known, and is never buffered. */

import { SMALL_BYTES } from "../base/memory-budget.js";
import { type ClientResources, Inbox } from "./backpressure.js";
import { noRoom, tooLarge } from "./http-error.js";
import type { HttpRequest } from "./message.js";

export interface BodyLimits {
  /** What the body holds, in words, for the error if it is too long. */
  readonly what: string;
  /** The body's maximum length in bytes. */
  readonly maxBytes: number;
}

/** The body of one request. It is charged to the budget until {@link release}. */
export class RequestBody {
  readonly #inbox: Inbox;
  #isUnread: boolean;

  /** @param waitFor awaits room in the budget */
  constructor(
    private readonly request: HttpRequest,
    private readonly resources: ClientResources,
    private readonly waitFor: (room: Promise<boolean>) => Promise<boolean>,
  ) {
    this.#inbox = new Inbox(resources);
    this.#isUnread = request.body !== undefined;
  }

  /** Whether there is a body that has not been read to its end. */
  get isUnread(): boolean {
    return this.#isUnread;
  }

  /**
   * Reads the whole body.
   * @returns its chunks
   * @throws {HttpError} if it is longer than allowed, cut short, or there is no room for it now
   */
  async read({ maxBytes, what }: BodyLimits): Promise<Uint8Array[]> {
    const { body, headers } = this.request;
    if (body === undefined || !this.#isUnread) return [];
    const stated = Number(headers["content-length"] ?? 0);
    if (stated > maxBytes) throw tooLarge(what, maxBytes);
    const chunks: Uint8Array[] = [];
    let length = 0;
    for (let chunk = await body.read(); chunk !== undefined; chunk = await body.read()) {
      length += chunk.length;
      if (length > maxBytes) throw tooLarge(what, maxBytes);
      const room = this.#inbox.grow(length, stated || (length > SMALL_BYTES ? maxBytes : length));
      if (!(typeof room === "boolean" ? room : await this.waitFor(room))) throw noRoom(this.resources.budget.held);
      chunks.push(chunk);
    }
    this.#isUnread = false;
    this.#inbox.complete(length);
    return chunks;
  }

  release(): void {
    this.#inbox.release();
  }
}
