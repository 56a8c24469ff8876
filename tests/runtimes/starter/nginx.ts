/** Runs nginx with a site of the starter's `deploy` directory, until the test ends. */

import { existsSync, readFileSync } from "node:fs";
import { connect, type OutgoingHttpHeaders } from "node:http2";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { onTestFinished, vi } from "vitest";
import type { Reader } from "../../e2e/guide/reader.js";
import { startService } from "../service.js";

/** A whole configuration, in which the site listens at `front` with the certificate of node 1. */
export function nginxConfiguration(site: string, front: string): string {
  const local = site
    .replace("listen 443", `listen ${front}`)
    .replace("listen 80;", "listen unix:http.sock;")
    .replaceAll("/etc/app/site", "certs/node-1");
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
  const http = `access_log off; ${paths.join(" ")} ${local}`;
  return `daemon off; master_process off; pid nginx.pid; events {} http { ${http} }`;
}

/** @returns functions that send requests through nginx as a page does, over one HTTP/2 connection */
export async function startProxy(reader: Reader, site: string) {
  const front = await reader.localized("10.0.0.9:443");
  reader.write("nginx.conf", nginxConfiguration(site, front));
  await startService(reader.directory, ["nginx", "-p", reader.directory, "-c", "nginx.conf", "-e", "errors.log"]);
  await vi.waitUntil(() => existsSync(join(reader.directory, "nginx.pid")), 60_000);
  const origin = `https://${front}`;
  const session = connect(origin, { ca: readFileSync(join(reader.directory, "certs/ca.pem")) });
  onTestFinished(() => session.destroy());
  const open = (method: string, path: string, headers: OutgoingHttpHeaders = {}) =>
    session.request({ ":method": method, ":path": path, origin, ...headers });
  return { open, post: (call: string, body: string) => text(open("POST", `/api/v1/${call}`).end(body)) };
}
