/** Reads of the world outside the state: their effect decides, and the message names the one that matters. */

import { execFileSync } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { hostname } from "node:os";
import { json } from "node:stream/consumers";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { type CommandContext, defineDurableMachine, defineMachine } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";
import { CallEnvironment, within } from "../../../sim/simulate/environment/environment.js";
import { intercepted } from "../../../sim/simulate/environment/sources.js";
import { withTieBreaker } from "../../../sim/simulate/environment/sql-ties.js";
import { BRIEF, failureOf, keeper, none } from "./support.js";

type Compute = (context: CommandContext) => unknown;

const generate = { keep: none };
const logLine = () => `${Date.now()} ${process.pid} ${Math.random()} ${new Date(0).getHours()} ${process.hrtime()}`;
const logged = (compute: Compute) => keeper((context) => [logLine(), compute(context), logLine()][1]);

describe("a read", () => {
  it("without an effect passes", async () => {
    const machine = logged(({ now }) => [new Date(now), Date.parse("2030-01-01T10:00+02:00"), "a".localeCompare("b")]);
    await simulate(machine, { ...BRIEF, generate });
  });

  it.each<[string, Compute]>([
    ["Math.random()", () => Math.random() < 1e-7],
    ["Math.random()", () => Math.random() > 1 - 1e-7],
    ["crypto.randomInt()", () => randomInt(1e6) === 0],
    ["crypto.randomBytes()", () => randomBytes(4).toString("hex")],
    ["Date.now()", () => Date.now() > Date.UTC(2100, 0)],
    ["Date.now()", ({ random }) => random() < 1e-3 && Date.now()],
    ["performance.now()", () => [0, 1].map(() => performance.now()).reduce((start, end) => end - start) > 500],
    ["new Date()", () => new Date().toISOString().startsWith("2027-11")],
    ["process.uptime()", () => Math.abs(process.uptime() - 200) < 100],
    ["os.hostname()", () => hostname()],
    ["os.hostname()", () => hostname().split("-")[0]],
    ["the time zone in getDay()", ({ now }) => new Date(now).getDay() === 0],
    ["the time zone in new Date(year, month)", () => new Date(2030, 0)],
    ["the time zone in Date.parse()", () => Date.parse("2030-01-01T10:00")],
    ["the time zone in Intl.DateTimeFormat()", ({ now }) => new Intl.DateTimeFormat("en").format(now)],
    ["the locale in toLocaleString()", () => (1.5).toLocaleString()],
    ["the locale in localeCompare()", () => "ä".localeCompare("z")],
  ])("of %s is named among harmless ones", async (source, compute) => {
    const { message, rule } = await failureOf(simulate(logged(compute), { generate }));
    expect(rule).toBe("determinism");
    expect(message).toContain(`command "keep" reads ${source}, which`);
    expect(message).toMatch(/\n {2}at (?!logLine).*environment\.long\.test\.ts:\d+/);
  });

  it("is not blamed for a variable of the module", async () => {
    let count = 0;
    const { message } = await failureOf(
      simulate(
        logged(() => count++),
        { generate },
      ),
    );
    expect(message).toContain("a variable of the module");
  });

  it("that fills a pool is named beside the variable", async () => {
    const pool = new Uint8Array(999);
    let used = 0;
    const machine = keeper(() => {
      if (used++ % pool.length === 0) pool.set(randomBytes(pool.length));
      return pool[used % pool.length];
    });
    const { message } = await failureOf(simulate(machine, { generate }));
    expect(message).toMatch(/a variable of the module.*reads crypto\.randomBytes\(\)/s);
  });

  it("that only a snapshot shows is found", async () => {
    const open = () => ({ index: 0, year: 0 });
    const machine = defineDurableMachine({
      name: "stored",
      open,
      appliedIndex: ({ index }) => index,
      async transaction(store, index, apply) {
        await apply();
        store.index = index;
      },
      snapshot: (store) => [Buffer.from(JSON.stringify(store))],
      restore: async (_, snapshot) => (await json(snapshot)) as ReturnType<typeof open>,
      commands: { keep: (store) => void Object.assign(store, { year: new Date().getUTCFullYear() }) },
    });
    expect((await failureOf(simulate(machine, { ...BRIEF, generate }))).message).toContain("reads new Date()");
  });

  it("does not hide a variable of the module that changes once", async () => {
    const seen = new Set<number>();
    const machine = keeper(() => [Date.now(), seen.has(1), seen.add(1)][1]);
    expect((await failureOf(simulate(machine, { generate }))).message).toContain("a variable of the module");
  });

  it("of a setting that all members share passes", async () => {
    await simulate(
      keeper(({ now }) => new Date(now).getDay()),
      { ...BRIEF, generate, alike: ["timeZone"] },
    );
  });
});

