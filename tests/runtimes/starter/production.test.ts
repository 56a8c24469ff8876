/** docs/guide/operating-replicas.md with the starter. The test plays systemd, with the guide's unit. */

import { once } from "node:events";
import { readdirSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished, vi } from "vitest";
import { block, deployFile, environmentOf, IDS, settingsOf, withSecret } from "../../e2e/guide/hosts.js";
import { Reader } from "../../e2e/guide/reader.js";
import { MAIN } from "../../support/processes/harness.js";
import { startTraffic } from "../../support/traffic.js";
import { startService } from "../service.js";
import { startProxy } from "./nginx.js";
import { Terminal, TIMEOUT } from "./terminal.js";

const UNIT = deployFile("app.service").replace("/usr/bin/node", process.execPath);
const BOOKING = JSON.stringify({ name: "Ada", seats: 1 });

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

/** Messages 1 and 2 are waiting for a webhook, and further bookings add more. */
async function administerMessages(reader: Reader): Promise<void> {
  const [list = "", retry = "", drop = ""] = block("waitingMessages").split("\n");
  const call = async (line: string) => JSON.parse(await reader.type(line)).result;
  const failed = (id: number) => ({ id, error: expect.stringContaining("WEBHOOK") });
  await expect.poll(() => call(list), { timeout: TIMEOUT }).toMatchObject([failed(1), failed(2)]);
  const api = "curl --fail 10.0.0.1:3000/api/v1";
  const traffic = startTraffic((name) => call(`${api}/commands/book -d '${JSON.stringify({ name, seats: 1 })}'`), 50);
  await vi.waitUntil(() => traffic.acknowledged[0], TIMEOUT);
  await expect.poll(() => call(retry), { timeout: TIMEOUT }).toBeGreaterThanOrEqual(2);
  expect([await call(drop), await call(drop)]).toEqual([true, false]);
  expect((await call(list)).slice(0, 2)).toMatchObject([{ id: 1 }, { id: 3 }]);
  const names = async () => (await call(list)).map((message: { text: string }) => message.text.split(" has ")[0]);
  await traffic.finish(() => [names()]);
}

/** Runs the timer's command before and after the member stops. The earlier backups are from a clock that was ahead. */
async function rotateBackups(terminal: Terminal, stopMember: () => Promise<unknown>): Promise<void> {
  const { ExecStart = "" } = settingsOf(deployFile("app-backup.service").replace("/var/lib/app-backups", "backups"));
  const files = () => readdirSync(join(terminal.directory, "backups")).sort();
  const earlier = [1, 2, 3, 4, 5].map((day) => `auto-2999-01-0${day}T000000Z.backup`);
  await terminal.run(`mkdir backups && cd backups && touch ${earlier.join(" ")} auto-killed.part mine.backup`);
  await terminal.run(ExecStart);
  const [latest, ...kept] = files();
  expect(kept).toEqual([...earlier.slice(1), "mine.backup"]);
  expect(await terminal.run(`node_modules/.bin/metalraft inspect backups/${latest}`)).toMatch(/checksums +correct/);
  await stopMember();
  await terminal.run(ExecStart, 1);
  expect(files()).toEqual([latest, ...kept]);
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
  const { ExecStartPre = "" } = settingsOf(deployFile("app-backup.service"));
  const beforeBackup = terminal.start(ExecStartPre.replace(/^-/, ""));
  await beforeBackup.prints(/curl: \(7\)/);
  const single = terminal.start("npm start");
  expect((await beforeBackup.ended)[0]).toBe(0);
  const book = `curl --fail 10.0.0.1:3000/api/v1/commands/book -d '${BOOKING}'`;
  await reader.type(book, block("metalraft backup"), book);
  await single.prints(/outbox-failed.*WEBHOOK is not set/);
  await administerMessages(reader);
  await rotateBackups(terminal, single.pressCtrlC);

  const stops = [];
  for (const id of IDS) stops.push(await start(id, environmentOf(id) + block("RESTORE=")));
  for (const id of IDS) await ready(id);
  // For nginx, in place of a public certificate.
  await reader.type("metalraft certs");
  const metrics = deployFile("nginx-metrics.conf").replace("9201", "10.0.0.1:9201").replace("/24", "");
  const { open, post } = await startProxy(reader, await reader.localized(deployFile("nginx.conf") + metrics));
  expect(await reader.type("curl --fail 10.0.0.1:9201/metrics")).toContain("metalraft_ready");
  expect(await reader.type("curl 10.0.0.1:9201/v1/status")).toContain("404 Not Found");
  for (const id of IDS) {
    // Each member gets a live query, which must not hold up its stop.
    for (const _ of IDS) {
      const stream = open("GET", "/api/v1/watch/overview").on("error", () => undefined);
      await once(stream.resume(), "data");
    }
    expect(await stops[id - 1]?.()).toBe(0);
    for (const _ of IDS) expect(await post("commands/book", BOOKING)).toContain('"result"');
    stops[id - 1] = await start(id);
    await ready(id);
  }
  for (const call of ["commands/sent", "commands/dropMessage", "commands/retryMessages", "queries/waitingMessages"])
    expect(await post(call, '{"id":1}')).toContain("not found");

  await stops[2]?.("SIGKILL");
  await start(4, withSecret(block("REPLACES=")));
  await ready(4);
  // Members 2 and 4 are a majority only if member 3 was replaced.
  await stops[0]?.();
  expect(await reader.type("curl --fail --retry 9 -d null 10.0.0.4:3000/api/v1/queries/overview")).toContain(
    '"free":10',
  );
  await vi.waitUntil(() => received.size === 10, TIMEOUT);
});
