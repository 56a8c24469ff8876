/** The export of spans when the collector is slow, out of reach, or refuses them. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { BasicTracerProvider, ExportResultCode, type SpanExporter } from "#included/opentelemetry";
import { CountingProcessor } from "../../../../host/server/tracing/exporter.js";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

/** Long enough for every pause. Nodes of other files, whose processes these tests share, may set alarms without end. */
const timePasses = () => vi.advanceTimersByTimeAsync(60_000);

/** A processor whose collector takes spans when `deliver` resolves, and refuses them when it rejects. */
function processorFor(deliver: (spans: number) => Promise<unknown>) {
  const troubles: (string | undefined)[] = [];
  const exporter: SpanExporter = {
    export: (spans, done) =>
      void deliver(spans.length).then(
        () => done({ code: ExportResultCode.SUCCESS }),
        (error: Error) => done({ code: ExportResultCode.FAILED, error }),
      ),
    shutdown: async () => undefined,
  };
  const processor = new CountingProcessor(exporter, (reason) => troubles.push(reason));
  const tracer = new BasicTracerProvider({ spanProcessors: [processor] }).getTracer("test");
  const record = (count: number) => {
    for (let i = 0; i < count; i++) tracer.startSpan("span").end();
  };
  return { processor, record, troubles };
}

test("spans are sent in batches", async () => {
  const sizes: number[] = [];
  const { processor, record } = processorFor(async (spans) => sizes.push(spans));
  record(3);
  expect(sizes).toEqual([]);
  await timePasses();
  record(600);
  await timePasses();
  expect(sizes).toEqual([3, 256, 256, 88]);
  expect(processor.stats).toEqual({ exported: 603, dropped: 0 });
});

test("a collector that never responds costs bounded memory, and does not keep the node from stopping", async () => {
  const deliver = vi.fn(() => new Promise(() => undefined));
  const { processor, record } = processorFor(deliver);
  record(10_000);
  expect(processor.stats).toEqual({ exported: 0, dropped: 10_000 - 4096 });
  expect(deliver).toHaveBeenCalledOnce();
  await Promise.all([processor.shutdown(), timePasses()]);
  expect(processor.stats.dropped).toBe(10_000);
});

test("a collector that is too slow is reported once, and again when it keeps up", async () => {
  const { processor, record, troubles } = processorFor(async () => undefined);
  record(5000);
  await timePasses();
  expect(troubles).toEqual(["it takes them more slowly than they come", undefined]);
  expect(processor.stats).toEqual({ exported: 4096, dropped: 5000 - 4096 });
});

test("a collector that is given up at the end is named as the reason", async () => {
  let fail: (error: Error) => void = () => undefined;
  const { processor, record, troubles } = processorFor(() => new Promise((_, reject) => (fail = reject)));
  record(3);
  await Promise.all([processor.shutdown(), timePasses()]);
  fail(new Error("socket hang up"));
  await timePasses();
  expect(troubles).toEqual(["it had not taken the last ones when the node stopped"]);
  expect(processor.stats).toEqual({ exported: 0, dropped: 3 });
});

test("a collector that is down is reported while the SDK retries, and gets what waited when it is back", async () => {
  let comeBack: (value?: unknown) => void = () => undefined;
  const back = new Promise((resolve) => (comeBack = resolve));
  const { processor, record, troubles } = processorFor(() => back);
  record(300);
  await timePasses();
  expect(troubles).toEqual([expect.stringContaining("out of reach")]);
  comeBack();
  await timePasses();
  expect(troubles.slice(1)).toEqual([undefined]);
  expect(processor.stats).toEqual({ exported: 300, dropped: 0 });
});

test("spans that a collector refuses are counted as dropped", async () => {
  const deliver = vi.fn(async () => undefined).mockRejectedValueOnce(new Error("Bad Request"));
  const { processor, record, troubles } = processorFor(deliver);
  for (const count of [5, 3]) {
    record(count);
    await timePasses();
  }
  expect(processor.stats).toEqual({ exported: 3, dropped: 5 });
  expect(troubles).toEqual(["Bad Request", undefined]);
});
