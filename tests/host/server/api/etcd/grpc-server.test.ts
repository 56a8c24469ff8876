/** Calls over gRPC, whatever their methods do: how requests arrive, and what becomes of those who no longer wait. */

import { once } from "node:events";
import { type ClientHttp2Stream, connect } from "node:http2";
import { expect, onTestFinished, test } from "vitest";
import {
  type RangeRequest,
  RangeRequestSchema,
  RangeResponseSchema,
} from "../../../../../host/server/api/etcd/generated/kv_pb.js";
import type { Call } from "../../../../../host/server/net/grpc/call.js";
import { frameOf } from "../../../../../host/server/net/grpc/frames.js";
import { GrpcServer } from "../../../../../host/server/net/grpc/grpc-server.js";
import { Code, RpcError } from "../../../../../host/server/net/grpc/status.js";
import { ClientListener } from "../../../../../host/server/net/listener.js";
import { bytes } from "./served.js";

const PATH = "/test.Service/Method";
const REQUEST = frameOf(RangeRequestSchema, { key: bytes("a key") });
/** Longer than a test may take. */
const GRACE_MS = 600_000;

interface Asked {
  readonly key: string;
  readonly call: Call;
  answer(count: number): void;
}

/** A server with one method, whose calls a test answers. */
async function serve() {
  const asked: Asked[] = [];
  const run = (request: unknown, call: Call) =>
    new Promise<{ count: number }>((resolve) => {
      const key = Buffer.from((request as RangeRequest).key).toString();
      asked.push({ key, call, answer: (count) => resolve({ count }) });
    });
  const server = new GrpcServer({
    methods: [{ path: PATH, kind: "unary", request: RangeRequestSchema, response: RangeResponseSchema, run }],
    maxMessageBytes: 1000,
    errorOf: (error) => (error instanceof RpcError ? error : new RpcError(Code.INTERNAL, String(error))),
  });
  const listener = new ClientListener({
    callsOf: (socket) => server.callsOf(socket),
    onRequest: (_, response) => response.end("no call"),
    onError: (error) => {
      throw error;
    },
  });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const client = connect(`http://127.0.0.1:${listener.port}`);
  onTestFinished(() => {
    client.destroy();
    return listener.close(0);
  });
  const open = () => client.request({ ":method": "POST", ":path": PATH, "content-type": "application/grpc" });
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
  expect(asked.map(({ key }) => key)).toEqual(["a key"]);
  asked[0]?.answer(1);
  stream.end();
  expect(await statusOf(stream)).toBe(Code.OK);
});

test.each([
  ["nothing", Buffer.alloc(0), Code.INTERNAL],
  ["half of a message", REQUEST.subarray(0, 8), Code.INTERNAL],
  ["a compressed message", Buffer.concat([Buffer.of(1), REQUEST.subarray(1)]), Code.UNIMPLEMENTED],
  ["a message that is too long", frameOf(RangeRequestSchema, { key: Buffer.alloc(2000) }), Code.RESOURCE_EXHAUSTED],
])("a request with %s is refused", async (_, sent, code) => {
  const { asked, open } = await serve();
  const stream = open();
  stream.end(sent);
  expect(await statusOf(stream)).toBe(code);
  expect(asked).toEqual([]);
});

test("what a client sends after its request is discarded, and does not keep the connection open", async () => {
  const { asked, listener, open } = await serve();
  const stream = open();
  await send(stream, REQUEST);
  await send(stream, REQUEST);
  asked[0]?.answer(1);
  expect(await statusOf(stream)).toBe(Code.OK);
  stream.end();
  await listener.close(GRACE_MS);
  expect(asked).toHaveLength(1);
});

test("a call learns that its client has gone, before and after it asks", async () => {
  const { asked, open } = await serve();
  const streams = [open(), open()];
  for (const stream of streams) await send(stream, REQUEST);
  const [early, late] = asked.map(({ call }) => call);
  expect(early?.signal.aborted).toBe(false);
  const gone = once(early?.signal as AbortSignal, "abort");
  for (const stream of [...streams].reverse()) stream.close(8);
  await gone;
  expect(late?.signal.aborted).toBe(true);
});