it.each([
  [2, "America/Los_Angeles", [2, 10], [10, 3]],
  [3, "Pacific/Chatham", [3, 7], [8, 29]],
])("member %i has the dates of a process in %s, around both changes of summer time", async (member, TZ, ...days) => {
  const sample = (changes: number[][]) =>
    changes.flatMap(([month = 0, day]) =>
      Array.from({ length: 24 }, (_, quarter) => {
        const date = new Date(2030, month, day, 0, quarter * 15);
        const texts = [String(date).split(" (")[0], date.toLocaleString("en-GB"), Date.parse(date.toDateString())];
        return [date.getTime(), date.getHours(), date.getTimezoneOffset(), texts, date.setDate(date.getDate() + 1)];
      }),
    );
  const real = execFileSync(process.execPath, ["-p", `JSON.stringify((${sample})(${JSON.stringify(days)}))`], {
    env: { ...process.env, TZ },
  });
  const environment = new CallEnvironment({ alike: [] }, { member, caller: "", now: 0, seed: 0 });
  expect(await intercepted(async () => within(environment, () => sample(days)))).toEqual(JSON.parse(String(real)));
});

it("a timer in local time fails, unless members share their zone", async () => {
  const closing = (setHours: "setHours" | "setUTCHours") =>
    defineMachine({
      name: "till",
      initial: () => ({ opened: Date.UTC(2030, 0) }),
      commands: { close: (state, _: undefined, { now }) => (state.opened = now) },
      due: { close: ({ opened }) => new Date(opened)[setHours](24, 0, 0, 0) },
    });
  const { message } = await failureOf(simulate(closing("setHours"), BRIEF));
  expect(message).toMatch(/due\.close reads the time zone in setHours\(\).*\n {2}at .*environment\.long\.test\.ts/);
  await simulate(closing("setHours"), { ...BRIEF, alike: ["timeZone"] });
  await simulate(closing("setUTCHours"), BRIEF);
});

it.each([
  "SELECT a FROM t ORDER BY max(a, b) DESC -- limit^",
  "select 'order by', a from t order by :limit, [limit] ^limit 1;",
  "DELETE FROM t WHERE a = (SELECT a FROM t ORDER BY b^) RETURNING (SELECT a FROM t ORDER BY b)",
  "SELECT rank() OVER (ORDER BY a), (SELECT a FROM t ORDER BY b) FROM t WINDOW w AS (ORDER BY b) ORDER BY 1^;",
  "SELECT a IS DISTINCT FROM b, (SELECT a FROM t ORDER BY b) FROM t ORDER BY a IS NOT DISTINCT FROM b^",
  "SELECT a FROM t WHERE b = 'create user' ORDER BY a^",
  "/* No mark. */ create view v AS SELECT a FROM t ORDER BY a",
])("ties are broken at the mark: %s", (sql) => {
  expect(withTieBreaker(sql.replace("^", ""), "id")).toBe(sql.replace("^", "\n, id "));
});

it("fake timers stop neither a run nor a budget, and stay as they were", async () => {
  vi.useFakeTimers({
    now: 5,
    toFake: ["Date", "performance", "hrtime", "setTimeout", "setImmediate", "queueMicrotask"],
  });
  onTestFinished(() => void vi.useRealTimers());
  const fakes = [Date, setTimeout, queueMicrotask];
  const dated = keeper(({ now }) => new Date(now));
  expect((await simulate(dated, { generate, members: 1, seconds: 0.05 })).commands).toBeGreaterThan(0);
  expect(
    (
      await failureOf(
        simulate(
          keeper(() => performance.now()),
          { generate },
        ),
      )
    ).rule,
  ).toBe("determinism");
  expect([Date, setTimeout, queueMicrotask, Date.now()]).toEqual([...fakes, 5]);
});
