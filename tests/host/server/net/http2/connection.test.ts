/** What a connection over HTTP/2 does with frames, good and bad. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { encodeFields } from "../../../../../host/server/net/http2/hpack/encoder.js";
import { ErrorCode, Flag, FrameType, Setting } from "../../../../../host/server/net/http2/protocol.js";
import type { Http2Stream } from "../../../../../host/server/net/http2/stream.js";
import {
  answering,
  data,
  type Frame,
  frame,
  GREETING,
  headers,
  number,
  OK,
  RawClient,
  REQUEST,
  settings,
  TRAILERS,
  widen,
} from "./raw-client.js";

const { END_HEADERS, END_STREAM, PADDED, PRIORITY } = Flag;
const { CONTINUATION, DATA, GOAWAY, HEADERS, PING, PUSH_PROMISE, RST_STREAM, SETTINGS } = FrameType;
const SEED = 9113;

const typesOf = (frames: readonly Frame[]) => frames.map(({ flags, stream, type }) => [type, flags, stream]);

/** Requests in all forms that frames allow. */
const CONVERSATION = Buffer.concat([
  GREETING,
  settings([Setting.INITIAL_WINDOW_SIZE, 100_000]),
  headers(1),
  headers(3, { ...REQUEST, ":path": "/three" }, 0),
  frame(PING, 0, 0, Buffer.from("12345678")),
  data(3, Buffer.from("some ")),
  headers(5, { ...REQUEST, "content-length": "4" }, 0),
  frame(DATA, PADDED, 3, Buffer.from("\x03of it\0\0\0")),
  data(5, Buffer.from("five"), END_STREAM),
  frame(HEADERS, END_STREAM | PADDED | PRIORITY, 7, Buffer.from("\x02\0\0\0\0\x07\x83\x86\0\0", "latin1")),
  frame(CONTINUATION, END_HEADERS, 7, Buffer.of(0x84)),
  frame(99, 255, 7, Buffer.from("an extension")),
  headers(3, { "a-trailer": "x" }),
]);

/** What becomes of the conversation if it comes in these pieces. */
async function converse(pieces: readonly Uint8Array[]): Promise<unknown> {
  const heard: unknown[] = [];
  const client = new RawClient((stream) => {
    let text = "";
    stream.receive((piece, isLast) => {
      text += Buffer.from(piece).toString();
      stream.used(piece.length);
      if (isLast) heard.push([stream.id, stream.headers[":path"], text]);
    });
    answering(10)(stream.id === 1 ? stream : ({ receive: () => undefined } as unknown as Http2Stream));
  });
  for (const piece of pieces) client.say(piece);
  return [heard, await client.hear(), client.faults];
}

test("a conversation is the same in whatever pieces it comes", async () => {
  const whole = await converse([CONVERSATION]);
  expect(whole).toMatchObject([
    [
      [5, "/", "five"],
      [7, "/", ""],
      [3, "/three", "some of it"],
    ],
    [
      { type: SETTINGS },
      { type: 8 },
      { type: SETTINGS, flags: 1 },
      { type: HEADERS },
      { type: DATA },
      { type: HEADERS },
      { type: PING, flags: 1 },
    ],
    [],
  ]);
  await fc.assert(
    fc.asyncProperty(fc.array(fc.nat(CONVERSATION.length), { maxLength: 20 }), async (cuts) => {
      const places = [0, ...cuts.sort((one, other) => one - other), CONVERSATION.length];
      const pieces = places.slice(1).map((to, i) => CONVERSATION.subarray(places[i], to));
      expect(await converse(pieces)).toEqual(whole);
    }),
    { seed: SEED, numRuns: 50 },
  );
  expect(await converse([...CONVERSATION].map((byte) => Buffer.of(byte)))).toEqual(whole);
});

test("whatever comes, there is no fault of the program, and later connections are served", async () => {
  const change = fc.record({ at: fc.nat(CONVERSATION.length - 1), to: fc.nat(255) });
  await fc.assert(
    fc.asyncProperty(fc.array(change, { minLength: 1, maxLength: 4 }), async (changes) => {
      const bytes = Buffer.from(CONVERSATION);
      for (const { at, to } of changes) bytes[at] = to;
      const client = new RawClient(answering(10));
      client.say(bytes, bytes.subarray(GREETING.length));
      client.leave();
      await client.hear();
      expect(client.faults).toEqual([]);
      expect(client.streams.every(({ destroyed }) => destroyed)).toBe(true);
      expect(client.connection.sender.waitingBytes).toBe(0);
    }),
    { seed: SEED, numRuns: 500 },
  );
  const next = await RawClient.greeted(answering(1));
  next.say(headers(1));
  expect(await next.hear()).toHaveLength(3);
});

