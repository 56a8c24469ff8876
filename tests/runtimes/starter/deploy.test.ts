/** The starter's settings, proxy and units, without an installed project. */

import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../host/client/replica/index.js";
import { block, deployFile, IDS } from "../../e2e/guide/hosts.js";
import { Reader } from "../../e2e/guide/reader.js";
import { snippet } from "../../e2e/guide/snippets.js";
import { type counter, serve } from "../../host/replica-port/served.js";
import { ROOT } from "../../support/processes/example.js";
import { freePort } from "../../support/processes/ports.js";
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
  const printed = vi.spyOn(console, "error").mockReturnValue();
  const exit = vi.spyOn(process, "exit").mockImplementation((status) => {
    throw new Error(`exit status ${status}`);
  });
  onTestFinished(() => {
    for (const spy of [printed, exit]) spy.mockRestore();
  });
  await expect(settingsWith({ DATA })).rejects.toThrow("exit status 1");
  expect(printed.mock.calls).toEqual([[expect.stringMatching(/^Error: DATA /)]]);
});

it("an older project copies the files of the login from the package", async () => {
  const reader = new Reader();
  await reader.type(snippet("login", "cp -R"));
  const copied = ["src/login/auth.ts", "changes.diff"];
  expect(copied.filter((path) => existsSync(join(reader.directory, path)))).toEqual(copied);
});

/** Starts nginx in front of three servers that stand in for the members. */
async function proxyTo(listenerOf: (id: number) => RequestListener) {
  const reader = new Reader();
  await reader.type("metalraft certs");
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

it("nginx never repeats a POST, keeps no connection, and replaces a visitor's X-Forwarded-For", async () => {
  const seen: string[] = [];
  const { open } = await proxyTo(() => ({ headers, url = "" }, response) => {
    seen.push(`${url} from ${headers["x-forwarded-for"]}, ${headers.connection}`);
    if (url === "/crash") response.destroy();
    else response.writeHead(Number(url.slice(1))).end();
  });
  const paths = ["/crash", "/404", "/503"];
  for (const path of paths) await text(open("POST", path, { "x-forwarded-for": "192.0.2.1" }).end());
  expect(seen).toEqual(paths.map((path) => `${path} from 127.0.0.1, close`));
});

const HAS_IPV6 = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === "::1"));

it.runIf(HAS_IPV6)("as the guide installs it, nginx redirects to the public address, also over IPv6", async () => {
  const reader = new Reader();
  await reader.type("metalraft certs");
  reader.write("site.conf", deployFile("nginx.conf"));
  const install = block("conf.d").replace("deploy/nginx", "site").replaceAll("/etc/nginx/conf.d/", "");
  await reader.type(install.replace(/^nginx .*/m, ""));
  const [http, https] = [await reader.port("http"), await reader.port("https")];
  const site = await reader.localized(readFileSync(join(reader.directory, "app.conf"), "utf8"));
  await startProxy(reader, site.replace("[::]:80", `[::1]:${http}`).replace("[::]:443", `[::1]:${https}`));
  const visit = (host: string, url: string) =>
    reader.type(`curl -gksS -o /dev/null -w '%{http_code} %{redirect_url}' -H 'Host: ${host}' '${url}/a?b'`);
  for (const host of ["example.org", "www.example.org"])
    expect(await visit(host, `http://[::1]:${http}`)).toBe("301 https://example.org/a?b");
  for (const host of ["www.example.org", "example.net"])
    expect(await visit(host, `https://[::1]:${https}`)).toBe("301 https://example.org/a?b");
  expect(await visit("example.org", `https://[::1]:${https}`), "no member runs").toBe("502 ");
});

it("nginx takes a long domain, serves a certificate's challenge, and redirects all else", async () => {
  const reader = new Reader();
  await reader.type("metalraft certs", "mkdir -p www/.well-known/acme-challenge");
  reader.write("www/.well-known/acme-challenge/token", "proof");
  const domain = `${"a".repeat(60)}.org`;
  const site = deployFile("nginx.conf").replaceAll("example.org", domain).replace("root /var/www/html", "root www");
  await startProxy(reader, await reader.localized(site));
  const visit = (path: string) =>
    reader.type(`curl -sS --noproxy '*' --unix-socket http.sock -w '%{redirect_url}' http://${domain}/${path}`);
  expect(await visit(".well-known/acme-challenge/token")).toBe("proof");
  expect(await visit("a")).toContain(`https://${domain}/a`);
});

/** Starts nginx in front of a port of `serveReplica`. */
async function proxyToReplica(edit = (site: string) => site) {
  const [reader, { url }] = [new Reader(), await serve()];
  await reader.type("metalraft certs");
  const site = deployFile("nginx.conf")
    .replace(/[\d.]+:3000/g, new URL(url).host)
    .replace("location /", "location /api/")
    .replace("http://members;", "http://members/;");
  return startProxy(reader, edit(site));
}

it("with a slash, nginx reaches a port of serveReplica", async () => {
  const { post } = await proxyToReplica();
  expect(JSON.parse(await post("commands/add", "2"))).toEqual({ result: 2 });
});

it("calls and live queries survive the rate limit", async () => {
  const front = `127.0.0.1:${await freePort()}`;
  await proxyToReplica((site) =>
    site.replace("limit_req zone", `listen ${front}; $&`).replace("50r/s", "1r/s").replace(" burst=1000 nodelay", ""),
  );
  const limited = new Set<string>();
  const client = connect<typeof counter>(`http://${front}/api`, {
    timeout: Number.POSITIVE_INFINITY,
    async fetch(url, init) {
      // Other visitors use up the limit before the first request to each route.
      while (!limited.has(url)) if ((await fetch(url)).status === 429) break;
      const response = await fetch(url, init);
      if (response.status === 429) limited.add(url);
      return response;
    },
  });
  onTestFinished(() => client.close());
  const counts = client.watch.count();
  expect((await counts.next()).value).toBe(0);
  expect(await client.commands.add(2)).toBe(2);
  expect((await counts.next()).value).toBe(2);
  expect(await client.queries.count()).toBe(2);
  expect(limited.size).toBeGreaterThan(0);
});

it.runIf(existsSync("/usr/bin/systemd-analyze"))("systemd accepts the units", async () => {
  const reader = new Reader();
  for (const unit of ["app.service", "app-backup.service", "app-backup.timer"])
    reader.write(unit, deployFile(unit).replace("/usr/bin/node", process.execPath));
  expect(await reader.type("chmod 644 app*", "systemd-analyze verify ./app*")).not.toMatch(/\bapp[.-]/);
});
