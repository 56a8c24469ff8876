/** The short way for requests about single keys: who takes it, and how it ends. */

import { readFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { createServer } from "node:net";
import { connect } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { Forwarder } from "../../../../../host/server/cluster/forwarder.js";
import { ConnectionLimiter } from "../../../../../host/server/net/connection-limiter.js";
import { ShortWay } from "../../../../../host/server/net/http1/short-way.js";
import { TestAuthority } from "../../../transport/certificates.js";
import { HOST, startService } from "../../api/v1/http-fixture.js";
import { Client, delivered, type Served, startListener } from "./connections.js";

const get = (key: string, fields = "") => `GET /v1/kv/${key} HTTP/1.1\r\nhost: x\r\n${fields}\r\n`;
const put = (key: string, value: string) =>
  `PUT /v1/kv/${key} HTTP/1.1\r\nhost: x\r\ncontent-length: ${value.length}\r\n\r\n${value}`;

/** Something that a test lets happen when it likes. */
function gate() {
  let open: () => void = () => undefined;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { opened, open };
}

test("requests take it until one is unusual, and then node:http goes on where they ended", async () => {
  const served = await startListener(true);
  const client = new Client(served.port);
  for (const asked of [get("a"), put("a", "v"), put("b", "w"), get("b")]) {
    await client.says(asked);
    expect(await client.answer()).toContain("200 OK");
  }
  expect(served.whole).toBe(4);
  await client.says(put("c", "value").slice(0, -2));
  await client.says("ue");
  expect(await client.answer()).toContain('"body":"value"');
  await client.says(get("d"));
  expect(await client.answer()).toContain('"url":"/v1/kv/d"');
  expect(served.whole).toBe(4);
});

test("clients of Node take it, and so do nodes that forward a request", async () => {
  const served = await startListener(true);
  const address = { host: HOST, port: served.port };
  const put = { method: "PUT", body: "value" };
  expect(await (await fetch(`http://${HOST}:${served.port}/v1/kv/a`, put)).json()).toMatchObject(put);
  const agent = new Agent({ keepAlive: true });
  onTestFinished(() => agent.destroy());
  const status = await new Promise((resolve, reject) => {
    const asked = request({ ...address, agent, method: "PUT", path: "/v1/kv/a", headers: { "content-length": 5 } });
    asked.on("response", (response) => resolve(response.resume().statusCode)).on("error", reject);
    asked.end(Buffer.from("value"));
  });
  expect([status, served.whole]).toEqual([200, 2]);

  const forwarder = new Forwarder(2, 10_000);
  onTestFinished(() => forwarder.close());
  for (let i = 0; i < 3; i++) {
    const forwarded = { method: "PUT", target: "/v1/kv/a", body: Buffer.from("value"), idempotencyKey: undefined };
    expect(await forwarder.send(address, forwarded, 5000 - i)).toMatchObject({
      kind: "answer",
      response: { status: 200 },
    });
  }
  expect(served.whole).toBe(5);
});

test("a client that is slow to read gets all answers whole", async () => {
  const { node, port, url } = await startService();
  node.maxCommandBytes = 16 << 20;
  const value = Buffer.alloc(8 << 20, "0123456789").toString();
  await fetch(`${url}/v1/kv/a`, { method: "PUT", body: value });
  const client = new Client(port);
  client.isReading = false;
  for (let i = 0; i < 3; i++) await client.says(get("a"));
  client.isReading = true;
  for (let i = 0; i < 3; i++) expect((await client.answer()).endsWith(`\r\n\r\n${value}`)).toBe(true);
});

test("an idle connection makes room for another, and one that waits for its answer does not", async () => {
  const { open, opened } = gate();
  const served: Served = await startListener(true, () => (served.exchanges.length > 1 ? opened : undefined), {
    places: new ConnectionLimiter(2),
  });
  const idle = new Client(served.port);
  await idle.says(get("a"));
  await idle.answer();
  const waits = new Client(served.port);
  await waits.says(get("b"));
  const next = new Client(served.port);
  await idle.closed;
  await next.says(get("c"));
  // All places are in use now.
  await new Client(served.port).closed;
  open();
  for (const client of [waits, next]) expect(await client.answer()).toContain("200 OK");
});

test("a request that does not wait for the answer before gets its own after that", async () => {
  const { open, opened } = gate();
  const served = await startListener(true, () => opened);
  const client = new Client(served.port);
  for (const key of ["a", "b", "c"]) await client.says(get(key));
  expect([client.heard, served.exchanges.length]).toEqual(["", 1]);
  open();
  for (const key of ["a", "b", "c"]) expect(await client.answer()).toContain(`"url":"/v1/kv/${key}"`);
  expect(served.whole).toBe(1);
});

test("a client that leaves before its answer is noticed, and does no harm", async () => {
  const { open, opened } = gate();
  const { exchanges, port } = await startListener(true, () => opened);
  const client = new Client(port);
  await client.says(get("a"));
  const [exchange] = exchanges;
  if (exchange === undefined) throw new Error("the request has arrived");
  const { signal } = exchange;
  expect([exchange.isGone, signal.aborted]).toEqual([false, false]);
  const left = new Promise((resolve) => signal.addEventListener("abort", resolve));
  client.leave();
  await left;
  expect(exchange.isGone).toBe(true);
  open();
  await delivered();
});

test("closing ends idle connections, and the others after their answer", async () => {
  const { open, opened } = gate();
  const served: Served = await startListener(true, () => (served.exchanges.length > 1 ? opened : undefined));
  const idle = new Client(served.port);
  await idle.says(get("a"));
  await idle.answer();
  const busy = new Client(served.port);
  await busy.says(get("b"));
  served.isClosing = true;
  const closed = served.listener.close(60_000);
  await idle.closed;
  expect(busy.heard).toBe("");
  open();
  expect(await busy.answer()).toMatch(/200 OK[\s\S]*connection: close/);
  await Promise.all([busy.closed, closed]);
});

/** The short way alone. It answers for the key "slow" only when `slow` resolves. @returns its port */
async function startShortWay(keepAlive: number, slow?: Promise<void>): Promise<number> {
  const shortWay = new ShortWay({
    keepAlive,
    handOver: (socket) => void socket.destroy(),
    onRequest: async ({ url }, response) => {
      if (url === "/v1/kv/slow") await slow;
      response.send(200, ["content-length", "0"], { data: "", encoding: "latin1" }, false);
    },
  });
  const server = createServer({ pauseOnConnect: true }, (socket) => shortWay.serve(socket));
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  onTestFinished(() => void server.close());
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("it listens on a port");
  return address.port;
}

test("each answer gives a connection its whole time again", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const client = new Client(await startShortWay(30_000));
  for (const pause of [20_000, 30_000, 30_000, 31_000]) {
    await client.says(get("a"));
    expect(await Promise.race([client.answer(), client.closed])).toContain("200 OK");
    vi.advanceTimersByTime(pause);
  }
  await client.closed;
  expect(vi.getTimerCount()).toBe(0);
});