test("headers that come again are understood again, until the table changes", async () => {
  const client = await RawClient.greeted();
  const block = (...bytes: number[]) => Buffer.from([0x83, 0x86, 0x84, ...bytes]);
  const remember = (value: string) => block(0x40, 1, 0x61, 1, ...Buffer.from(value));
  const blocks = [remember("x"), block(0xbe), block(0xbe), remember("y"), block(0xbe), block(0xbe), block(0xbf)];
  client.say(...blocks.map((bytes, i) => frame(HEADERS, END_HEADERS | END_STREAM, 2 * i + 1, bytes)));
  expect(client.streams.map((stream) => stream.headers["a"]).join("")).toBe("xxxyyyx");
});

test("cookies may come one by one, and the authority is what HTTP/1.1 calls the host", async () => {
  const client = await RawClient.greeted();
  const fields = [{ ...REQUEST, ":authority": "a" }, { cookie: "b=1" }, { cookie: "c=2" }, { host: "other" }];
  client.say(frame(HEADERS, END_HEADERS | END_STREAM, 1, Buffer.concat(fields.map(encodeFields))));
  expect(client.streams[0]?.headers).toMatchObject({ host: "a", cookie: "b=1; c=2" });
});

const INVALID: [string, Record<string, string>][] = [
  ["without a path", { ":method": "GET", ":scheme": "http" }],
  ["with an empty path", { ...REQUEST, ":path": "" }],
  ["with a pseudo-header of answers", { ...REQUEST, ":status": "200" }],
  ["with a pseudo-header behind others", { ":method": "GET", a: "b", ":scheme": "http", ":path": "/" }],
  ["with a name in capitals", { ...REQUEST, Name: "a" }],
  ["with a new line in a value", { ...REQUEST, a: "b\r\nc: d" }],
  ["about the connection", { ...REQUEST, connection: "close" }],
  ["that ask for other trailers", { ...REQUEST, te: "gzip" }],
  ["with a wrong length", { ...REQUEST, "content-length": "1" }],
];

test.each(INVALID)("headers %s cost the stream, and nothing else", async (_, fields) => {
  const client = await RawClient.greeted(answering(1));
  client.say(headers(1, fields));
  expect(await client.resets()).toEqual([[1, ErrorCode.PROTOCOL_ERROR]]);
  client.say(headers(3));
  expect(typesOf(await client.hear())).toEqual([
    [HEADERS, END_HEADERS, 3],
    [DATA, 0, 3],
    [HEADERS, END_HEADERS | END_STREAM, 3],
  ]);
});

const BROKEN: [string, Buffer, number][] = [
  ["DATA on no stream", data(0, Buffer.of(1)), ErrorCode.PROTOCOL_ERROR],
  ["DATA on a stream that has not begun", data(1, Buffer.of(1)), ErrorCode.PROTOCOL_ERROR],
  ["HEADERS on a stream of the server", headers(2), ErrorCode.PROTOCOL_ERROR],
  ["a stream that begins twice", Buffer.concat([headers(3), headers(1)]), ErrorCode.STREAM_CLOSED],
  ["a frame within headers", Buffer.concat([frame(HEADERS, 0, 1), widen(0, 1)]), ErrorCode.PROTOCOL_ERROR],
  ["CONTINUATION of nothing", frame(CONTINUATION, 0, 1), ErrorCode.PROTOCOL_ERROR],
  ["PUSH_PROMISE", frame(PUSH_PROMISE, 0, 1), ErrorCode.PROTOCOL_ERROR],
  ["headers that cannot be decoded", frame(HEADERS, END_HEADERS, 1, Buffer.of(0x80)), ErrorCode.COMPRESSION_ERROR],
  ["a frame that is too long", frame(99, 0, 0, Buffer.alloc(16_385)), ErrorCode.FRAME_SIZE_ERROR],
  ["padding without data", Buffer.concat([headers(1, REQUEST, 0), frame(DATA, PADDED, 1)]), ErrorCode.PROTOCOL_ERROR],
  ["a PING of the wrong length", frame(PING, 0, 0, Buffer.alloc(7)), ErrorCode.FRAME_SIZE_ERROR],
  ["half of a setting", frame(SETTINGS, 0, 0, Buffer.alloc(3)), ErrorCode.FRAME_SIZE_ERROR],
  ["a setting that is too large", settings([Setting.INITIAL_WINDOW_SIZE, 2 ** 31]), ErrorCode.FLOW_CONTROL_ERROR],
  ["a setting that is too small", settings([Setting.MAX_FRAME_SIZE, 1]), ErrorCode.PROTOCOL_ERROR],
  ["a window that is too large", widen(0, 2 ** 31 - 1), ErrorCode.FLOW_CONTROL_ERROR],
  ["a window that does not grow", widen(0, 0), ErrorCode.PROTOCOL_ERROR],
  ["a reset of nothing", number(RST_STREAM, 1, 8), ErrorCode.PROTOCOL_ERROR],
];

