/** Backpressure: the limits on slow readers. */

import { PassThrough } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryBudget } from "../../../../host/base/memory-budget.js";
import { TimeSlicer } from "../../../../host/base/time-slicer.js";
import { SYSTEM_RUNTIME } from "../../../../host/server/environment/runtime.js";
import { Outbox, SLOW_READER_MS, STALLED_READER_MS, sendPieces } from "../../../../host/server/net/backpressure.js";
import { requestInProcess } from "../../../../host/server/net/http/in-process.js";
import type { RequestHandler } from "../../../../host/server/net/http/message.js";

const MIB = 1 << 20;

function stalled(budget: MemoryBudget, bytes: number) {
  const sink = new PassThrough();
  const outbox = new Outbox(sink, { budget, runtime: SYSTEM_RUNTIME }, () => sink.destroy());
  outbox.write(Buffer.alloc(bytes));
  return { outbox, sink };
}

function stopTime(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
}

test("slow readers are charged, and those that do not fit are disconnected", async () => {
  stopTime();
  const budget = new MemoryBudget(4 * MIB);
  const readers = [1, 2, 3, 4].map(() => stalled(budget, MIB));
  expect(budget.held).toBe(0);
  vi.advanceTimersByTime(SLOW_READER_MS);
  expect([budget.held, ...readers.map(({ sink }) => sink.destroyed)]).toEqual([3 * MIB, false, false, false, true]);
  readers[0]?.sink.resume();
  await readers[0]?.outbox.drained();
  expect(budget.held).toBe(2 * MIB);
});

test("a stalled reader loses its response and its reservation, unless it holds little", () => {
  stopTime();
  const budget = new MemoryBudget();
  const readers = [stalled(budget, MIB), stalled(budget, 32 << 10)];
  vi.advanceTimersByTime(SLOW_READER_MS + STALLED_READER_MS);
  expect([budget.held, ...readers.map(({ sink }) => sink.destroyed)]).toEqual([0, true, false]);
});

test("a response whose next piece fails is broken off", async () => {
  function* broken() {
    yield "begin";
    throw new Error("lost");
  }
  const failures: unknown[] = [];
  const handler: RequestHandler = (_, response) =>
    void sendPieces(response, broken()).catch((error) => failures.push(error));
  await expect(requestInProcess(handler, { method: "GET", url: "/" }, new TimeSlicer())).rejects.toThrow("broken off");
  expect(failures).toEqual([new Error("lost")]);
});
