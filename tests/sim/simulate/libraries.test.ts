/** Real libraries that read clocks in a command, without an effect on the state. */

import { LRUCache } from "lru-cache";
import { pino } from "pino";
import { Histogram, Summary } from "prom-client";
import { expect, it } from "vitest";
import { simulate } from "../../../sim/index.js";
import { BRIEF, failureOf, keeper, none } from "./support.js";

const OPTIONS = { ...BRIEF, members: 3, generate: { keep: none } };
const METRIC = { name: "seconds", help: "seconds", labelNames: ["kind"], registers: [] };
const WINDOW = { ...METRIC, maxAgeSeconds: 3600, ageBuckets: 2 };

it("pino passes", async () => {
  const log = pino({}, { write: none });
  expect(
    (
      await simulate(
        keeper(() => log.info("kept")),
        OPTIONS,
      )
    ).warnings,
  ).toEqual([]);
});

it("lru-cache passes as a memo, and fails as a memory", async () => {
  const cache = new LRUCache<number, number>({ max: 50, ttl: 1e6, memoMethod: (key) => key * 2 });
  const memo = keeper(({ index }) => cache.memo(index % 20));
  expect((await simulate(memo, OPTIONS)).warnings).toEqual([]);
  const memory = keeper(({ index }) => [cache.has(-index), cache.memo(-index)]);
  expect((await failureOf(simulate(memory, OPTIONS))).message).toContain("state.value[0]");
});

it.each([
  ["Histogram", new Histogram(METRIC)],
  ["Summary", new Summary(WINDOW)],
])("the timer of a %s fails only if the state keeps its time", async (_, metric) => {
  expect(
    (
      await simulate(
        keeper(() => void metric.startTimer()()),
        OPTIONS,
      )
    ).warnings,
  ).toEqual([]);
  const { message } = await failureOf(
    simulate(
      keeper(() => metric.startTimer()()),
      OPTIONS,
    ),
  );
  expect(message).toContain("reads process.hrtime()");
});

it("the window of a Summary does not follow the clocks of members or programs", async () => {
  const summary = new Summary({ ...WINDOW, percentiles: [1] });
  summary.observe({ kind: "a" }, 7);
  const observe = () => summary.observe({ kind: "a" }, 1);
  await simulate(keeper(observe), { ...OPTIONS, program: observe });
  expect((await summary.get()).values).toContainEqual({ labels: { kind: "a", quantile: 1 }, value: 7 });
});
