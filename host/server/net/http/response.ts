/** The answer to a request, and how it is sent. */

import { DEFINITE_HEADER } from "../../cluster/forwarder.js";
import { type HttpError, RETRY_AFTER_SECONDS } from "./http-error.js";
import { type AnyRequest, type AnyResponse, isSentWhole, isWhole, type Payload } from "./message.js";
import { outgrowsRecords } from "./record-size.js";
import { discardRest, hasBody } from "./request-body.js";

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
}

const JSON_TYPE = "application/json; charset=utf-8";
/** A body of at most so many bytes is sent as text, because Node joins text with the header. */
const MAX_JOINED_BYTES = 8 << 10;

export function jsonAnswer(status: number, value: unknown, headers: Readonly<Record<string, string>> = {}): Answer {
  // The named property comes first: V8 is slow to extend an object that begins with a spread.
  return { status, headers: { "content-type": JSON_TYPE, ...headers }, body: `${JSON.stringify(value)}\n` };
}

export function textAnswer(status: number, body: string, type = "text/plain; charset=utf-8"): Answer {
  return { status, headers: { "content-type": type }, body };
}

export function refusalAnswer({ definite, error, headers, message, status }: HttpError): Answer {
  return jsonAnswer(status, { error, message, definite }, { [DEFINITE_HEADER]: String(definite), ...headers });
}

/**
 * Sends an answer. Resolves when the connection has accepted it.
 * @param last whether no further request is accepted over this connection
 * @param unread whether some of the request's body has not been read
 */
export async function sendAnswer(
  request: AnyRequest,
  response: AnyResponse,
  answer: Answer,
  last: boolean,
  unread = hasBody(request),
): Promise<void> {
  if (response.destroyed || response.headersSent) return;
  const { body, status } = answer;
  const length = Buffer.byteLength(body);
  const isLast = outgrowsRecords(request.socket, length) || last || unread;
  const lines = headerLines(answer, length, isLast);
  const payload = payloadOf(body, length);
  if (isSentWhole(response)) {
    response.send(status, lines, payload, isLast);
    return;
  }
  response.writeHead(status, lines);
  // Ended before the socket has taken all of it, it would take another write, which is empty. Over TLS that costs as much as the first.
  const rest = unread && !isWhole(request) ? request : undefined;
  const end = rest === undefined ? () => void response.end() : () => undefined;
  // Held back until it is complete, all of it takes one write to the socket. With end(body) it would be two or three.
  response.cork();
  response.write(payload.data, payload.encoding, end);
  response.uncork();
  if (rest === undefined) return;
  // The whole answer is sent first, so that the client learns why the rest of its body is not read.
  await discardRest(rest);
  response.end();
}

/** Names and values in turn: Node takes them as they are. */
function headerLines({ headers, status }: Answer, length: number, last: boolean): string[] {
  const lines: string[] = [];
  for (const name of Object.keys(headers)) lines.push(name, headers[name] ?? "");
  // An answer may be outdated soon after it is sent.
  if (headers["cache-control"] === undefined) lines.push("cache-control", "no-store");
  // For every answer that says "not now".
  if (status === 503 && headers["retry-after"] === undefined) lines.push("retry-after", String(RETRY_AFTER_SECONDS));
  if (status !== 304) lines.push("content-length", String(length));
  if (last) lines.push("connection", "close");
  return lines;
}

/** @param length in bytes */
function payloadOf(body: Uint8Array | string, length: number): Payload {
  const data = typeof body === "string" || length > MAX_JOINED_BYTES ? body : latin1Of(body);
  return { data, encoding: data.length === length ? "latin1" : "utf8" };
}

/** Text whose characters are these bytes. */
function latin1Of({ buffer, byteLength, byteOffset }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString("latin1");
}
