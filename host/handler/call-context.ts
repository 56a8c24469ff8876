/** A call's request in flight: its deadline, its input, and the way to send its response. */

import { concat } from "../base/bytes.js";
import { reasonOf } from "../base/fs-errors.js";
import type { Transfer } from "../base/memory-budget.js";
import { yieldTick } from "../base/runtime.js";
import { DEFINITE_HEADER } from "../client/headers.js";
import { CBOR_SEQUENCE_TYPE, type Failure } from "../client/replica/protocol.js";
import { type ClientResources, FREE_RESPONSE_BYTES, sendPieces } from "../http/backpressure.js";
import { HttpError } from "../http/http-error.js";
import type { HttpRequest, HttpResponse } from "../http/message.js";
import { RequestBody } from "../http/request-body.js";
import { sendResponse } from "../http/response.js";
import { toWebRequest } from "../http/web-messages.js";
import type { MemberRuntime } from "../member/runtime.js";
import { framesOf, textOf } from "../replica/calls/handler-monitor.js";
import { disclosureOf } from "../replica/state/outcome.js";
import type { Body, Recipient } from "./call-target.js";
import { failureOf, isCallerError, mask } from "./failures.js";
import { bytesOf, CBOR_FORMAT, decodeInput, type Format, requestFormat, responseFormat } from "./formats.js";
import type { Notify } from "./notices.js";
import { OWN_ORIGIN } from "./origins.js";
import { type CallRoute, timeoutOf } from "./requests.js";

/** The size of the pieces in which a long response is written, so that the progress of a slow reader shows. */
export const PIECE_BYTES = 256 << 10;
/** The headers that keep nginx and compressing middleware from holding the parts of a response back. */
const UNBUFFERED = { "cache-control": "no-store, no-transform", "x-accel-buffering": "no" };
/** The ticks that `flush` waits: one writes, one reads the end of the socket, and one reports it as closed. */
const FLUSH_TICKS = 3;
const CBOR_NULL = Uint8Array.of(0xf6);

export interface ContextResources extends ClientResources {
  readonly runtime: MemberRuntime;
  /** Whether the port is closing, so that a response also ends its connection. */
  isClosing(): boolean;
  readonly notice: Notify;
  readonly exposeErrors: boolean;
}

export class CallContext implements Recipient {
  readonly format: Format;
  /** What the request's origin is granted. Set once the origin is checked. */
  origin = OWN_ORIGIN;
  /** The status of the response, once it has begun. */
  status = 200;
  /** The length of the request's body, once it is read. */
  inputBytes = 0;
  readonly #body: RequestBody;
  /** The start of the time limit. The wait for the request's body does not count. */
  #started: number;
  #webRequest: Request | undefined;
  #transfer: Transfer | undefined;

  constructor(
    readonly route: CallRoute,
    readonly request: HttpRequest,
    readonly response: HttpResponse,
    private readonly resources: ContextResources,
    /** The request object of the application's server, which `authorize` gets as `context`. */
    readonly serverContext?: unknown,
  ) {
    this.format = responseFormat(request);
    this.#started = resources.runtime.now();
    this.#body = new RequestBody(request, resources, (room) => room);
  }

  readonly isGone = (): boolean => this.response.closed;

  transfer(): Transfer {
    this.#transfer ??= this.response.transfer?.() ?? this.resources.budget.transfer();
    return this.#transfer;
  }

  /** Releases the memory charges that the response does not release itself, as for a result made after it closed. */
  release(): void {
    this.releaseInput();
    if (this.response.closed) this.#transfer?.release();
  }

