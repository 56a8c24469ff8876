/** Who reads slowly gets answers slowly, and who is read slowly sends slowly. */

import { expect, test } from "vitest";
import { CONNECTION_WINDOW, MAX_SOCKET_BYTES, STREAM_WINDOW } from "../../../../../host/server/net/http2/limits.js";
import { ErrorCode, Flag, FrameType, Setting } from "../../../../../host/server/net/http2/protocol.js";
import type { Http2Stream } from "../../../../../host/server/net/http2/stream.js";
import { answering, data, type Frame, frame, headers, OK, RawClient, REQUEST, settings, widen } from "./raw-client.js";

const FIRST_WINDOW = 65_535;
const WHOLE_FRAME = 16_384;

/** Bytes of data on each stream, in the order of the streams' first frames. */
function received(frames: readonly Frame[]): Record<number, number> {
  const bytes: Record<number, number> = {};
  for (const { payload, stream, type } of frames) {
    if (type === FrameType.DATA) bytes[stream] = (bytes[stream] ?? 0) + payload.length;
  }
  return bytes;
}

test("an answer stops where its stream's window ends, and others overtake it", async () => {
  const client = await RawClient.greeted(answering(30_000), [Setting.INITIAL_WINDOW_SIZE, 10_000]);
  client.say(headers(1), headers(3), widen(3, 20_000));
  expect(received(await client.hear())).toEqual({ 1: 10_000, 3: 30_000 });
  client.say(widen(1, 1));
  expect(received(await client.hear())).toEqual({ 1: 1 });
  client.say(widen(1, 50_000));
  const rest = await client.hear();
  expect(received(rest)).toEqual({ 1: 19_999 });
  expect(rest.at(-1)).toMatchObject({ type: FrameType.HEADERS, flags: Flag.END_HEADERS | Flag.END_STREAM });
});

test("all answers stop where the connection's window ends, and then take turns", async () => {
  const client = await RawClient.greeted(answering(60_000));
  client.say(headers(1), headers(3), headers(5));
  expect(received(await client.hear())).toEqual({ 1: 60_000, 3: FIRST_WINDOW - 60_000 });
  client.say(widen(0, 4 * WHOLE_FRAME));
  expect(received(await client.hear())).toEqual({ 3: 2 * WHOLE_FRAME, 5: 2 * WHOLE_FRAME });
  client.say(widen(0, 1_000_000));
  expect(received(await client.hear())).toEqual({ 3: 60_000 - 2 * WHOLE_FRAME - 5535, 5: 60_000 - 2 * WHOLE_FRAME });
});

test("a client may change its mind about the windows of all streams", async () => {
  const client = await RawClient.greeted(answering(30_000), [Setting.INITIAL_WINDOW_SIZE, 10_000]);
  client.say(headers(1));
  expect(received(await client.hear())).toEqual({ 1: 10_000 });
  client.say(settings([Setting.INITIAL_WINDOW_SIZE, 1000]), widen(1, 9000));
  expect(received(await client.hear())).toEqual({});
  client.say(settings([Setting.INITIAL_WINDOW_SIZE, 1500]));
  expect(received(await client.hear())).toEqual({ 1: 500 });
});

test("who writes is told to wait until the client has read, or has gone", async () => {
  const client = await RawClient.greeted(undefined, [Setting.INITIAL_WINDOW_SIZE, 10]);
  client.say(headers(1));
  const [stream] = client.streams;
  stream?.respond(OK);
  expect([stream?.write(Buffer.alloc(10)), stream?.write(Buffer.alloc(5))]).toEqual([true, false]);
  const waits: string[] = [];
  stream?.drained().then(() => waits.push("read"));
  client.say(widen(1, 4));
  await client.hear();
  expect(waits).toEqual([]);
  client.say(widen(1, 1));
  await client.hear();
  expect([waits, stream?.write(Buffer.alloc(5))]).toEqual([["read"], false]);
  stream?.drained().then(() => waits.push("gone"));
  client.leave();
  await client.hear();
  expect([waits, client.connection.sender.waitingBytes]).toEqual([["read", "gone"], 0]);
});

test("a client that reads nothing has little in its socket, whatever its windows", async () => {
  const bytes = 4 * MAX_SOCKET_BYTES;
  const client = await RawClient.greeted(answering(bytes), [Setting.INITIAL_WINDOW_SIZE, 2 ** 31 - 1]);
  client.reads = false;
  client.say(widen(0, 2 ** 30), headers(1), headers(3));
  let heard = await client.hear();
  expect(client.connection.output.unsent).toBeLessThan(MAX_SOCKET_BYTES + 2 * WHOLE_FRAME);
  expect(client.connection.sender.waitingBytes).toBeGreaterThan(2 * bytes - MAX_SOCKET_BYTES - 2 * WHOLE_FRAME);
  client.reads = true;
  while (client.connection.sender.waitingBytes > 0) heard = [...heard, ...(await client.hear())];
  expect(received([...heard, ...(await client.hear())])).toEqual({ 1: bytes, 3: bytes });
});

