/** Requests over HTTP/2 that are no calls of gRPC: they get what they would get over HTTP/1.1. */

import { once } from "node:events";
import { request as request1 } from "node:http";
import { type ClientHttp2Session, connect } from "node:http2";
import { expect, onTestFinished, test } from "vitest";
import { ClientListener } from "../../../../../host/port/net/listener.js";
import { EtcdApi } from "../../../../../host/server/api/etcd/etcd-api.js";
import { backupRoute } from "../../../../../host/server/api/v1/backup-routes.js";
import { pageRoutes } from "../../../../../host/server/api/v1/page-routes.js";
import { BackupSource } from "../../../../../host/server/cluster/backup-source.js";
import { FakeNode, HOST, MAX_COMMAND_BYTES, startService } from "../../../server/api/v1/http-fixture.js";
import { memoryStore } from "../../../server/service/memory-store.js";
import { startListener } from "../listeners.js";

interface Asked {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface Answered {
  readonly status: number | undefined;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string;
}

type Ask = (asked: Asked) => Promise<Answered>;

function over1(port: number): Ask {
  return async ({ body = "", headers, method, path }) => {
    const sent = request1({
      host: HOST,
      port,
      method,
      path,
      headers: { ...headers, "content-length": Buffer.byteLength(body) },
    });
    sent.end(body);
    const [response] = await once(sent, "response");
    let text = "";
    for await (const part of response.setEncoding("latin1")) text += part;
    return { status: response.statusCode, headers: response.headers, body: text };
  };
}

function connect2(port: number): ClientHttp2Session {
  const client = connect(`http://${HOST}:${port}`);
  onTestFinished(() => void client.destroy());
  return client;
}

function over2(client: ClientHttp2Session): Ask {
  return async ({ body = "", headers, method, path }) => {
    const length = body === "" ? {} : { "content-length": Buffer.byteLength(body) };
    const fields = { ":method": method, ":path": path, ...headers, ...length };
    const stream = client.request(fields, { endStream: body === "" });
    if (body !== "") stream.end(body);
    const [{ ":status": status, ...got }] = await once(stream, "response");
    let text = "";
    for await (const part of stream.setEncoding("latin1")) text += part;
    return { status, headers: Object.fromEntries(Object.entries(got)), body: text };
  };
}

/** A service with everything that a port may have. */
async function serveAll() {
  const store = memoryStore();
  onTestFinished(() => store.close());
  const common = { store, cluster: 1n, requestTimeout: 5000, maxCommandBytes: MAX_COMMAND_BYTES };
  const etcd = new EtcdApi({ ...common, onError: console.error });
  const node = new FakeNode(1, []);
  const backup = backupRoute(new BackupSource({ node, machine: node.machine }));
  return startService({ store, routes: [...etcd.routes, backup, ...pageRoutes()] });
}

test("a long range in etcd's JSON is written bit by bit over HTTP/2, too", async () => {
  const { port } = await serveAll();
  const ask = over2(connect2(port));
  for (let i = 0; i <= 200; i++)
    await ask(post("/v3/kv/put", { key: base64(`k${i}`), value: base64("v".repeat(100)) }));
  const long = await ask(post("/v3/kv/range", { key: base64("k"), range_end: base64("l") }));
  expect(JSON.parse(long.body)).toMatchObject({ count: "201" });
  expect(long.headers).not.toHaveProperty("content-length");
});

const put = (path: string, body: string, headers = {}): Asked => ({ method: "PUT", path, body, headers });
const get = (path: string, headers = {}): Asked => ({ method: "GET", path, headers });
const post = (path: string, body: object): Asked => ({ method: "POST", path, body: JSON.stringify(body) });
const base64 = (text: string) => Buffer.from(text).toString("base64");

/** What HTTP/1.1 says of the connection. */
const OF_CONNECTIONS = ["connection", "keep-alive", "transfer-encoding"];
const REQUESTS: readonly Asked[] = [
  put("/v1/kv/a", "one"),
  put("/v1/kv/empty", ""),
  put("/v1/kv/%C3%A4%20b", "\u00e4"),
  put("/v1/kv/a", "two", { "if-match": '"99"' }),
  put("/v1/kv/a", "two", { "idempotency-key": "a key" }),
  put("/v1/kv/a", "v".repeat(2 * MAX_COMMAND_BYTES)),
  put("/v1/kv/a", "v", { origin: "http://another.example", "sec-fetch-site": "cross-site" }),
  get("/v1/kv/a"),
  get("/v1/kv/a?consistency=local"),
  get("/v1/kv/a?consistency=none"),
  get("/v1/kv/a", { "if-none-match": '"1"' }),
  get("/v1/kv/%"),
  get("/v1/kv/none"),
  { method: "HEAD", path: "/v1/kv/a" },
  { method: "DELETE", path: "/v1/kv/a" },
  { method: "DELETE", path: "/v1/kv/a", body: "a body" },
  { method: "PATCH", path: "/v1/kv/a", body: "x" },
  post("/v1/txn", { compare: [], then: [{ put: { key: "b", value: "2" } }] }),
  post("/v1/txn", { compare: "nothing" }),
  get("/v1/keys"),
  { method: "HEAD", path: "/v1/watch" },
  { method: "HEAD", path: "/v1/backup" },
  post("/v1/leases", { ttl: "long" }),
  get("/v1/members"),
  get("/v1/backup"),
  get("/v1/nothing"),
  get("/healthz"),
  get("/readyz"),
  get("/"),
  post("/v3/kv/put", { key: base64("c"), value: base64("3") }),
  post("/v3/kv/range", { key: base64("c") }),
  post("/v3/kv/range", { key: 1 }),
  post("/v3beta/kv/range", { key: base64("c") }),
  post("/v3/nothing", {}),
  get("/version"),
];

test("requests over HTTP/2 get the responses that they get over HTTP/1.1", async () => {
  const [one, two] = [await serveAll(), await serveAll()];
  const [ask1, ask2] = [over1(one.port), over2(connect2(two.port))];
  for (const asked of REQUESTS) {
    const { headers, ...response } = await ask1(asked);
    // Nobody knows how long a watch will be.
    if (asked.path === "/v1/watch") expect(headers).not.toHaveProperty("content-length");
    const expected = Object.entries(headers).filter(([name]) => !OF_CONNECTIONS.includes(name));
    expect({ asked, ...(await ask2(asked)) }).toEqual({
      asked,
      ...response,
      headers: { ...Object.fromEntries(expected), date: expect.stringMatching(/GMT$/) },
    });
  }
});

test("requests without a socket get the same responses", async () => {
  const [one, two] = [await serveAll(), await serveAll()];
  for (const { path: url, ...asked } of REQUESTS) {
    const { body, status } = await over1(one.port)({ path: url, ...asked });
    const local = await two.service.handle({ url, ...asked });
    expect({ url, status: local.status, body: local.body.toString("latin1") }).toEqual({ url, status, body });
  }
});

test("a body needs no length, and may be held back until it is wanted", async () => {
  const { port } = await serveAll();
  const client = connect2(port);
  const ask = over2(client);
  const parts = ["some ", "of it, ", "and the rest"];
  for (const [name, fields] of Object.entries({ streamed: {}, expected: { expect: "100-continue" } })) {
    const stream = client.request({ ":method": "PUT", ":path": `/v1/kv/${name}`, ...fields });
    if (name === "expected") await once(stream, "continue");
    for (const part of parts) {
      await new Promise((resolve) => stream.write(part, resolve));
      await new Promise((resolve) => client.ping(resolve));
    }
    stream.end();
    expect((await once(stream.resume(), "response"))[0][":status"]).toBe(200);
    expect((await ask(get(`/v1/kv/${name}`))).body).toBe(parts.join(""));
  }
  const whole = client.request({ ":method": "PUT", ":path": "/v1/kv/whole" });
  whole.end("in one piece");
  await once(whole.resume(), "end");
  expect((await ask(get("/v1/kv/whole"))).body).toBe("in one piece");
});

test("a watch tells of changes, beside other requests, until its client has enough", async () => {
  const { port } = await serveAll();
  const client = connect2(port);
  const ask = over2(client);
  const watch = client.request({ ":path": "/v1/watch?prefix=a" }).setEncoding("utf8");
  let text = "";
  const heard = async (end: string) => {
    while (!text.includes(end)) text += (await once(watch, "data"))[0];
  };
  await heard("id: 1\n\n");
  const operation = { put: { key: "a", value: "1" } };
  expect((await ask(post("/v1/txn", { then: [operation], else: [] }))).status).toBe(200);
  await heard('"value":"1"');
  expect(text).toContain("id: 2\nevent: put\n");
  watch.close();
  await once(watch, "close");
  expect((await ask(get("/healthz"))).status).toBe(200);
});

test("a body that is too long is refused before it has come, and costs nothing else", async () => {
  const { port } = await serveAll();
  const client = connect2(port);
  const length = 50 << 20;
  const stream = client.request({ ":method": "PUT", ":path": "/v1/kv/a", "content-length": length });
  const response = once(stream, "response");
  stream.on("error", () => undefined).write(Buffer.alloc(100_000));
  expect((await response)[0][":status"]).toBe(413);
  stream.close();
  expect((await over2(client)(get("/healthz"))).status).toBe(200);
});

test("a long response waits for its client, and nobody waits for it", async () => {
  const long = "l".repeat(5_000_000);
  const listener = new ClientListener({
    onRequest: (request, response) => response.end(request.url === "/long" ? long : "short"),
    onError: console.error,
  });
  await listener.listen({ host: HOST, port: 0 });
  onTestFinished(() => listener.close(0));
  const client = connect2(listener.port);
  const ask = over2(client);
  const slow = client.request({ ":path": "/long" }).setEncoding("latin1");
  await once(slow, "response");
  expect((await ask(get("/"))).body).toBe("short");
  let read = 0;
  for await (const part of slow) read += part.length;
  expect(read).toBe(long.length);
});

test("a body that does not come is given up on, and so is an unused connection, unless it has calls", async () => {
  const { port } = await startListener({
    onCall: (_, response) => response.end(),
    timeouts: { idle: 200, request: 50 },
  });
  const caller = connect2(port);
  await once(caller.request({ "content-type": "application/grpc" }).resume(), "close");
  const client = connect2(port);
  const stream = client.request({ ":method": "PUT", ":path": "/", "content-length": 1 }).setEncoding("utf8");
  expect((await once(stream, "response"))[0][":status"]).toBe(408);
  expect((await once(stream, "data"))[0]).toContain('"error":"too slow"');
  const [code] = await once(client, "goaway");
  expect([code, caller.closed]).toEqual([0, false]);
});
