/** The starter's settings, proxy and units, without an installed project. */

import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished, vi } from "vitest";
import { block, deployFile, IDS } from "../../e2e/guide/hosts.js";
import { Reader } from "../../e2e/guide/reader.js";
import { snippet } from "../../e2e/guide/snippets.js";
import { serve } from "../../host/server/replica/served.js";
import { ROOT } from "../../support/processes/example.js";
import { startProxy } from "./nginx.js";

async function settingsWith(variables: Record<string, string>) {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.resetModules();
  return (await import(join(ROOT, "docs/examples/starter/src/settings.ts"))).settings;
}

it.each(['"/my data"', "'/my data'", " /my data\r", ' " /my data " '])("DATA=%j is /my data", async (DATA) => {
  expect(await settingsWith({ DATA, NODE_ENV: '"production"', RESTORE: '""' })).toMatchObject({
    production: true,
    replica: { data: "/my data", restore: undefined },
  });
});

it.each(["", '" "', '"/data', "“/data”", "/data # the volume", "/data\rID=2"])("DATA=%j is refused", async (DATA) => {
  await expect(settingsWith({ DATA })).rejects.toThrow(/^DATA /);
});

it("an older project copies the files of a deployment and of the login from the package", async () => {
  const reader = new Reader();
  await reader.type(snippet("reference/releases", "cp -R"), snippet("login", "cp -R"));
  const copied = ["deploy/app.service", ".dockerignore", "src/login/auth.ts", "changes.diff"];
  expect(copied.filter((path) => existsSync(join(reader.directory, path)))).toEqual(copied);
});

/** Starts nginx in front of three servers that stand in for the members. */
async function proxyTo(listenerOf: (id: number) => RequestListener) {
  const reader = new Reader();
  await reader.type(block("certs --node 1"));
  for (const id of IDS) {
    const server = createServer(listenerOf(id));
    onTestFinished(() => void server.close());
    await once(server.listen(await reader.port(`10.0.0.${id}:3000`), "127.0.0.1"), "listening");
  }
  return startProxy(reader, await reader.localized(deployFile("nginx.conf")));
}

it("a page gets the script of its release, while calls go to all members", async () => {
  const { open, post } = await proxyTo((id) => ({ url = "" }, response) => {
    response.writeHead(url.startsWith("/page-") && url !== `/page-${id}.js` ? 404 : 200).end(`${id}`);
  });
  const get = (path: string) => text(open("GET", path));
  for (const id of IDS) {
    expect(await get("/")).toBe(await get("/page.js"));
    expect(await get(`/page-${id}.js`)).toBe(`${id}`);
  }
  for (const call of [() => get("/api/v1/watch/overview"), () => post("commands/book", "{}")])
    expect(new Set(await Promise.all([...IDS, ...IDS].map(call))).size).toBe(3);
});

it("nginx never repeats a POST, and replaces a visitor's X-Forwarded-For", async () => {
  const seen: string[] = [];
  const { open } = await proxyTo(() => ({ headers, url = "" }, response) => {
    seen.push(`${url} from ${headers["x-forwarded-for"]}`);
    if (url === "/crash") response.destroy();
    else response.writeHead(Number(url.slice(1))).end();
  });
  const paths = ["/crash", "/404", "/503"];
  for (const path of paths) await text(open("POST", path, { "x-forwarded-for": "192.0.2.1" }).end());
  expect(seen).toEqual(paths.map((path) => `${path} from 127.0.0.1`));
});

it("with a slash, nginx reaches a port of serveReplica", async () => {
  const [reader, { url }] = [new Reader(), await serve()];
  await reader.type(block("certs --node 1"));
  const site = deployFile("nginx.conf")
    .replace(/[\d.]+:3000/g, new URL(url).host)
    .replace("location /", "location /api/")
    .replace("http://members;", "http://members/;");
  const { post } = await startProxy(reader, site);
  expect(JSON.parse(await post("commands/add", "2"))).toEqual({ result: 2 });
});

it.runIf(existsSync("/usr/bin/systemd-analyze"))("systemd accepts the units", async () => {
  const reader = new Reader();
  for (const unit of ["app.service", "app-backup.service", "app-backup.timer"])
    reader.write(unit, deployFile(unit).replace("/usr/bin/node", process.execPath));
  expect(await reader.type("chmod 644 app*", "systemd-analyze verify ./app*")).not.toMatch(/\bapp[.-]/);
});