test("a connection that is not used for long is closed, and one that waits for its answer is not", async () => {
  const { open, opened } = gate();
  const port = await startShortWay(0, opened);
  const waits = new Client(port);
  await waits.says(get("slow"));
  const idle = new Client(port);
  await idle.says(get("a"));
  expect(await idle.answer()).toContain("200 OK");
  await idle.closed;
  open();
  expect(await waits.answer()).toContain("200 OK");
  await waits.closed;
});

test("over TLS it is the same way, for those with a certificate", async () => {
  const authority = new TestAuthority();
  const security = { credentials: authority.credentials(1), anonymous: false };
  const served = await startListener(true, undefined, { security });
  const { ca, cert, key } = authority.files("client");
  const trusted = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
  const answers = [];
  for (const files of [trusted, { ca: trusted.ca }]) {
    const socket = connect({ host: HOST, port: served.port, ...files }).setEncoding("utf8");
    onTestFinished(() => void socket.destroy());
    socket.write(get("a"));
    answers.push(await new Promise<string>((resolve) => socket.once("data", resolve)));
  }
  expect(answers).toEqual([
    expect.stringMatching(/^HTTP\/1.1 200/),
    expect.stringMatching(/^HTTP\/1.1 401[\s\S]*connection: close/),
  ]);
  expect(served.whole).toBe(1);
});
