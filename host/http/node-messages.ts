/** The requests and responses of `node:http` in the form that handlers use. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { isBytes } from "../base/checks.js";
import { TIME_SLICER } from "../base/time-slicer.js";
import { type ClientResources, Outbox } from "./backpressure.js";
import { badRequest, bodyConsumed, cutShort, type HttpError } from "./http-error.js";
import type { BodyReader, HttpRequest, HttpResponse } from "./message.js";

/**
 * How many bytes of a refused body are read and discarded, and for how many ms. A client may read the response only after
 * it has sent everything. So it gets the error instead of a connection reset.
 */
const MAX_DISCARDED_BYTES = 16 << 20;
const MAX_DISCARD_MS = 2000;
/** Matches a request target as proxies send it (RFC 9112, 3.2.2), and captures the authority and the rest. */
const ABSOLUTE_FORM = /^https?:\/\/([^/?#]*)\/?(.*)$/is;

export class Http1Request implements HttpRequest {
  readonly method: string;
  readonly version: string;
  readonly url: string;
  readonly headers: HttpRequest["headers"];
  readonly socket: IncomingMessage["socket"];
  readonly body: Http1Body | undefined;

  constructor(message: IncomingMessage, response: ServerResponse) {
    const { headers, method = "", socket, url = "" } = message;
    const [, host, rest] = url.startsWith("/") ? [] : (ABSOLUTE_FORM.exec(url) ?? []);
    this.method = method;
    this.version = message.httpVersion;
    this.url = host === undefined ? url : `/${rest}`;
    this.headers = host === undefined ? headers : { ...headers, host };
    this.socket = socket;
    this.body = hasBody(message) ? new Http1Body(message, response) : undefined;
  }
}

/** A request at an application's own server. Its framework may have parsed the body already, into the field `body`. */
export function mountedRequest(message: IncomingMessage & { readonly body?: unknown }): HttpRequest {
  const { method = "", socket, url = "" } = message;
  const host = message.headers[":authority"];
  const headers = typeof host === "string" ? { ...message.headers, host } : message.headers;
  if (!hasBody(message)) return { method, url, headers, socket, body: undefined };
  const isConsumed = message.readableDidRead || message.readableEnded;
  return { method, url, headers, socket, body: isConsumed ? parsedBody(message) : new Http1Body(message) };
}

/** Whether a request has a body. Over HTTP/2, no header need announce it. */
function hasBody({ headers, httpVersionMajor }: IncomingMessage): boolean {
  const length = headers["content-length"];
  return length === undefined ? headers["transfer-encoding"] !== undefined || httpVersionMajor > 1 : Number(length) > 0;
}

function parsedBody({ body, headers }: IncomingMessage & { readonly body?: unknown }): BodyReader {
  let isRead = false;
  const bytesOf = () => {
    if (isBytes(body)) return body;
    const isJson = body !== undefined && /[/+]json\b/i.test(headers["content-type"] ?? "");
    if (!isJson && typeof body !== "string") throw bodyConsumed();
    try {
      return new TextEncoder().encode(isJson ? JSON.stringify(body) : String(body));
    } catch {
      throw badRequest("the input is nested too deeply, or the server's parser has made it something other than JSON");
    }
  };
  return {
    async read() {
      if (isRead) return undefined;
      isRead = true;
      return bytesOf();
    },
    discard: async () => undefined,
  };
}

/** Returns an error unless a request has exactly one `Host` (RFC 9112, 3.2); `node:http` keeps the first of several. */
export function checkHost({ httpVersion, rawHeaders }: IncomingMessage): HttpError | undefined {
  const count = rawHeaders.filter((text, at) => at % 2 === 0 && text.toLowerCase() === "host").length;
  if (count > 1) return badRequest("the header Host is there more than once: give it once");
  return count === 0 && httpVersion === "1.1" ? badRequest("the header Host is missing") : undefined;
}

class Http1Body implements BodyReader {
  /** Whether the client waits for "100 Continue", which it gets once the body is needed. */
  #isWithheld: boolean;
  #failure: HttpError | undefined;
  /** The bytes that have yet to be read; NaN if the length is not stated. */
  #left: number;
  #isListening = false;
  #wake: (() => void) | undefined;

  /** @param response left out if the server sends "100 Continue" itself */
  constructor(
    private readonly message: IncomingMessage,
    private readonly response?: ServerResponse,
  ) {
    this.#isWithheld = response !== undefined && message.headers.expect !== undefined;
    this.#left = Number(message.headers["content-length"]);
  }

  /** Fails the body, whose rest will not arrive: its reader gets this error. */
  fail(error: HttpError): void {
    this.#failure ??= error;
    this.#wake?.();
  }

  async read(): Promise<Uint8Array | undefined> {
    const { message } = this;
    if (this.#isWithheld) this.response?.writeContinue();
    this.#isWithheld = false;
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      // Most bodies arrive with their header. A wait for the end of the message would cost them listeners and a tick.
      if (this.#left === 0) return void message.resume();
      const chunk: Buffer | null = message.read();
      this.#left -= chunk?.length ?? 0;
      if (chunk !== null) return chunk;
      // A message that is destroyed before its end has lost what it had buffered.
      if (message.destroyed && !message.readableEnded) throw cutShort();
      if (message.complete) return undefined;
      await this.#change();
    }
  }

  async discard(): Promise<void> {
    if (this.#isWithheld) return;
    const timer = setTimeout(() => this.fail(cutShort()), MAX_DISCARD_MS);
    try {
      for (let left = MAX_DISCARDED_BYTES; left > 0; ) left -= (await this.read())?.length ?? left;
    } catch {
      // The response has been written, and the connection ends with it.
    }
    clearTimeout(timer);
  }

  #change(): Promise<void> {
    const wake = () => this.#wake?.();
    if (!this.#isListening) this.message.on("readable", wake).on("close", wake).on("error", wake);
    this.#isListening = true;
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}

export class Http1Response extends Outbox implements HttpResponse {
  readonly slicer = TIME_SLICER;
  closed: boolean;

  constructor(
    private readonly response: ServerResponse,
    resources: ClientResources,
  ) {
    super(response, resources);
    // In an application's server, the client may have left while earlier middleware ran.
    this.closed = response.destroyed === true;
    response.once("close", () => {
      this.closed = true;
    });
  }

  get headersSent(): boolean {
    return this.response.headersSent;
  }

  once(event: "close", listener: () => void): void {
    this.response.once(event, listener);
  }

  writeHead(status: number, headers: Readonly<Record<string, string>> = {}): void {
    this.response.writeHead(status, headers);
  }

  destroy(): void {
    this.closed = true;
    this.response.destroy();
  }
}
