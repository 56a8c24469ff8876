/** Reads whose values a module keeps, and values that only a store holds. */

import { randomUUID } from "node:crypto";
import { json } from "node:stream/consumers";
import { runInThisContext } from "node:vm";
import { beforeEach, expect, it, vi } from "vitest";
import { defineDurableMachine, defineMachine } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";
import { BRIEF, exampleOf, failureOf, keeper, none } from "./support.js";

const OPTIONS = { ...BRIEF, generate: { keep: none } };
const FRAME = /reads (Math\.random|Date\.now)\(\).*\n {2}at .*cached-reads\.test\.ts:\d+/s;
const CACHED = /not when the call is repeated\n(.*node_modules.*\n)? {2}at .*cached-reads\.test\.ts:\d+/;
const ONLY_REPEATED = [expect.not.stringContaining("not when the call is repeated")];

const inLibrary = (name: string, source: string): (() => number) =>
  runInThisContext(source, `/app/node_modules/${name}/index.js`);

function lazyShard(): () => number {
  let salt: number | undefined;
  return () => {
    salt ??= Math.random();
    return Math.floor(salt * 8);
  };
}

/** It marks its cache as full before it reads. */
function once(read: () => number): () => number {
  let [isDone, value] = [false, 0];
  return () => {
    if (isDone) return value;
    isDone = true;
    value = read();
    return value;
  };
}

/** It has no view, query or digest, and its transactions begin asynchronously. */
function stored(keep: (store: { index: number; value: unknown }) => unknown) {
  const open = () => ({ index: 0, value: 0 as unknown });
  return defineDurableMachine({
    name: "stored",
    open,
    appliedIndex: ({ index }) => index,
    async transaction(store, index, apply) {
      await Promise.resolve().then(apply);
      store.index = index;
    },
    snapshot: (store) => [Buffer.from(JSON.stringify(store))],
    restore: async (_, snapshot) => (await json(snapshot)) as ReturnType<typeof open>,
    commands: { keep },
  });
}

beforeEach(() => {
  const spy = vi.spyOn(process, "emitWarning").mockImplementation(none);
  return () => spy.mockRestore();
});

const CACHES: Record<string, (use: (value: number) => unknown) => ReturnType<typeof simulate>> = {
  "a library"(use) {
    const shard = inLibrary("shards", "{ let salt; () => Math.floor((salt ??= Math.random()) * 8) }");
    return simulate(
      keeper(() => use(shard())),
      OPTIONS,
    );
  },
  "a command on a custom store"(use) {
    const shard = lazyShard();
    const machine = stored((store) => {
      store.value = use(shard());
    });
    return simulate(machine, OPTIONS);
  },
  "a library whose name only resembles a logger's"(use) {
    const shard = inLibrary("event-log", "{ let salt; () => Math.floor((salt ??= Math.random()) * 8) }");
    return simulate(
      keeper(() => use(shard())),
      OPTIONS,
    );
  },
  "a setup that sets its flag first"(use) {
    const year = once(() => new Date(Date.now()).getUTCFullYear());
    return simulate(
      keeper(() => use(year())),
      OPTIONS,
    );
  },
  "a command with scratch data"(use) {
    const [shard, scratch] = [lazyShard(), [] as number[]];
    return simulate(
      keeper(({ index }) => [scratch.push(index), use(shard()), scratch.splice(0)]),
      OPTIONS,
    );
  },
};

it.each(Object.entries(CACHES))("a cached read in %s fails by its effect, and else warns", async (_, run) => {
  const { message } = await failureOf(run((value) => value));
  expect(message).toMatch(FRAME);
  expect(message).toContain("It takes 1 command");
  expect((await run(none)).warnings).toEqual([expect.stringMatching(CACHED)]);
});

it("the warning marks a cached read that no trial reaches", async () => {
  const run = (read: () => number) =>
    simulate(
      stored(async () => void [await Promise.resolve(), read()]),
      OPTIONS,
    );
  expect((await run(lazyShard())).warnings).toEqual([expect.stringMatching(CACHED)]);
  expect((await run(() => Date.now())).warnings).toEqual(ONLY_REPEATED);
});

it.each<[string, () => boolean]>([
  ["slow", () => -performance.now() + performance.now() > 5],
  ["sampled", () => Math.random() < 0.01 && randomUUID().length > 0],
])("a read in %s calls is marked only if it is cached", async (_, isLogged) => {
  const run = (read: () => number) =>
    simulate(
      keeper(() => void (isLogged() && read())),
      { ...OPTIONS, members: 3 },
    );
  expect((await run(() => Date.now())).warnings).toEqual(ONLY_REPEATED);
  expect((await run(lazyShard())).warnings).toEqual([expect.stringMatching(CACHED)]);
});

it("a cached read in an async command fails by its effect before the first await", async () => {
  const shard = lazyShard();
  const machine = stored(async (store) => {
    store.value = await shard();
  });
  expect((await failureOf(simulate(machine, OPTIONS))).message).toContain("a result depends on it");
});