test("a client may send more once what it has sent is used", async () => {
  const client = await RawClient.greeted((stream) => stream.receive(() => undefined));
  client.say(headers(1, REQUEST, 0));
  const pieces = STREAM_WINDOW / WHOLE_FRAME;
  const sent = data(1, Buffer.alloc(WHOLE_FRAME));
  for (let i = 0; i < pieces; i++) client.say(sent);
  expect(await client.hear()).toEqual([]);
  client.streams[0]?.used(STREAM_WINDOW / 2);
  const [more] = await client.hear();
  expect([more?.type, more?.stream, more?.payload.readUInt32BE()]).toEqual([8, 1, STREAM_WINDOW / 2]);
  for (let i = 0; i < pieces / 2; i++) client.say(sent);
  expect(await client.hear()).toEqual([]);
  client.say(data(1, Buffer.of(1)));
  expect(await client.resets()).toEqual([[1, ErrorCode.FLOW_CONTROL_ERROR]]);
});

test("what is thrown away counts as used, and padding, too", async () => {
  const client = await RawClient.greeted((stream) => stream.id === 1 && stream.receive(() => undefined));
  client.say(headers(1, REQUEST, 0), headers(3, REQUEST, 0));
  const padded = Buffer.alloc(WHOLE_FRAME);
  padded[0] = 255;
  const frames = CONNECTION_WINDOW / WHOLE_FRAME;
  let more = 0;
  for (let i = 0; i < 4 * frames; i++) {
    client.say(frame(FrameType.DATA, Flag.PADDED, 3, padded));
    if (i % 32 === 31)
      for (const { payload, stream } of await client.hear()) if (stream === 0) more += payload.readUInt32BE();
  }
  expect(more).toBe(4 * CONNECTION_WINDOW);
});

test("more than the windows of a connection allow ends it", async () => {
  const client = await RawClient.greeted((stream) => stream.receive(() => undefined));
  const streams = CONNECTION_WINDOW / STREAM_WINDOW;
  const sent = data(0, Buffer.alloc(WHOLE_FRAME));
  for (let id = 1; id < 2 * streams; id += 2) {
    client.say(headers(id, REQUEST, 0));
    sent.writeUInt32BE(id, 5);
    for (let i = 0; i < STREAM_WINDOW / WHOLE_FRAME; i++) client.say(sent);
  }
  expect(await client.hear()).toEqual([]);
  client.say(headers(99, REQUEST, 0), data(99, Buffer.of(1)));
  expect(await client.goodbye()).toBe(ErrorCode.FLOW_CONTROL_ERROR);
});

test("an answer that is sent at once takes two frames, or as many as its client takes", async () => {
  const answer = (stream: Http2Stream) => stream.answer(OK, Buffer.alloc(20));
  const client = await RawClient.greeted(answer, [Setting.INITIAL_WINDOW_SIZE, 20]);
  client.say(headers(1));
  const isLast = async () => (await client.hear()).map(({ flags }) => (flags & Flag.END_STREAM) !== 0);
  expect(await isLast()).toEqual([false, true]);
  client.say(settings([Setting.INITIAL_WINDOW_SIZE, 15]), headers(3));
  expect(received(await client.hear())).toEqual({ 3: 15 });
  client.say(widen(3, 5));
  expect(await isLast()).toEqual([false, true]);
});

test("bytes are used once, whoever says so", async () => {
  const client = await RawClient.greeted((stream) => stream.receive(() => undefined));
  const size = 50 * WHOLE_FRAME;
  for (const id of [1, 3, 5, 7]) {
    client.say(headers(id, REQUEST, 0), ...Array.from({ length: 50 }, () => data(id, Buffer.alloc(WHOLE_FRAME))));
  }
  for (const stream of client.streams) {
    stream.end(OK);
    stream.used(size);
  }
  const frames = await client.hear();
  const updates = frames.filter(({ stream, type }) => type === FrameType.WINDOW_UPDATE && stream === 0);
  const more = updates.reduce((sum, { payload }) => sum + payload.readUInt32BE(), 0);
  expect(more).toBeGreaterThan(CONNECTION_WINDOW / 2);
  expect(more).toBeLessThanOrEqual(4 * size);
});
