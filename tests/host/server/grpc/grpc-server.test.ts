/** Calls over gRPC, whatever their methods do: the arrival of requests, and cancelled calls. */

import { once } from "node:events";
import { type ClientHttp2Stream, connect } from "node:http2";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { MemoryBudget } from "../../../../host/base/memory-budget.js";
import { destroySoon } from "../../../../host/port/net/http2/destroy.js";
import { ClientListener } from "../../../../host/port/net/listener.js";
import {
  type RangeRequest,
  RangeRequestSchema,
  RangeResponseSchema,
} from "../../../../host/server/api/etcd/generated/kv_pb.js";
import type { Call } from "../../../../host/server/grpc/call.js";
import { frameOf } from "../../../../host/server/grpc/frames.js";
import { GrpcServer } from "../../../../host/server/grpc/grpc-server.js";
import type { Streaming } from "../../../../host/server/grpc/method.js";
import { Code, RpcError } from "../../../../host/server/grpc/status.js";
import { bytes } from "../api/etcd/served.js";

const PATH = "/test.Service/Method";
const REQUEST = frameOf(RangeRequestSchema, { key: bytes("a key") });
/** Longer than a test may take. */
const GRACE_MS = 600_000;

interface Asked {
  readonly key: string;
  readonly call: Call;
  respond(count: number): void;
}

const ECHO = "/test.Service/Echo";
const echo: Streaming = async function* (requests) {
  for await (const _ of requests) yield { count: 1 };
};

const GZIP = { "grpc-encoding": "gzip" };

function compressed(message: Uint8Array): Buffer {
  const head = Buffer.of(1, 0, 0, 0, 0);
  const zipped = gzipSync(message);
  head.writeUInt32BE(zipped.length, 1);
  return Buffer.concat([head, zipped]);
}

/** A server with a unary method, whose calls a test answers, and a streaming one. */
async function serve(maxMessageBytes = 1000, budget = new MemoryBudget()) {
  const asked: Asked[] = [];
  const run = (request: unknown, call: Call) =>
    new Promise<{ count: number }>((resolve) => {
      const key = Buffer.from((request as RangeRequest).key).toString();
      asked.push({ key, call, respond: (count) => resolve({ count }) });
    });
  const server = new GrpcServer({
    methods: [
      { path: PATH, kind: "unary", request: RangeRequestSchema, response: RangeResponseSchema, run },
      { path: ECHO, kind: "streaming", request: RangeRequestSchema, response: RangeResponseSchema, run: echo },
    ],
    maxMessageBytes,
    budget,
    errorOf: (error) => (error instanceof RpcError ? error : new RpcError(Code.INTERNAL, String(error))),
  });
  const listener = new ClientListener({
    budget,
    onCall: (request, response) => server.handle(request, response),
    onRequest: (_, response) => response.end("no call"),
    onError: (error) => {
      throw error;
    },
  });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const client = connect(`http://127.0.0.1:${listener.port}`);
  onTestFinished(() => {
    destroySoon(client);
    return listener.close(0);
  });
  const open = (headers = {}) =>
    client.request(
      { ":method": "POST", ":path": PATH, "content-type": "application/grpc", ...headers },
      { endStream: false },
    );
  return { asked, client, listener, open };
}

/** Sends something, and lets the server take it: pings may overtake only what has not left yet. */
async function send(stream: ClientHttp2Stream, sent: Uint8Array): Promise<void> {
  await new Promise((resolve) => stream.write(sent, resolve));
  for (let i = 0; i < 2; i++) await new Promise((resolve) => stream.session?.ping(resolve));
}

async function statusOf(stream: ClientHttp2Stream): Promise<number> {
  stream.resume();
  const [headers] = await Promise.race([once(stream, "trailers"), refused(stream)]);
  return Number(headers["grpc-status"]);
}

async function refused(stream: ClientHttp2Stream): Promise<unknown[]> {
  const [headers] = await once(stream, "response");
  return headers["grpc-status"] === undefined ? new Promise(() => undefined) : [headers];
}

test("a request is carried out once all of it has arrived, in however many pieces", async () => {
  const { asked, open } = await serve();
  const stream = open();
  for (const piece of [REQUEST.subarray(0, 3), REQUEST.subarray(3, 7), REQUEST.subarray(7)]) {
    expect(asked).toEqual([]);
    await send(stream, piece);
  }
  expect(asked).toEqual([]);
  stream.end();
  await expect.poll(() => asked.map(({ key }) => key)).toEqual(["a key"]);
  asked[0]?.respond(1);
  expect(await statusOf(stream)).toBe(Code.OK);
});

test("a request may be compressed with gzip", async () => {
  const { asked, open } = await serve();
  const stream = open(GZIP).end(compressed(REQUEST.subarray(5)));
  await expect.poll(() => asked.map(({ key }) => key)).toEqual(["a key"]);
  asked[0]?.respond(1);
  expect(await statusOf(stream)).toBe(Code.OK);
});

