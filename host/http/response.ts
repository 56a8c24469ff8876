/** Responses that are sent whole, with their standard headers. */

import { byteLength } from "../base/system.js";
import { DEFINITE_HEADER } from "../client/headers.js";
import { type HttpError, RETRY_AFTER_SECONDS } from "./http-error.js";
import type { HttpRequest, HttpResponse } from "./message.js";

export interface BufferedResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
}

const JSON_TYPE = "application/json; charset=utf-8";

export function jsonResponse(
  status: number,
  value: unknown,
  headers: Readonly<Record<string, string>> = {},
): BufferedResponse {
  return { status, headers: { "content-type": JSON_TYPE, ...headers }, body: `${JSON.stringify(value)}\n` };
}

export function textResponse(status: number, body: string, type = "text/plain; charset=utf-8"): BufferedResponse {
  return { status, headers: { "content-type": type }, body };
}

export function errorResponse({ definite, error, headers, message, status }: HttpError): BufferedResponse {
  return jsonResponse(status, { error, message, definite }, { [DEFINITE_HEADER]: String(definite), ...headers });
}

/**
 * Sends a response, unless its handler has begun one.
 * @param last whether no further request is accepted over this connection
 * @param unread whether some of the request's body has not been read
 */
export async function sendResponse(
  request: HttpRequest,
  response: HttpResponse,
  { body, headers, status }: BufferedResponse,
  last: boolean,
  unread = request.body !== undefined,
): Promise<void> {
  if (response.closed || response.headersSent) return;
  // A response may be outdated soon after it is sent. An object that begins with a spread is slow to extend.
  const all: Record<string, string> = { "cache-control": "no-store", ...headers };
  if (status === 503) all["retry-after"] ??= String(RETRY_AFTER_SECONDS);
  if (status !== 304) all["content-length"] = String(byteLength(body));
  if (last || unread) all["connection"] = "close";
  response.writeHead(status, all);
  if (!unread) {
    response.end(body);
    return;
  }
  // The whole response is sent first, so that the client learns why the rest of its body is not read.
  response.write(body);
  await request.body?.discard();
  response.end();
}
