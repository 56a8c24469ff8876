/** Requests of web pages from other origins. A browser adds the user's cookies to them, so they are refused unless they are allowed. */

import { isForeignPage } from "../http/browsers.js";
import { HttpError } from "../http/http-error.js";
import type { HttpRequest } from "../http/message.js";

export interface OriginGrant {
  /** The headers that let the page read a response. */
  readonly headers: Readonly<Record<string, string>>;
  /** Whether the request's cookies count. False for a page that only "*" allows: it must not act as the user. */
  readonly allowsCookies: boolean;
}

export const OWN_ORIGIN: OriginGrant = { headers: {}, allowsCookies: true };

/** Returns what a request's origin is granted. Throws an HttpError for another origin that is not allowed. */
export function checkOrigin(allowed: readonly string[], request: HttpRequest): OriginGrant {
  const { origin } = request.headers;
  const isListed = origin !== undefined && allowed.includes(origin);
  if (origin !== undefined && (isListed || allowed.includes("*"))) {
    const headers = { "access-control-allow-origin": origin, vary: "origin" };
    if (!isListed) return { headers, allowsCookies: !isForeignPage(request) };
    return { headers: { ...headers, "access-control-allow-credentials": "true" }, allowsCookies: true };
  }
  if (!isForeignPage(request)) return OWN_ORIGIN;
  const message = `a page of ${origin ?? "another origin"} may not call this replica: add its origin to allowedOrigins`;
  throw new HttpError(403, "no permission", message, true);
}

/** The headers of a CORS preflight's response. An allowed page may send any header: `authorize` may need it. */
export function preflightHeaders({ headers }: HttpRequest): Record<string, string> {
  return {
    "access-control-allow-methods": "GET, POST, OPTIONS",
    "access-control-allow-headers": headers["access-control-request-headers"] ?? "",
    "access-control-max-age": "7200",
  };
}