test.each([
  ["nothing", {}, Buffer.alloc(0), Code.INTERNAL],
  ["half of a message", {}, REQUEST.subarray(0, 8), Code.INTERNAL],
  ["a message and a half", {}, Buffer.concat([REQUEST, REQUEST.subarray(0, 8)]), Code.INTERNAL],
  ["two messages", {}, Buffer.concat([REQUEST, REQUEST]), Code.INTERNAL],
  ["a message that is too long", {}, frameOf(RangeRequestSchema, { key: Buffer.alloc(2000) }), Code.RESOURCE_EXHAUSTED],
  ["compression that it has not announced", {}, compressed(REQUEST.subarray(5)), Code.INTERNAL],
  ["an unknown flag", GZIP, Buffer.concat([Buffer.of(2), REQUEST.subarray(1)]), Code.INTERNAL],
  ["broken gzip", GZIP, Buffer.concat([Buffer.of(1), REQUEST.subarray(1)]), Code.INTERNAL],
  ["gzip that unpacks to too much", GZIP, compressed(Buffer.alloc(100_000)), Code.RESOURCE_EXHAUSTED],
  ["an unknown encoding", { "grpc-encoding": "snappy" }, REQUEST, Code.UNIMPLEMENTED],
  ["the method GET", { ":method": "GET" }, REQUEST, Code.INTERNAL],
  ["the type of gRPC-Web", { "content-type": "application/grpc-web+proto" }, REQUEST, Code.INVALID_ARGUMENT],
  ["the type of JSON", { "content-type": "application/grpc+json" }, REQUEST, Code.INVALID_ARGUMENT],
  ["a malformed timeout", { "grpc-timeout": "soon" }, REQUEST, Code.INTERNAL],
  ["a deadline that has passed", { "grpc-timeout": "1n" }, REQUEST, Code.DEADLINE_EXCEEDED],
])("a request with %s is refused", async (_, headers, sent, code) => {
  const { asked, open } = await serve();
  const [fields] = await once(open(headers).end(sent), "response");
  expect(fields).toMatchObject({ "grpc-status": String(code), "grpc-accept-encoding": "gzip" });
  expect(asked).toEqual([]);
});

test("a stream that ends inside of a message fails", async () => {
  const { open } = await serve();
  const stream = open({ ":path": ECHO }).end(Buffer.concat([REQUEST, REQUEST.subarray(0, 8)]));
  expect(await statusOf(stream)).toBe(Code.INTERNAL);
});

test("calls end at their deadline, and their streams close although the client would send on", async () => {
  const { asked, listener, open } = await serve();
  const unary = open({ "grpc-timeout": "1S" }).end(REQUEST);
  const streaming = open({ "grpc-timeout": "1S", ":path": ECHO });
  streaming.write(REQUEST);
  expect(await Promise.all([unary, streaming].map(statusOf))).toEqual([Code.DEADLINE_EXCEEDED, Code.DEADLINE_EXCEEDED]);
  expect(asked.map(({ call }) => call.signal.aborted)).toEqual([true]);
  await listener.close(GRACE_MS);
});

test("a deadline beyond the reach of timers is none", async () => {
  const { open } = await serve();
  const stream = open({ "grpc-timeout": "99999999H", ":path": ECHO });
  await send(stream, REQUEST);
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(await statusOf(stream.end(REQUEST))).toBe(Code.OK);
});

test("requests that have not arrived completely share a budget, which short ones do without", async () => {
  const budget = new MemoryBudget(400_000);
  const { open } = await serve(200_000, budget);
  const long = frameOf(RangeRequestSchema, { key: Buffer.alloc(140_000) });
  const [first, second, third] = [open({ ":path": ECHO }), open(), open()];
  for (const [before, stream] of [first, second].entries()) {
    await send(stream, long.subarray(0, -10));
    await expect.poll(() => budget.held, { timeout: 60_000 }).toBe((before + 1) * (long.length - 10));
  }
  third.write(long.subarray(0, -10));
  expect(await statusOf(third)).toBe(Code.RESOURCE_EXHAUSTED);
  const rest = budget.limit - budget.held;
  for (let byte = 0; byte < rest; byte++) budget.tryTake(1);
  expect(await statusOf(open({ ":path": ECHO }).end(REQUEST))).toBe(Code.OK);
  budget.give(rest);
  second.close(8);
  await expect.poll(() => budget.held).toBeLessThan(150_000);
  expect(await statusOf(first.end(long.subarray(-10)))).toBe(Code.OK);
  expect(budget.held).toBe(0);
});

test("a call learns that its client has gone, before and after it asks", async () => {
  const { asked, open } = await serve();
  const streams = [open().end(REQUEST), open().end(REQUEST)];
  await expect.poll(() => asked.length).toBe(2);
  const [early, late] = asked.map(({ call }) => call);
  expect(early?.signal.aborted).toBe(false);
  const gone = once(early?.signal as AbortSignal, "abort");
  for (const stream of [...streams].reverse()) stream.close(8);
  await gone;
  await expect.poll(() => late?.signal.aborted).toBe(true);
});
