/** Each limit on what one connection may take of a node. */

import { expect, onTestFinished, test, vi } from "vitest";
import * as limits from "../../../../../host/server/net/http2/limits.js";
import { ErrorCode, Flag, FrameType, Setting } from "../../../../../host/server/net/http2/protocol.js";
import { answering, data, frame, headers, number, OK, RawClient, REQUEST, settings, widen } from "./raw-client.js";

const { ENHANCE_YOUR_CALM, REFUSED_STREAM } = ErrorCode;
const FULL = Buffer.alloc(16_384);

/** A clock that stands still until it is set. */
function stopClock(): (ms: number) => void {
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  return (ms) => void clock.mockReturnValue(ms);
}

test("headers that are too long end the connection", async () => {
  const client = await RawClient.greeted();
  client.say(frame(FrameType.HEADERS, 0, 1, FULL));
  for (let i = 0; i < limits.MAX_HEADERS_BYTES / FULL.length; i++)
    client.say(frame(FrameType.CONTINUATION, 0, 1, FULL));
  expect(await client.hear()).toEqual([]);
  client.say(frame(FrameType.CONTINUATION, Flag.END_HEADERS, 1));
  expect(await client.goodbye()).toBe(ENHANCE_YOUR_CALM);
});

test("too many CONTINUATIONs end the connection, even if they are empty", async () => {
  const client = await RawClient.greeted();
  client.say(frame(FrameType.HEADERS, 0, 1));
  for (let i = 0; i < limits.MAX_CONTINUATIONS; i++) client.say(frame(FrameType.CONTINUATION, 0, 1));
  expect(await client.hear()).toEqual([]);
  client.say(frame(FrameType.CONTINUATION, 0, 1));
  expect(await client.goodbye()).toBe(ENHANCE_YOUR_CALM);
});

test("a few bytes that stand for long headers cost their stream", async () => {
  const client = await RawClient.greeted(answering(1));
  const long = Buffer.concat([Buffer.of(0x40, 1, 0x61, 0x7f, 0xa1, 0x1e), Buffer.alloc(4000, "x")]);
  const start = Buffer.of(0x83, 0x86, 0x84);
  const again = Buffer.alloc(Math.ceil(limits.MAX_HEADERS_BYTES / 4033), 0xbe);
  client.say(frame(FrameType.HEADERS, 5, 1, Buffer.concat([start, long])));
  client.say(frame(FrameType.HEADERS, 5, 3, Buffer.concat([start, again])));
  client.say(frame(FrameType.HEADERS, 5, 5, Buffer.concat([start, again.subarray(1)])));
  expect(client.streams.map(({ id }) => id)).toEqual([1, 5]);
  expect(await client.resets()).toEqual([[3, ENHANCE_YOUR_CALM]]);
});

test("too many requests at a time are refused, until others are answered", async () => {
  const client = await RawClient.greeted();
  for (let i = 0; i < limits.MAX_STREAMS; i++) client.say(headers(2 * i + 1));
  expect(await client.hear()).toEqual([]);
  const next = 2 * limits.MAX_STREAMS + 1;
  client.say(headers(next));
  expect(await client.resets()).toEqual([[next, REFUSED_STREAM]]);
  client.streams[0]?.end(OK);
  client.say(headers(next + 2));
  expect(await client.resets()).toEqual([]);
  expect(client.streams).toHaveLength(limits.MAX_STREAMS + 1);
});

test.each([
  ["reset by their client", REQUEST, (id: number) => number(FrameType.RST_STREAM, id, ErrorCode.CANCEL)],
  ["reset because of their client", { ...REQUEST, te: "x" }, () => Buffer.alloc(0)],
])("too many streams that are %s end the connection", async (_, fields, reset) => {
  const setClock = stopClock();
  const client = await RawClient.greeted();
  let id = 1;
  const begin = (times: number) => {
    for (let i = 0; i < times; i++, id += 2) client.say(headers(id, fields), reset(id));
  };
  begin(limits.MAX_RESETS);
  setClock(limits.RESETS_MS);
  begin(limits.MAX_RESETS);
  expect(await client.goodbye()).toBeUndefined();
  begin(1);
  expect(await client.goodbye()).toBe(ENHANCE_YOUR_CALM);
});

test.each([
  ["PINGs", frame(FrameType.PING, 0, 0, Buffer.alloc(8)), limits.MAX_IDLE_FRAMES],
  ["empty DATA", data(1, Buffer.alloc(0)), limits.MAX_IDLE_FRAMES],
  ["priorities", frame(FrameType.PRIORITY, 0, 1, Buffer.alloc(5)), limits.MAX_IDLE_FRAMES],
  ["unknown frames", frame(99, 0, 0), limits.MAX_IDLE_FRAMES],
  ["SETTINGS", settings([Setting.INITIAL_WINDOW_SIZE, 1]), limits.MAX_SETTINGS],
])("too many %s in a second end the connection", async (_, sent, most) => {
  const setClock = stopClock();
  const client = new RawClient();
  client.say(Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), settings(), headers(1, REQUEST, 0));
  setClock(limits.SECOND_MS);
  const flood = (times: number) => {
    for (let i = 0; i < times; i++) client.say(sent);
  };
  flood(most - 1);
  expect(await client.goodbye()).toBeUndefined();
  setClock(2 * limits.SECOND_MS);
  flood(most);
  expect(await client.goodbye()).toBeUndefined();
  flood(2);
  expect(await client.goodbye()).toBe(ENHANCE_YOUR_CALM);
});

test("a client that reads none of its answers loses the connection", async () => {
  const block = Buffer.alloc(16_000);
  const client = await RawClient.greeted((stream) => stream.end(block));
  client.reads = false;
  let id = 1;
  for (; id * block.length < limits.MAX_UNREAD_BYTES; id += 2) client.say(headers(id));
  await client.hear();
  expect(client.isClosed).toBe(false);
  for (; !client.isClosed && id * block.length < 4 * limits.MAX_UNREAD_BYTES; id += 2) {
    client.say(headers(id));
    await client.hear();
  }
  expect(client.isClosed).toBe(true);
});

test("requests are refused while too much waits for their client, and served again once it has read", async () => {
  const answer = Buffer.alloc(limits.MAX_WAITING_BYTES / 4);
  const client = await RawClient.greeted(
    (stream) => {
      stream.respond(OK);
      stream.write(answer);
      stream.end(OK);
    },
    [Setting.INITIAL_WINDOW_SIZE, 0],
  );
  client.say(headers(1), headers(3), headers(5), headers(7), headers(9), headers(11));
  expect(await client.resets()).toEqual([[11, ENHANCE_YOUR_CALM]]);
  client.say(number(FrameType.RST_STREAM, 1, ErrorCode.CANCEL), headers(13), widen(13, 1));
  expect(await client.resets()).toEqual([]);
  expect(client.streams.at(-1)?.id).toBe(13);
});

test("a client that sends no settings loses the connection, and one that has sent them does not", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const [silent, greeted] = [new RawClient(), await RawClient.greeted()];
  silent.say(Buffer.from("PRI * HTTP/2.0"));
  vi.advanceTimersByTime(limits.GREETING_MS);
  expect([await silent.goodbye(), await greeted.goodbye()]).toEqual([ErrorCode.PROTOCOL_ERROR, undefined]);
  expect([silent.isClosed, greeted.isClosed]).toEqual([true, false]);
});