  /** The ms that are left of the request's time limit. */
  timeLeft(): number {
    return Math.max(0, Math.ceil(timeoutOf(this.request) - (this.resources.runtime.now() - this.#started)));
  }

  restartTimeLimit(): void {
    this.#started = this.resources.runtime.now();
  }

  /** The request as `authorize` sees it. */
  webRequest(): Request {
    this.#webRequest ??= toWebRequest(this.request, this.origin.allowsCookies);
    return this.#webRequest;
  }

  /**
   * Reads and decodes the body. It stays charged until the response begins.
   * @throws {HttpError}
   */
  async readInput(maxBytes: number): Promise<unknown> {
    if (!this.#body.isUnread) return undefined;
    const { runtime } = this.resources;
    const begun = runtime.now();
    const chunks = await this.#body.read({ what: "the input", maxBytes });
    const bytes = chunks.length === 1 ? (chunks[0] as Uint8Array) : concat(chunks);
    this.#started += runtime.now() - begun;
    this.inputBytes = bytes.length;
    return decodeInput(requestFormat(this.request), bytes);
  }

  /** Releases the memory that the request's body is charged in the budget. */
  releaseInput(): void {
    this.#body.release();
  }

  /** Begins a response with status 200, whose parts follow one by one. */
  begin(type: string): void {
    this.response.writeHead(200, { ...this.origin.headers, ...UNBUFFERED, "content-type": type });
  }

  get wantsAcknowledgement(): boolean {
    return this.format === CBOR_FORMAT && this.request.headers.accept?.includes(CBOR_SEQUENCE_TYPE) === true;
  }

  /** Tells the client that its query starts. The reply follows in the same body, also if it is a failure. */
  acknowledge(): void {
    this.begin(CBOR_SEQUENCE_TYPE);
    this.response.write(CBOR_NULL);
  }

  /** Sends the response's head, before a slow query can hold the event loop. Afterwards, the response of a withdrawn request is closed. */
  async flush(): Promise<void> {
    const { runtime } = this.resources;
    for (let tick = 0; tick < FLUSH_TICKS; tick++) await yieldTick(runtime);
  }

  /** Sends a reply in the response's format. */
  send(body: Body, more?: Readonly<Record<string, string>>): Promise<void> | void {
    const { request, response, status } = this;
    const headers = { "content-type": this.format.type, ...this.origin.headers, ...more };
    this.releaseInput();
    // A result has this room already. The body of a batch takes over that of its parts.
    if (body.length > FREE_RESPONSE_BYTES) this.transfer().resize(body.length);
    if (body.length > PIECE_BYTES) return this.#sendInPieces(headers, bytesOf(body));
    if (response.headersSent && !response.closed) return response.end(body);
    return sendResponse(request, response, { status, headers, body }, this.resources.isClosing(), this.#body.isUnread);
  }

  /** Turns an error into the failure for the client. The details of a bad caller or a masked error go to the operator. */
  report(error: unknown, name = this.route.name): Failure {
    if (isCallerError(error))
      this.resources.notice({
        kind: "authorize-failed",
        message: `authorize has named a bad caller: ${reasonOf(error)}`,
      });
    const failure = failureOf(error);
    if (failure.thrown === undefined || this.resources.exposeErrors) return failure;
    const disclosure = disclosureOf(error);
    if (disclosure === "everything") return failure;
    if (disclosure === "message") return mask(failure, true);
    const masked = mask(failure);
    const effect = "its caller got only the name and the code of this error, which lacks expose: true";
    const message = `"${name}" has thrown, and ${effect}: ${textOf(error)}`;
    // A frequent refusal must not hide a rare bug.
    const topic = JSON.stringify([name, masked.thrown]);
    this.resources.notice({ kind: "error-masked", message, frames: framesOf(error) }, topic);
    return masked;
  }

  sendError(error: unknown): Promise<void> | void {
    const failure = this.report(error);
    const definite = failure.definite === undefined ? undefined : { [DEFINITE_HEADER]: String(failure.definite) };
    this.status = failure.status;
    const isOwn = failure.thrown === undefined && error instanceof HttpError;
    return this.send(this.format.encode(failure), isOwn ? { ...definite, ...error.headers } : definite);
  }

  async #sendInPieces(headers: Readonly<Record<string, string>>, body: Uint8Array): Promise<void> {
    const { response } = this;
    await response.retain(body.length);
    if (response.closed) return;
    if (!response.headersSent)
      response.writeHead(this.status, { ...headers, "cache-control": "no-store", "content-length": `${body.length}` });
    await sendPieces(response, piecesOf(body));
  }
}

export function* piecesOf(body: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < body.length; at += PIECE_BYTES) yield body.subarray(at, at + PIECE_BYTES);
}
