/**
 * Reads the bodies of requests. A body that is too long is refused as soon as that is known, and never buffered. All
 * bodies together have a limit for their memory.
 */

import { badRequest, type HttpError, tooLarge, unavailable } from "./http-error.js";
import { type AnyRequest, type AnyResponse, type HttpRequest, isSentWhole, isWhole } from "./message.js";

/**
 * The maximum number of bytes of all bodies that are being read or wait for a leader: some fifty of the longest ones.
 */
const MAX_HELD_BYTES = 64 << 20;
/**
 * How many bytes of a refused body are read and discarded. A client may read the answer only after it has sent
 * everything. So it gets the refusal instead of a connection reset.
 */
const MAX_DISCARDED_BYTES = 16 << 20;
/** How long that may take, in ms. */
const MAX_DISCARD_MS = 2000;

/** Why bodies come to no end. */
const broken = new WeakMap<HttpRequest, HttpError>();
const BROKEN = Symbol("broken");

/** The rest of a body cannot be read, or nobody waits for it any longer: whoever reads it gets this refusal. */
export function breakOff(request: HttpRequest, reason: HttpError): void {
  broken.set(request, reason);
  request.emit(BROKEN);
}

/** The memory used by bodies. */
export class BodyBudget {
  #held = 0;

  constructor(private readonly limit = MAX_HELD_BYTES) {}

  get held(): number {
    return this.#held;
  }

  /** @throws {HttpError} if there is no room for this many more bytes */
  take(bytes: number): void {
    if (this.#held + bytes > this.limit) {
      throw unavailable("busy", `requests under way hold ${this.#held} bytes already, as much as is allowed`);
    }
    this.#held += bytes;
  }

  give(bytes: number): void {
    this.#held -= bytes;
  }
}

export interface BodyLimits {
  /** The name of what is being read, for the refusal. */
  readonly what: string;
  /** Its maximum length in bytes. */
  readonly maxBytes: number;
}

const NOTHING = Buffer.alloc(0);

/** The body of one request. Its memory is accounted for until {@link release}. */
export class RequestBody {
  #held = 0;
  #isUnread: boolean;

  constructor(
    private readonly request: AnyRequest,
    private readonly response: AnyResponse,
    private readonly budget: BodyBudget,
  ) {
    this.#isUnread = hasBody(request);
    // Otherwise Node reads an empty body to its end after the answer, which takes several events.
    if (!this.#isUnread && !isWhole(request)) request.read(0);
  }

  /** Whether there is a body that has not been read, or not to its end. */
  get isUnread(): boolean {
    return this.#isUnread;
  }

  /** Reads all of it. @throws {HttpError} if it is longer than allowed, cut short, or there is no room for it now */
  async read({ maxBytes, what }: BodyLimits): Promise<Buffer> {
    const { request, response } = this;
    if (!this.#isUnread) return NOTHING;
    const length = statedLength(request);
    if (length > maxBytes) throw tooLarge(what, maxBytes);
    if (isWhole(request)) {
      this.#hold(length);
      this.#isUnread = false;
      return request.body;
    }
    if (senderWaits(request) && !isSentWhole(response)) {
      response.writeContinue();
      delete request.headers.expect;
    }
    // Node's parser continues first. A short body usually came together with the header, and is complete then.
    await undefined;
    const isHere = length > 0 && request.readableLength === length;
    const body = isHere ? this.#take(request, length) : await this.#gather(request, what, maxBytes);
    this.#isUnread = false;
    return body;
  }

  /** The request has been answered. */
  release(): void {
    this.budget.give(this.#held);
    this.#held = 0;
  }

  #hold(bytes: number): void {
    this.budget.take(bytes);
    this.#held += bytes;
  }

  /** All of it at once: this spares the stream its events. */
  #take(request: HttpRequest, length: number): Buffer {
    this.#hold(length);
    return request.read(length) as Buffer;
  }

  async #gather(request: HttpRequest, what: string, maxBytes: number): Promise<Buffer> {
    const chunks: Buffer[] = [];
    let length = 0;
    await gather(request, (chunk) => {
      if (length + chunk.length > maxBytes) throw tooLarge(what, maxBytes);
      this.#hold(chunk.length);
      length += chunk.length;
      chunks.push(chunk);
    });
    const [first = NOTHING] = chunks;
    return chunks.length <= 1 ? first : Buffer.concat(chunks, length);
  }
}

/** Without `for await`: leaving such a loop would destroy the connection, and the answer with it. */
function gather(request: HttpRequest, take: (chunk: Buffer) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    let isWhole = false;
    const end = () => {
      isWhole = true;
      resolve();
    };
    const stop = (error: unknown) => {
      request.off("data", onData).pause();
      reject(error);
    };
    const onData = (chunk: Buffer) => {
      try {
        take(chunk);
      } catch (error) {
        stop(error);
      }
    };
    const cut = () => {
      if (!isWhole) stop(broken.get(request) ?? badRequest("the body was cut short"));
    };
    if (broken.has(request)) cut();
    else request.on("data", onData).on("end", end).on("error", cut).on("close", cut).on(BROKEN, cut);
  });
}

/** Whether the client sends the body only on request, so that none of it is under way yet. */
function senderWaits({ headers }: HttpRequest): boolean {
  return headers.expect !== undefined;
}

/** Whether there is a body, even an empty one. */
export function hasBody(request: AnyRequest): boolean {
  return request.headers["transfer-encoding"] !== undefined || statedLength(request) > 0;
}

function statedLength({ headers }: AnyRequest): number {
  return Number(headers["content-length"] ?? 0);
}

/** Reads and discards the rest, within limits. Resolves when the client has finished, or a limit is reached. */
export function discardRest(request: HttpRequest): Promise<void> {
  const isOver = request.readableEnded || request.destroyed || broken.has(request);
  if (isOver || senderWaits(request)) return Promise.resolve();
  return new Promise((resolve) => {
    let discarded = 0;
    const timer = setTimeout(resolve, MAX_DISCARD_MS);
    const finish = () => {
      clearTimeout(timer);
      resolve();
    };
    request.on("data", (chunk: Buffer) => {
      discarded += chunk.length;
      if (discarded > MAX_DISCARDED_BYTES) finish();
    });
    request.once("end", finish);
    request.once("close", finish);
    request.once("error", finish);
    request.resume();
  });
}