test.each(BROKEN)("%s ends the connection with its reason", async (_, bytes, code) => {
  const client = await RawClient.greeted();
  client.say(bytes, headers(99));
  expect(await client.goodbye()).toBe(code);
  expect(client.isClosed).toBe(true);
  expect(client.streams.filter(({ destroyed, id }) => !destroyed || id === 99)).toEqual([]);
  expect(client.faults).toEqual([]);
});

test.each([
  ["something else than HTTP/2", Buffer.from("PRI * HTTP/3.0\r\n\r\n")],
  ["a request before the settings", Buffer.concat([GREETING, headers(1)])],
])("%s ends the connection", async (_, bytes) => {
  const client = new RawClient();
  client.say(bytes);
  expect(await client.goodbye()).toBe(ErrorCode.PROTOCOL_ERROR);
  expect(client.streams).toEqual([]);
});

test("a fault of the program costs one connection, and is reported", async () => {
  const fault = new Error("a fault");
  const client = await RawClient.greeted(() => {
    throw fault;
  });
  client.say(headers(1));
  expect(await client.goodbye()).toBe(ErrorCode.INTERNAL_ERROR);
  expect(client.faults).toEqual([fault]);
});

test("who has their answer need not send the rest, and what is on its way is no mistake", async () => {
  const client = await RawClient.greeted((stream) => stream.end(OK));
  client.say(headers(1, REQUEST, 0), headers(3, REQUEST, 0), data(3, Buffer.of(1), END_STREAM));
  expect(await client.resets()).toEqual([[1, ErrorCode.NO_ERROR]]);
  client.say(data(1, Buffer.of(1)), headers(1, { a: "trailer" }));
  expect(await client.hear()).toEqual([]);
  client.say(data(3, Buffer.of(1)));
  expect(await client.resets()).toEqual([[3, ErrorCode.STREAM_CLOSED]]);
});

test("who uses no table for headers is told that this side uses none either", async () => {
  const client = await RawClient.greeted(answering(1), [Setting.HEADER_TABLE_SIZE, 0]);
  client.say(headers(1), headers(3));
  const blocks = (await client.hear()).filter(({ type }) => type === HEADERS).map(({ payload }) => payload);
  expect(blocks).toEqual(
    [Buffer.concat([Buffer.of(0x20), OK]), TRAILERS, OK, TRAILERS].map((block) => Buffer.from(block)),
  );
});

test("long headers of answers take several frames", async () => {
  const block = Buffer.alloc(40_000);
  const client = await RawClient.greeted((stream) => stream.end(block));
  client.say(headers(1));
  const frames = await client.hear();
  expect(typesOf(frames)).toEqual([
    [HEADERS, END_STREAM, 1],
    [CONTINUATION, 0, 1],
    [CONTINUATION, END_HEADERS, 1],
  ]);
  expect(Buffer.concat(frames.map(({ payload }) => payload))).toEqual(block);
});

test("a connection that ends finishes what is under way, and begins nothing", async () => {
  const client = await RawClient.greeted();
  client.say(headers(1), headers(3));
  client.connection.end();
  const [goodbye] = await client.hear();
  expect([goodbye?.type, goodbye?.payload.readUInt32BE()]).toEqual([GOAWAY, 3]);
  client.say(headers(5));
  const [first, second, ...others] = client.streams;
  expect(others).toEqual([]);
  first?.end(OK);
  expect([typesOf(await client.hear()), client.isClosed]).toEqual([[[HEADERS, END_HEADERS | END_STREAM, 1]], false]);
  second?.end(OK);
  expect([typesOf(await client.hear()), client.isClosed]).toEqual([[[HEADERS, END_HEADERS | END_STREAM, 3]], true]);
});

test.each([
  ["resets the stream", (client: RawClient) => client.say(number(RST_STREAM, 1, ErrorCode.CANCEL))],
  ["closes the connection", (client: RawClient) => client.leave()],
])("who serves a client learns that it %s", async (_, go) => {
  const client = await RawClient.greeted();
  client.say(headers(1));
  const [stream] = client.streams;
  let isOver = false;
  stream?.once("close", () => (isOver = true));
  go(client);
  expect([isOver, stream?.destroyed]).toEqual([true, true]);
  // Nothing that is still said goes anywhere.
  await client.hear();
  stream?.respond(OK);
  stream?.write(Buffer.alloc(1));
  stream?.end(TRAILERS);
  expect(await client.hear()).toEqual([]);
});
