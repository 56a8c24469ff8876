/** docs/guide/operating-replicas.md with the starter. The test plays systemd, with the guide's unit. */

import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:http2";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished, vi } from "vitest";
import { block, environmentOf, IDS, settingsOf } from "../../e2e/guide/hosts.js";
import { Reader } from "../../e2e/guide/reader.js";
import { serve } from "../../host/server/replica/served.js";
import { MAIN } from "../../support/processes/harness.js";
import { startService } from "../service.js";
import { Terminal, TIMEOUT } from "./terminal.js";

const UNIT = block("[Service]").replace("/usr/bin/node", process.execPath);
const BOOKING = JSON.stringify({ name: "Ada", seats: 1 });

/** @returns functions that send requests through nginx as a page does, over one HTTP/2 connection */
async function startProxy(reader: Reader, site: string) {
  const front = await reader.localized("10.0.0.9:443");
  const local = site.replace("listen 443", `listen ${front}`).replaceAll("/etc/app/site", "certs/node-1");
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
  reader.write(
    "nginx.conf",
    `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${paths.join(" ")} ${local} }`,
  );
  await startService(reader.directory, ["nginx", "-p", reader.directory, "-c", "nginx.conf", "-e", "errors.log"]);
  await vi.waitUntil(() => existsSync(join(reader.directory, "nginx.pid")), 60_000);
  const origin = `https://${front}`;
  const session = connect(origin, { ca: readFileSync(join(reader.directory, "certs/ca.pem")) });
  onTestFinished(() => session.destroy());
  const open = (method: string, path: string) =>
    session.request({ ":method": method, ":path": `/api/v1/${path}`, origin });
  return { open, post: (path: string, body: string) => text(open("POST", path).end(body)) };
}

/** Creates a project, builds a clone of its commit, and leaves that as the guide installs it on a host. */
async function installStarter(terminal: Terminal): Promise<void> {
  await terminal.run(`node "${MAIN}" init first`);
  terminal.cd("first");
  await terminal.run("npm install --package-lock-only && git init && git add .");
  await terminal.run("git -c user.name=test -c user.email=test@example.com commit --no-gpg-sign -m first");
  terminal.cd("..");
  await terminal.run("git clone first second && rm -rf first");
  terminal.cd("second");
  await terminal.install("npm ci --include=dev");
  await terminal.run("npm run build");
  await terminal.install(block("npm ci").trim());
}

/** A webhook that fails at its first request. @returns the keys that it has accepted */
async function startWebhook(port: number): Promise<Set<string>> {
  const keys = new Set<string>();
  let requests = 0;
  const server = createServer(async (request, response) => {
    if (requests++ === 0) response.statusCode = 500;
    else keys.add(JSON.parse(await text(request)).key);
    response.end();
  });
  onTestFinished(() => void server.close());
  await once(server.listen(port, "127.0.0.1"), "listening");
  return keys;
}

it("the starter goes through a restore, rolling restarts and a replacement by its environment alone", async () => {
  const reader = new Reader();
  const received = await startWebhook(await reader.port("10.0.0.8:8080"));
  const { Environment = "", ExecStart = "" } = settingsOf(UNIT);
  const variablesOf = async (id: number, file: string) => {
    const all = await reader.localized(`${Environment}\nADMIN=127.0.0.1:820${id}\n${file}`);
    return settingsOf(all.replace("/var/lib/app", `data/${id}`).replaceAll("/etc/app", reader.directory));
  };
  const terminal = new Terminal(process.execPath, await variablesOf(1, "HTTP=10.0.0.1:3000"));
  const ready = (id: number) =>
    reader.type(
      block("/readyz")
        .replace(/^systemctl.*/, "")
        .replace(":8201", `:820${id}`),
    );
  const start = async (id: number, file = environmentOf(id)) =>
    startService(terminal.directory, ExecStart.split(/ (?=--|dist)/), await variablesOf(id, file));
  await installStarter(terminal);
  for (const wrong of ["ID=2", "MEMBERS=a:1,b:1", "MEMBERS=1=a:1,1=b:1", "HTTP=3000", "WEBHOOK=http://a:b@localhost"])
    expect(await terminal.run(`${wrong} node dist/server.js`, 1)).toContain(`Error: ${wrong.split("=")[0]} `);
  const single = terminal.start("npm start");
  await single.prints(/serves/);
  await reader.type(`curl --fail 10.0.0.1:3000/api/v1/commands/book -d '${BOOKING}'`, block("metalraft backup"));
  await single.prints(/outbox-failed.*WEBHOOK is not set/);
  await single.pressCtrlC();

  await reader.type(block("certs --node 1"));
  const stops = [];
  for (const id of IDS) stops.push(await start(id, environmentOf(id) + block("RESTORE=")));
  for (const id of IDS) await ready(id);
  const { open, post } = await startProxy(reader, await reader.localized(block("upstream")));
  for (const id of IDS) {
    // Each member gets a live query, which must not hold up its stop.
    for (const _ of IDS) {
      const stream = open("GET", "watch/overview").on("error", () => undefined);
      await once(stream.resume(), "data");
    }
    expect(await stops[id - 1]?.()).toBe(0);
    for (const _ of IDS) expect(await post("commands/book", BOOKING)).toContain('"result"');
    stops[id - 1] = await start(id);
    await ready(id);
  }
  expect(await post("commands/sent", '{"id":1}')).toContain("not found");

  await stops[2]?.("SIGKILL");
  await reader.type(block("certs --node 4"));
  await start(4, block("REPLACES="));
  await ready(4);
  // Members 2 and 4 are a majority only if member 3 was replaced.
  await stops[0]?.();
  expect(await reader.type("curl --fail --retry 9 -d null 10.0.0.4:3000/api/v1/queries/overview")).toContain(
    '"free":10',
  );
  await vi.waitUntil(() => received.size === 10, TIMEOUT);
});

it("with a slash, nginx reaches a port of serveReplica", async () => {
  const [reader, { url }] = [new Reader(), await serve()];
  await reader.type(block("certs --node 1"));
  const site = block("upstream")
    .replace(/[\d.]+:3000/g, new URL(url).host)
    .replace("location /", "location /api/")
    .replace("http://members;", "http://members/;");
  const { post } = await startProxy(reader, site);
  expect(JSON.parse(await post("commands/add", "2"))).toEqual({ result: 2 });
});

if (existsSync("/usr/bin/systemd-analyze"))
  it("systemd accepts the unit", async () => {
    const reader = new Reader();
    reader.write("app.service", UNIT);
    expect(await reader.type("chmod 644 app.service", "systemd-analyze verify ./app.service")).not.toContain(
      "app.service",
    );
  });
