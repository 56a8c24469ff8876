/** Protection against cross-site requests, and against the password dialog of browsers. */

import { HttpError } from "./http-error.js";
import type { HttpRequest } from "./message.js";
import type { BufferedResponse } from "./response.js";

type Asked = Pick<HttpRequest, "headers">;

/** The values of `Sec-Fetch-Site` that are not cross-site. "none" means that a person typed the address. */
const OWN_SITES = ["same-origin", "none"];
const CHALLENGE = "www-authenticate";

/**
 * Refuses a change that a page of another site asks for. A browser adds the user's password or certificate to such a
 * request too. The page cannot read the response, but it could change something.
 * @throws {HttpError}
 */
export function refuseForeignPage(request: Asked): void {
  if (isForeignPage(request))
    throw new HttpError(403, "no permission", "a page of another site may change nothing here", true);
}

export function isForeignPage({ headers }: Asked): boolean {
  const { host, origin } = headers;
  const site = headers["sec-fetch-site"];
  // A proxy may have replaced the host.
  const hosts = [host, headers["x-forwarded-host"]];
  // Browsers omit the site if the page came over plain HTTP from another machine.
  const isOwn =
    site === undefined ? origin === undefined || hosts.includes(hostOf(origin)) : OWN_SITES.includes(String(site));
  return !isOwn;
}

/** Removes the password challenge from a response to a script, so that the browser shows no dialog of its own. */
export function withoutDialog(response: BufferedResponse, { headers }: Asked): BufferedResponse {
  if (response.headers[CHALLENGE] === undefined || headers["sec-fetch-dest"] !== "empty") return response;
  return { ...response, headers: { ...response.headers, [CHALLENGE]: 'Bearer realm="metalraft"' } };
}

function hostOf(origin: string): string {
  return URL.canParse(origin) ? new URL(origin).host : origin;
}
