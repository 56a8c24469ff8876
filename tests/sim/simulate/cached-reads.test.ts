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

const inLibrary = (name: string, source: string): (() => number) =>
  runInThisContext(source, `/app/node_modules/${name}/index.js`);

function lazyShard(): () => number {
  let salt: number | undefined;
  return () => {
    salt ??= Math.random();
    return Math.floor(salt * 8);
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
  "an async command on a custom store"(use) {
    const shard = lazyShard();
    const machine = stored(async (store) => {
      store.value = await use(shard());
    });
    return simulate(machine, OPTIONS);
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
  expect((await run(none)).warnings).toEqual([expect.stringMatching(FRAME)]);
});

it("a cached read that no trial reaches warns, and a repeated one does not", async () => {
  const run = (read: () => number) =>
    simulate(
      stored(async () => void [await Promise.resolve(), read()]),
      OPTIONS,
    );
  expect((await run(lazyShard())).warnings).toEqual([expect.stringMatching(FRAME)]);
  expect((await run(() => Date.now())).warnings).toEqual([]);
});

it("a cached read in a command that only a program calls warns", async () => {
  const { warnings } = await simulate(keeper(lazyShard()), {
    ...BRIEF,
    program: ({ commands }) => commands.keep(undefined),
  });
  expect(warnings).toEqual([expect.stringMatching(FRAME)]);
});

it.each<[string, () => boolean]>([
  ["slow", () => -performance.now() + performance.now() > 5],
  ["sampled", () => Math.random() < 0.01 && randomUUID().length > 0],
])("a read in %s calls warns only if it is cached", async (_, isLogged) => {
  const run = (read: () => number) =>
    simulate(
      keeper(() => void (isLogged() && read())),
      { ...OPTIONS, members: 3 },
    );
  expect((await run(inLibrary("pino", "() => Date.now()"))).warnings).toEqual([]);
  expect((await run(lazyShard())).warnings).toEqual([expect.stringMatching(FRAME)]);
});

it("the nesting of a trial raises no alarm", async () => {
  const shard = lazyShard();
  let depth = 0;
  await simulate(
    keeper(() => [depth++, shard(), depth--][2]),
    OPTIONS,
  );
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