const OBSTACLES: Record<string, (more: { harmlessReads?: string[] }) => ReturnType<typeof simulate>> = {
  "calls are asynchronous"(more) {
    const shard = lazyShard();
    return simulate(
      stored(async () => [shard(), await null, shard()][2]),
      { ...OPTIONS, ...more },
    );
  },
  "the cache is marked"(more) {
    const luck = once(() => Math.random());
    return simulate(
      keeper(() => luck() > 0.999),
      { ...OPTIONS, ...more },
    );
  },
  "a call that interrupts another"(more) {
    const shard = lazyShard();
    let depth = 0;
    return simulate(
      keeper(() => [depth++, shard(), depth--]),
      { ...OPTIONS, ...more },
    );
  },
};

it.each(Object.entries(OBSTACLES))("a cached read fails until it is declared harmless, if %s", async (reason, run) => {
  const { message, rule } = await failureOf(run({}));
  expect(rule).toBe("determinism");
  expect(message).toMatch(FRAME);
  expect(message).toContain(`because ${reason}`);
  expect(message).toContain('add to harmlessReads: "Math.random() in cached-reads.test.ts"');
  expect((await run({ harmlessReads: ["Math.random() in cached-reads.test.ts"] })).warnings).toEqual([]);
});

it("a read that is declared harmless still fails by its effect", async () => {
  const harmlessReads = ["Math.random() in cached-reads.test.ts"];
  for (const read of [() => Math.random(), lazyShard()])
    expect((await failureOf(simulate(keeper(read), { ...OPTIONS, harmlessReads }))).message).toMatch(FRAME);
});

it("a value that each call reads, and only the first keeps, fails", async () => {
  let start: number | undefined;
  const machine = keeper(() => {
    const now = Date.now();
    start ??= now;
    return start;
  });
  expect((await failureOf(simulate(machine, OPTIONS))).message).toMatch(FRAME);
});

it("a deadline that equals the time of a log line passes", async () => {
  const machine = keeper(({ now }) => [Date.now(), now + 1009][1]);
  expect((await simulate(machine, OPTIONS)).warnings).toEqual(ONLY_REPEATED);
});

it("an occasional read in an async command only warns", async () => {
  let count = 0;
  const logProgress = () => Date.now();
  const { warnings } = await simulate(
    stored(async () => void (++count % 50 === 1 && logProgress())),
    OPTIONS,
  );
  expect(warnings).toEqual([expect.stringContaining('"Date.now() in logProgress"')]);
});

it("a setup that a trial finds half done only warns", async () => {
  const statistics: { start: number; calls: number }[] = [];
  const setUp = once(() => statistics.push({ start: Date.now(), calls: 0 }));
  const machine = keeper(() => void [setUp(), (statistics[0] as { calls: number }).calls++]);
  expect((await simulate(machine, OPTIONS)).warnings).toHaveLength(1);
});

it("a kept time that an async command compares with the clock passes", async () => {
  let logged = 0;
  const machine = stored(async () => {
    if (Date.now() - logged > 1000) logged = Date.now();
  });
  expect((await simulate(machine, OPTIONS)).runs).toBe(1);
});

it("a cached read on a rare path fails in front of a frequent one", async () => {
  const log = inLibrary("pino", "() => Date.now()");
  let start: number | undefined;
  const machine = keeper(({ index }) => {
    if (index === 200) start ??= Date.now();
    log();
    return index === 200 && new Date(start ?? 0).getUTCFullYear();
  });
  expect((await failureOf(simulate(machine, { ...OPTIONS, runs: 20 }))).message).toMatch(FRAME);
});

it("a read that only a migrated state causes is not cached", async () => {
  const commands = { keep: (state: { isOld: boolean }) => void (state.isOld && Math.random()) };
  const previous = defineMachine({ name: "aged", initial: () => ({ isOld: false }), commands });
  const machine = defineMachine({
    name: "aged",
    version: 2,
    previous,
    initial: () => ({ isOld: false }),
    migrate: () => ({ isOld: true }),
    commands,
  });
  expect((await simulate(machine, { ...OPTIONS, upgradeFrom: previous })).warnings).toEqual(ONLY_REPEATED);
});

it("a lazy setup that logs runs once", async () => {
  const log = inLibrary("pino", "() => Date.now()");
  const rules: number[] = [];
  await simulate(
    keeper(() => rules.length || rules.push(log())),
    OPTIONS,
  );
  expect(rules).toHaveLength(1);
});

it("a value that another command uses takes two calls", async () => {
  let salt: number | undefined;
  const commands = {
    fill() {
      salt ??= Math.random();
    },
    use: () => salt !== undefined && salt > 1 - 1e-7,
    idle: none,
  };
  const machine = defineMachine({ name: "salted", initial: () => ({}), commands });
  const failure = await failureOf(simulate(machine, { generate: { fill: none, use: none, idle: none } }));
  expect(exampleOf(failure)).toMatchObject([{ name: "fill" }, { name: "use" }]);
});

it("a derived value that only a snapshot shows is found", async () => {
  const machine = stored((store) => {
    store.value = new Date(Date.now()).getUTCFullYear();
  });
  expect((await failureOf(simulate(machine, OPTIONS))).message).toMatch(FRAME);
});
