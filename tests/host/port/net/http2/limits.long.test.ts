/** The limits on one HTTP/2 connection, and requests that are malformed or cut off. */

import { once } from "node:events";
import { connect, constants } from "node:http2";
import fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryBudget } from "../../../../../host/base/memory-budget.js";
import type { HttpResponse } from "../../../../../host/http/message.js";
import { MAX_CANCELLED, MAX_STREAMS } from "../../../../../host/port/net/http2/server.js";
import { streamWindow } from "../../../../../host/port/net/http2/stream.js";
import { serveEtcd } from "../../../server/api/etcd/served.js";
import { HOST, startService } from "../../../server/api/v1/http-fixture.js";
import { startListener } from "../listeners.js";
import {
  CONTINUATION,
  DATA,
  END_STREAM,
  frame,
  HEADERS,
  headers,
  PING,
  PREFACE,
  RawClient,
  reset,
  SETTINGS,
} from "./raw-client.js";

const put = (flags: number, ...fields: string[]) => headers(1, flags, "PUT", "/v1/kv/a", ...fields);
const LENGTH = "content-length";

function connect2(port: number) {
  const client = connect(`http://${HOST}:${port}`, { maxSessionMemory: 100 }).on("error", () => undefined);
  onTestFinished(() => void client.destroy());
  return client;
}

test.each([
  ["a length and no data", [[put(END_STREAM, LENGTH, "5")]]],
  ["more data than its length", [[put(0, LENGTH, "3"), frame(DATA, 0, 1, "abc")], [frame(DATA, END_STREAM, 1, "d")]]],
  ["less data than its length", [[put(0, LENGTH, "4"), frame(DATA, END_STREAM, 1, "abc")]]],
  ["two lengths", [[put(0, LENGTH, "3", LENGTH, "7"), frame(DATA, END_STREAM, 1, "abc")]]],
  ["a field of HTTP/1.1", [[put(0, "transfer-encoding", "chunked"), frame(DATA, END_STREAM, 1, "abc")]]],
  ["a reset in place of its end", [[put(0), frame(DATA, 0, 1, "abc")], [reset(1)]]],
  ["a reset without an error in place of its end", [[put(0), frame(DATA, 0, 1, "abc")], [reset(1, 0)]]],
  ["a reset right behind its data", [[put(0, LENGTH, "3"), frame(DATA, 0, 1, "abc"), reset(1, 0)]]],
  ["a connection that closes before its end", [[put(0), frame(DATA, 0, 1, "abc")]]],
])("a request with %s changes nothing", async (_, steps) => {
  const { node, port, url } = await startService();
  const client = new RawClient(port);
  for (const frames of steps) await client.send(...frames);
  client.socket.end();
  await client.closed;
  expect((await fetch(`${url}/v1/kv/a`)).status).toBe(404);
  expect(node.proposed).toBe(0);
});

test("a client is told the limits on streams and headers, and longer headers cost only their stream", async () => {
  const { port } = await startListener({ onRequest: (_, response) => response.end() });
  const client = connect2(port);
  const [settings] = await once(client, "remoteSettings");
  expect(settings).toMatchObject({ maxConcurrentStreams: MAX_STREAMS, maxHeaderListSize: 64 << 10 });
  const many = Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`x-${at}`, "1"]));
  await expect(once(client.request(many), "response")).rejects.toThrow("ENHANCE_YOUR_CALM");
  expect((await once(client.request({ token: "t".repeat(40_000) }), "response"))[0][":status"]).toBe(200);
});

test("endless continuations of a header end the connection", async () => {
  const client = new RawClient((await startListener()).port);
  client.socket.write(Buffer.concat([frame(HEADERS, 0, 1), ...Array(100).fill(frame(CONTINUATION, 0, 1))]));
  await client.closed;
});

test("a flood of pings ends the connection", async () => {
  const client = new RawClient((await startListener()).port);
  client.socket.write(Buffer.concat(Array(50_000).fill(frame(PING, 0, 0, Buffer.alloc(8)))));
  await client.closed;
});

test("a client that sends no settings loses the connection, and one that has sent them does not", async () => {
  const { port } = await startListener({ timeouts: { headers: 500 } });
  const greeted = new RawClient(port);
  await greeted.send();
  await new RawClient(port, PREFACE).closed;
  await greeted.send();
  expect(greeted.socket.destroyed).toBe(false);
});

/**
 * Opens and cancels streams, in batches.
 * @param isAnswered whether each is cancelled only after its response began
 */
async function cancel(client: RawClient, first: number, count: number, isAnswered: boolean): Promise<void> {
  for (let done = 0; done < count; done += 1000) {
    const ids = Array.from({ length: Math.min(1000, count - done) }, (_, at) => 2 * (first + done + at) + 1);
    const open = (id: number) => headers(id, END_STREAM, "GET", isAnswered ? "/answered" : "/");
    if (isAnswered) await client.send(...ids.map(open));
    await client.send(...ids.flatMap((id) => (isAnswered ? [reset(id)] : [open(id), reset(id)])));
  }
}

