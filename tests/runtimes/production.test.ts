/** "From one process to three" of docs/guide/operating-replicas.md. The test plays systemd, with the settings of the guide's unit. */

import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished, vi } from "vitest";
import { block, settingsOf } from "../e2e/guide/hosts.js";
import { Reader } from "../e2e/guide/reader.js";
import { serve } from "../host/server/replica/served.js";
import { compiled } from "../support/processes/example.js";
import { startService } from "./service.js";

const UNIT = block("[Service]").replace("/usr/bin/node", process.execPath);
const PAYMENT = JSON.stringify({ from: "treasury", to: "ada", amount: 1 });

/** @returns functions that send requests through nginx as a page does, over one HTTP/2 connection */
async function startProxy(reader: Reader, site: string) {
  const front = await reader.localized("10.0.0.9:443");
  const local = site.replace("listen 443", `listen ${front}`).replaceAll("/etc/bank/site", "certs/node-1");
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

it("one process grows to three, which nginx reaches throughout quick rolling restarts", async () => {
  const reader = new Reader();
  const { Environment = "", ExecStart = "" } = settingsOf(UNIT);
  const start = async (id: number, file: string) => {
    const admin = `127.0.0.1:820${id}`;
    const variables = settingsOf(await reader.localized(`${Environment}\nADMIN=${admin}\n${file}`));
    const stop = await startService(reader.directory, ExecStart.split(/ (?=\S+$)/), variables);
    await reader.type(
      block("/readyz")
        .replace(/^systemctl.*/, "")
        .replace("127.0.0.1:8201", admin),
    );
    return stop;
  };
  const startMember = (id: number) => {
    const file = block("ID=2")
      .replace(/(?<=ID=|10\.0\.0\.)2/g, `${id}`)
      .replace("/var/lib/bank", `bank-${id}`)
      .replace("/etc/bank/", "");
    return start(id, id === 1 ? file.replace(/JOIN.*/, "") : file);
  };
  reader.write("machine.mjs", compiled("bank", "machine"));
  reader.write("server.mjs", await reader.localized(block("process.env")));
  await reader.type(block("metalraft bundle"));
  const stopSingle = await start(1, "");
  await reader.type(`curl --fail 127.0.0.1:3000/api/v1/commands/transfer -d '${PAYMENT}'`);
  expect(await stopSingle("SIGINT")).toBe(0);

  await reader.type(block("certs --node"), "mv data bank-1");
  const stops = [await startMember(1), await startMember(2), await startMember(3)];
  const { open, post } = await startProxy(reader, await reader.localized(block("upstream")));
  for (const [at, stop] of stops.entries()) {
    // Each member gets a live query, which must not hold up its stop.
    for (const _ of stops)
      await once(
        open("GET", "watch/balance")
          .on("error", () => undefined)
          .resume(),
        "data",
      );
    expect(await stop()).toBe(0);
    for (const _ of stops) expect(await post("commands/transfer", PAYMENT)).toContain('"ok":true');
    await startMember(at + 1);
  }
  expect(JSON.parse(await post("queries/balance", '"ada"'))).toEqual({ result: 10 });
});

it("with a slash, nginx reaches a port of serveReplica", async () => {
  const [reader, { url }] = [new Reader(), await serve()];
  await reader.type(block("certs --node"));
  const site = block("upstream")
    .replace(/[\d.]+:3000/g, new URL(url).host)
    .replace("http://members;", "http://members/;");
  const { post } = await startProxy(reader, site);
  expect(JSON.parse(await post("commands/add", "2"))).toEqual({ result: 2 });
});

if (existsSync("/usr/bin/systemd-analyze"))
  it("systemd accepts the unit", async () => {
    const reader = new Reader();
    reader.write("bank.service", UNIT);
    expect(await reader.type("chmod 644 bank.service", "systemd-analyze verify ./bank.service")).not.toContain(
      "bank.service",
    );
  });
