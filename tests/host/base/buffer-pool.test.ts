/** Long buffers that are used again. */

import { expect, onTestFinished, test, vi } from "vitest";
import { BufferPool, IDLE_MS } from "../../../host/base/buffer-pool.js";
import { encodeFrame, FrameDecoder } from "../../../host/transport/tcp/frame.js";
import { SendQueue } from "../../../host/transport/tcp/send-queue.js";

const LONG = 300_000;

test("a buffer has one user at a time, and is released when nobody has needed any for a while", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const buffers = new BufferPool();
  const first = buffers.take(LONG);
  buffers.give(first.subarray(1));
  const [second, third] = [buffers.take(LONG + 1), buffers.take(LONG)];
  expect([second.length, second.buffer === first.buffer, third.buffer === first.buffer]).toEqual([
    LONG + 1,
    true,
    false,
  ]);
  buffers.give(second);
  vi.advanceTimersByTime(IDLE_MS);
  expect(buffers.take(LONG).buffer === first.buffer).toBe(false);
});

test("long messages take no new memory each, on either side of a connection", () => {
  const used = new Set<ArrayBufferLike>();
  const queue = new SendQueue(10, 1 << 20);
  const received: number[] = [];
  const decoder = new FrameDecoder(LONG, (_, payload) => {
    used.add(payload.buffer);
    received.push(payload.every((byte) => byte === payload[0]) ? (payload[0] ?? -1) : -1);
  });
  const numbers = Array.from({ length: 20 }, (_, number) => number);
  for (const number of numbers) {
    const message = new Uint8Array(LONG).fill(number);
    queue.push(2, message);
    const batch = queue.take() ?? expect.unreachable();
    used.add(batch.bytes.buffer);
    expect(Buffer.compare(batch.bytes, encodeFrame(2, message))).toBe(0);
    for (let at = 0; at < batch.bytes.length; at += 65_536) decoder.push(batch.bytes.subarray(at, at + 65_536));
    queue.recycle(batch);
  }
  expect(received).toEqual(numbers);
  expect(used.size).toBeLessThanOrEqual(3);
});
