/** Backpressure: the memory of bodies and responses, and the limits on slow clients. */

import { PassThrough } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryBudget } from "../../../host/base/memory-budget.js";
import { TimeSlicer } from "../../../host/base/time-slicer.js";
import {
  Inbox,
  MAX_WAIT_MS,
  Outbox,
  SLOW_CLIENT_MS,
  STALLED_READER_MS,
  sendPieces,
} from "../../../host/http/backpressure.js";
import type { RequestHandler } from "../../../host/http/message.js";
import { requestInProcess } from "../../../host/port/net/http/in-process.js";
import { SYSTEM_RUNTIME } from "../../../host/port/runtime.js";

const MIB = 1 << 20;

/** A response whose client reads nothing until the test resumes it. */
class Response extends Outbox {
  constructor(
    budget: MemoryBudget,
    readonly client = new PassThrough(),
  ) {
    super(client, { budget, runtime: SYSTEM_RUNTIME });
  }

  get closed(): boolean {
    return this.client.destroyed;
  }

  destroy(): void {
    this.client.destroy();
  }
}

function stalled(budget: MemoryBudget, bytes: number): Response {
  const response = new Response(budget);
  response.write(Buffer.alloc(bytes));
  return response;
}

/** Lets time pass, and streams close. */
async function pass(ms: number): Promise<void> {
  await vi.advanceTimersByTimeAsync(ms);
  await new Promise(setImmediate);
}

function stopTime(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
}

test("a response is charged from its first byte until it is read, and is broken off if it does not fit", async () => {
  const budget = new MemoryBudget(4 * MIB);
  const readers = [1, 2, 3, 4].map(() => stalled(budget, MIB));
  expect([budget.held, ...readers.map(({ closed }) => closed)]).toEqual([3 * MIB, false, false, false, true]);
  readers[0]?.client.resume();
  await vi.waitFor(() => expect(budget.held).toBe(2 * MIB));
  for (const reader of readers) reader.destroy();
});

test("a stalled reader loses its response and its reservation, unless it holds little", async () => {
  stopTime();
  const budget = new MemoryBudget();
  const readers = [stalled(budget, MIB), stalled(budget, 64 << 10)];
  await pass(SLOW_CLIENT_MS + STALLED_READER_MS);
  expect([budget.held, ...readers.map(({ closed }) => closed)]).toEqual([64 << 10, true, false]);
});

test("large responses take turns, and stalled readers hold up the others for a moment, until they fill their share", async () => {
  stopTime();
  const budget = new MemoryBudget(8 * MIB);
  const begun: Response[] = [];
  for (let count = 0; count < 12; count++) {
    const response = new Response(budget);
    void Promise.resolve(response.retain(MIB)).then(() => {
      begun.push(response);
      response.write(Buffer.alloc(MIB));
    });
  }
  await pass(0);
  expect([begun.length, budget.held]).toEqual([2, 2 * MIB]);
  expect(new Response(budget).retain(32 << 10), "a small one does not queue").toBeUndefined();
  for (let second = 0; second < 15; second++) {
    await pass(SLOW_CLIENT_MS);
    expect(budget.held).toBeLessThanOrEqual(7 * MIB);
  }
  expect([begun.length, begun.filter(({ closed }) => !closed).length]).toEqual([12, 5]);
});

test("a body gets room for its rest only after a part has arrived, and loses that if it stalls", async () => {
  stopTime();
  const budget = new MemoryBudget(8 * MIB);
  const inbox = () => new Inbox({ budget, runtime: SYSTEM_RUNTIME });
  const [announced, slow, steady, next] = [inbox(), inbox(), inbox(), inbox()];
  expect([announced.grow(100, 2 * MIB), budget.held]).toEqual([true, 100]);
  announced.release();
  expect([slow.grow(20_000, 2 * MIB), budget.held]).toEqual([true, 2 * MIB]);
  for (const arrived of [20_000, 100_000]) expect(steady.grow(arrived, MIB)).toBe(true);
  const room = next.grow(20_000, 2 * MIB);
  await pass(SLOW_CLIENT_MS - 1);
  expect(budget.waiting).toBe(1);
  await pass(1);
  expect([await room, budget.held]).toEqual([true, 3 * MIB + 20_000]);
  for (const one of [slow, steady, next]) one.release();
  expect(budget.held).toBe(0);
});

test("a body keeps its room if the node itself was too busy to read it", async () => {
  stopTime();
  const budget = new MemoryBudget();
  const runtime = { ...SYSTEM_RUNTIME, after: (ms: number, task: () => void) => SYSTEM_RUNTIME.after(2 * ms, task) };
  const inbox = new Inbox({ budget, runtime });
  await inbox.grow(20_000, MIB);
  await pass(2 * SLOW_CLIENT_MS);
  expect(budget.held).toBe(MIB);
  inbox.release();
});

test("a wait for room ends with its client, or after a time limit", async () => {
  stopTime();
  const budget = new MemoryBudget(8 * MIB);
  for (const transfer of [budget.transfer(), budget.transfer()]) await transfer.acquire(MIB);
  const gone = new Response(budget);
  const waits = [gone.retain(MIB), new Inbox({ budget, runtime: SYSTEM_RUNTIME }).grow(20_000, MIB)];
  gone.destroy();
  await waits[0];
  expect(budget.waiting).toBe(1);
  await pass(MAX_WAIT_MS);
  expect([await waits[1], budget.waiting]).toEqual([false, 0]);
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