test("too many streams that are cancelled before their response end the connection; answered ones do not count", async () => {
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const open = new Set<HttpResponse>();
  const { port } = await startListener({
    onRequest: ({ url }, response) => {
      open.add(response);
      response.once("close", () => open.delete(response));
      if (url === "/answered") response.writeHead(200);
    },
  });
  const client = new RawClient(port);
  await cancel(client, 0, 2000, true);
  await cancel(client, 2000, MAX_CANCELLED, false);
  expect([client.goaway, open.size]).toEqual([undefined, 0]);
  await cancel(client, 2000 + MAX_CANCELLED, 1, false);
  await client.closed;
  expect(client.goaway).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
});

test.each([
  [1, 65_535],
  [128, 256 << 10],
  [256, 512 << 10],
  [4096, 1 << 20],
])("with %i MiB for clients, a stream may send %i bytes in a round trip", async (mebibytes, initialWindowSize) => {
  const budget = new MemoryBudget(mebibytes * 2 ** 20);
  const { port } = await startListener({ budget, onRequest: (_, response) => response.end() });
  expect((await once(connect2(port), "remoteSettings"))[0]).toMatchObject({ initialWindowSize });
});

test("a body far below the window is charged only for its own bytes while it waits", async () => {
  const budget = new MemoryBudget();
  const { port } = await startListener({ budget, onRequest: () => undefined });
  connect2(port).request({ ":method": "POST", ":path": "/" }).end(Buffer.alloc(60_000));
  await vi.waitFor(() => expect(budget.held).toBe(60_000), 20_000);
});

test("streams that nobody reads stall no others, and what they hold is charged until they close", async () => {
  const budget = new MemoryBudget();
  const window = streamWindow(budget);
  const { port } = await startListener({
    budget,
    onRequest: async ({ body, url }, response) => {
      if (url === "/unread") return;
      let length = 0;
      for (let chunk = await body?.read(); chunk !== undefined; chunk = await body?.read()) length += chunk.length;
      response.end(String(length));
    },
  });
  const client = connect2(port);
  const post = (path: string) => client.request({ ":method": "POST", ":path": path }).end(Buffer.alloc(4 * window));
  const unread = Array.from({ length: 6 }, () => post("/unread"));
  await vi.waitFor(() => expect(budget.held).toBeGreaterThanOrEqual(6 * window), 20_000);
  expect(String((await once(post("/"), "data"))[0])).toBe(String(4 * window));
  expect(budget.held).toBeLessThan(6 * 2 * window);
  for (const stream of unread) stream.close(constants.NGHTTP2_CANCEL);
  await vi.waitFor(() => expect(budget.held).toBe(0), 20_000);
});

test("whatever bytes arrive, the server has no fault, holds nothing afterwards, and serves on", async () => {
  const { errors, port, store } = await serveEtcd();
  const call = (id: number, path: string) =>
    headers(id, 0, "POST", `/etcdserverpb.${path}`, "content-type", "application/grpc");
  const message = Buffer.of(0, 0, 0, 0, 3, 10, 1, 107);
  const conversation = Buffer.concat([
    frame(SETTINGS, 0, 0),
    call(1, "KV/Range"),
    frame(DATA, END_STREAM, 1, message),
    call(3, "Watch/Watch"),
    frame(DATA, 0, 3, Buffer.of(0, 0, 0, 0, 5, 10, 3, 10, 1, 107)),
    headers(5, 0, "PUT", "/", LENGTH, "1", "expect", "100-continue"),
    frame(DATA, END_STREAM, 5, "v"),
    headers(7, END_STREAM, "HEAD", "/"),
    reset(3),
  ]);
  const change = fc.record({ at: fc.nat(conversation.length - 1), to: fc.oneof(fc.nat(9), fc.nat(255)) });
  await fc.assert(
    fc.asyncProperty(fc.array(change, { maxLength: 3 }), fc.nat(conversation.length), async (changes, cut) => {
      const bytes = Buffer.from(conversation);
      for (const { at, to } of changes) bytes[at] = to;
      const client = new RawClient(port, Buffer.concat([PREFACE, bytes.subarray(0, cut)]));
      await Promise.race([once(client.socket, "data"), client.closed]).catch(() => undefined);
      client.socket.end(bytes.subarray(cut));
      await client.closed;
    }),
    { seed: 1, numRuns: 200 },
  );
  await expect.poll(() => [store.budget.held, store.watchers]).toEqual([0, 0]);
  const next = new RawClient(port);
  await next.send(headers(1, END_STREAM, "GET", "/"));
  expect([errors, next.frames.some(({ type }) => type === DATA)]).toEqual([[], true]);
});
