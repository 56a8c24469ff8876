/** The trace of a write through the log, from the events that a leader sees. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { BasicTracerProvider, type ReadableSpan, ROOT_CONTEXT } from "#included/opentelemetry";
import { Span } from "../../../../host/server/tracing/span.js";
import { WriteTrail } from "../../../../host/server/tracing/write-trail.js";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

function trailOf() {
  const ended: ReadableSpan[] = [];
  const log = { committed: 0 };
  const trail = new WriteTrail({ committed: () => log.committed, roundTrip: () => 3 });
  const nothing = async () => undefined;
  const processor = {
    onStart: nothing,
    onEnd: (span: ReadableSpan) => ended.push(span),
    forceFlush: nothing,
    shutdown: nothing,
  };
  const tracer = new BasicTracerProvider({ spanProcessors: [processor] }).getTracer("test");
  const request = Span.ofRequest(tracer, ROOT_CONTEXT, "request", {}) ?? expect.unreachable();
  /** Each span with its length in ms. */
  const spans = () =>
    ended.map(({ duration: [seconds, ns], name, status: { message } }) => [
      name,
      Math.round(seconds * 1000 + ns / 1e6),
      ...(message ? [message] : []),
    ]);
  return { ended, log, request, spans, trail };
}

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

test("a slow disk, a slow link and a follower that says nothing can be told apart", async () => {
  const { ended, log, request, spans, trail } = trailOf();
  let settle: () => void = () => undefined;
  trail.proposed(request, 7, 2, new Promise<void>((resolve) => (settle = resolve)));
  await pass(1);
  trail.appended(7, 40);
  for (const follower of [2, 3]) trail.sent(follower, 6, 7);
  await pass(10);
  // A response to something before it, and one of an earlier term.
  trail.acknowledged(2, 2, 6);
  trail.acknowledged(2, 1, 7);
  expect(spans()).toEqual([["raft.batch", 1]]);
  trail.acknowledged(2, 2, 7);
  await pass(5);
  trail.synced(12);
  trail.durable(40);
  log.committed = 7;
  trail.look();
  await pass(2);
  settle();
  await pass(2000);
  expect(spans()).toEqual([
    ["raft.batch", 1],
    ["raft.replicate", 10],
    ["wal.sync", 12],
    ["wal.append", 15],
    ["raft.commit", 15],
    ["raft.apply", 2],
    ["raft.propose", 18],
    ["raft.replicate", 1017, "not acknowledged by then"],
  ]);
  expect(ended[1]?.attributes).toEqual({ "metalraft.follower": 2, "metalraft.line_ms": 3, "metalraft.disk_ms": 7 });
  expect(trail.isIdle).toBe(true);
});

test("a write without an outcome ends with the reason", async () => {
  const { request, spans, trail } = trailOf();
  trail.proposed(request, 7, 2, Promise.reject(new Error("the command was lost")));
  await pass(0);
  expect(spans()).toEqual([
    ["raft.batch", 0],
    ["raft.propose", 0, "the command was lost"],
  ]);
  expect(trail.isIdle).toBe(true);
});

test("only so many writes are followed at a time; of the others, the proposal is known", async () => {
  const { request, spans, trail } = trailOf();
  const settle: (() => void)[] = [];
  for (let index = 1; index <= 2000; index++) {
    trail.proposed(request, index, 1, new Promise<void>((resolve) => settle.push(resolve)));
  }
  trail.appended(1, 1);
  expect(spans()).toHaveLength(1024);
  trail.durable(1);
  for (const one of settle) one();
  await pass(0);
  expect(spans().filter(([name]) => name === "raft.propose")).toHaveLength(2000);
  expect(trail.isIdle).toBe(true);
});
