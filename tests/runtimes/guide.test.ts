/** The parts of docs/guide/applications.md that need other programs: Express behind nginx, and workerd. */

import { spawn } from "node:child_process";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../host/client/replica/index.js";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { deployFile } from "../e2e/guide/hosts.js";
import { snippet } from "../e2e/guide/snippets.js";
import { serve } from "../host/replica-port/served.js";
import { EXAMPLE_TIMEOUT, makeProject, ROOT } from "../support/processes/example.js";
import { freePort } from "../support/processes/ports.js";
import { nginxConfiguration } from "./starter/nginx.js";

const WAIT = { timeout: EXAMPLE_TIMEOUT / 3 };
const SECRET = "a secret of at least thirty-two characters";
const block = (phrase: string) => snippet("applications", phrase);
const installed = (name: string) => join(RUNTIMES_DIRECTORY, "node_modules", name);

/** The header with a JWT that is valid for this many seconds. */
function loginOf(sub: string, seconds = 3600) {
  const parts = [{ alg: "HS256" }, { sub, exp: Date.now() / 1000 + seconds }];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return { authorization: `Bearer ${text}.${createHmac("sha256", SECRET).update(text).digest("base64url")}` };
}

/** @returns a function that ends the program */
async function start(cwd: string, port: number, program: string, ...args: string[]): Promise<() => Promise<unknown>> {
  const child = spawn(program, args, { cwd, stdio: ["ignore", "ignore", "inherit"] });
  await once(child, "spawn");
  const closed = once(child, "close");
  const stop = () => {
    child.kill();
    return closed;
  };
  onTestFinished(async () => void (await stop()));
  await vi.waitUntil(() => fetch(`http://127.0.0.1:${port}`).catch(() => false), WAIT);
  return stop;
}

it("users call through nginx, and a live query outlasts a restart", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const cwd = makeProject({
    express: installed("express"),
    jose: installed("jose"),
    valibot: join(ROOT, "node_modules/valibot"),
  });
  const [proxy, member, absent] = [await freePort(), await freePort(), await freePort()];
  const program = `import express from "express";
    const app = express();
    const secret = Buffer.from("${SECRET}");
    ${block('name: "seats"')}${block("callHandler")}app.listen(${member}, "127.0.0.1");`;
  const site = deployFile("nginx.conf")
    .replace(/listen 443.*(\s+ssl_.*)+/, "listen 443;")
    .replace("10.0.0.1:3000", `127.0.0.1:${member}`)
    .replace(/10\.0\.0\.\d:3000/g, `127.0.0.1:${absent}`);
  writeFileSync(join(cwd, "member.mjs"), program);
  writeFileSync(join(cwd, "nginx.conf"), nginxConfiguration(site, `127.0.0.1:${proxy}`));
  const stop = await start(cwd, member, process.execPath, "member.mjs");
  await start(cwd, proxy, "nginx", "-p", cwd, "-c", "nginx.conf", "-e", "errors.log");
  const origin = `http://127.0.0.1:${proxy}`;
  const open = (headers: Record<string, string>) => {
    const client = connect(`${origin}/api`, { headers: { origin, ...headers }, ...WAIT });
    onTestFinished(() => client.close());
    return client;
  };
  const [ada, bob, visitor] = [open(loginOf("ada")), open(loginOf("bob")), open({})];

  const mine = ada.watch["mine"]?.();
  expect((await mine?.next())?.value).toEqual([]);
  await bob.commands["hold"]?.({ seat: "B1" });
  await ada.commands["hold"]?.({ seat: "A1" });
  expect((await mine?.next())?.value).toEqual(["A1"]);
  expect(await visitor.queries["taken"]?.()).toEqual(["B1", "A1"]);
  await expect(visitor.queries["mine"]?.()).rejects.toMatchObject({ status: 401 });
  await expect(open(loginOf("ada", -60)).queries["mine"]?.()).rejects.toMatchObject({ status: 401 });
  await expect(open({ origin: "http://other.test" }).queries["taken"]?.()).rejects.toMatchObject({ status: 403 });
  await stop();
  expect((await fetch(`${origin}/api/v1/queries/taken`, { method: "POST" })).status).toBe(502);
  await start(cwd, member, process.execPath, "member.mjs");
  await ada.commands["hold"]?.({ seat: "A2" });
  expect((await mine?.next())?.value).toEqual(["A1", "A2"]);
});

it("in workerd, each request has a client of its own", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const [cwd, { url }, port] = [makeProject(), await serve(), await freePort()];
  const contents = `import { connect } from "metalraft/client";
    export default {
      async fetch(request) {
        if (request.method === "GET") return new Response();
        const client = connect("${url}");
        const count = await client.commands.add(1);
        for await (const live of client.watch.count()) return Response.json([live >= count, await client.queries.count(0)]);
      },
    };`;
  buildSync({ stdin: { contents, resolveDir: cwd }, bundle: true, format: "esm", outfile: join(cwd, "worker.js") });
  const settings = `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [
        (name = "main", worker = (compatibilityDate = "2025-01-01", globalOutbound = "member", modules = [(name = "worker.js", esModule = embed "worker.js")])),
        (name = "member", external = (address = "${new URL(url).host}", http = ())),
      ],
      sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
    );`;
  writeFileSync(join(cwd, "config.capnp"), settings);
  await start(cwd, port, installed(".bin/workerd"), "serve", "config.capnp");
  const call = async () => (await fetch(`http://127.0.0.1:${port}`, { method: "POST" })).json();
  expect([await call(), ...(await Promise.all([call(), call(), call()]))]).toEqual(new Array(4).fill([true, 0]));
});
