/** In a bundle, the clock and the randomness of JavaScript follow from the log. */

import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { type Machine, startReplica } from "../../../../host/index.js";
import { Pin } from "../../../../host/machine/pin.js";
import { ClusterVersion, rulesOf } from "../../../../host/replica/state/cluster-version.js";
import { listSource, Project } from "./project.js";

const newPin = () =>
  new Pin("secret", { index: 7, seedLow: 1, seedHigh: 2, time: 1000 }, rulesOf(ClusterVersion.PINNED));
const [TIME, FRACTION, UUID] = [1000, newPin().fraction("Math.random"), newPin().uuid("randomUUID")];

const PRELUDE = `import nodeCrypto, { randomUUID, webcrypto } from "node:crypto";
  import * as namespace from "crypto";
  import library from "library";
  const kept = { now: Date.now, random: Math.random, randomUUID };
  const { now: read } = Date, { random: draw } = globalThis.Math;
  class Stamp extends Date {}
  class Own { now = 5; #random = 6; random() { return this.#random; } }`;
const LIBRARY = `const { randomUUID } = require("crypto");
  module.exports = { id: () => randomUUID(), at: (root) => root.Date.now(), make: (Kind, ...args) => new Kind(...args) };`;

const FORMS: Record<string, unknown> = {
  "Date.now()": TIME,
  "+new Date": TIME,
  "new globalThis.Date().getTime()": TIME,
  "Date.parse(Date())": TIME,
  "kept.now()": TIME,
  "read()": TIME,
  'Date["now"]()': TIME,
  'Date["NOW".toLowerCase()]()': TIME,
  "+Reflect.construct(Date, [])": TIME,
  "+new Stamp()": TIME,
  "library.at(globalThis)": TIME,
  "+library.make(Date)": TIME,
  "+new (new Date(5).constructor)()": TIME,
  "Math.random()": FRACTION,
  "[0].map(kept.random)[0]": FRACTION,
  "draw()": FRACTION,
  "crypto.randomUUID()": UUID,
  "globalThis?.crypto.randomUUID()": UUID,
  "webcrypto.randomUUID()": UUID,
  "nodeCrypto.randomUUID()": UUID,
  "namespace.randomUUID()": UUID,
  "kept.randomUUID()": UUID,
  "library.id()": UUID,
  // These keep their meaning.
  "+library.make(Date, 5)": 5,
  'Math["MAX".toLowerCase()](4, 5)': 5,
  "+new Date(undefined)": Number.NaN,
  "new Date().constructor === Date && Date === globalThis.Date && new Stamp() instanceof Stamp": true,
  "Date.now === kept.now": true,
  "new Own().random() + new Own().now": 11,
  "((Date) => Date.now())({ now: () => 5 })": 5,
  "kept.missing?.clock.now": undefined,
  "(kept.now, { now: 5 }).now": 5,
  "+new ({ now: Date }).now(5)": 5,
  "(() => { const { clock: { now } } = { clock: { now: 5 } }; return now; })()": 5,
  'nodeCrypto.createHash("md5").digest("hex").length + nodeCrypto.getRandomValues(new Uint8Array(1)).length': 33,
};

const runCommand = ({ commands }: Machine, name: string) =>
  commands[name]?.({ items: [] }, undefined, undefined as never);

it("pins each form of a call, and changes nothing else", async () => {
  const globals = () => [Date, Date.now, Math.random, crypto.randomUUID, randomUUID];
  const before = globals();
  const commands = Object.keys(FORMS).map((form) => `${JSON.stringify(form)}: () => ${form}`);
  const source = `${PRELUDE} ${listSource("1").replace("commands: {", `commands: { ${commands.join()},`)}`;
  const { machine } = await new Project()
    .write({
      "src/machine.ts": source,
      "node_modules/library/index.js": LIBRARY,
      "node_modules/library/package.json": "{}",
    })
    .buildQuickly();
  for (const [form, expected] of Object.entries(FORMS)) {
    expect(
      machine.withPin?.(newPin(), () => runCommand(machine, form)),
      form,
    ).toBe(expected);
    const isPinned = [TIME, FRACTION, UUID].includes(expected as number);
    expect(Object.is(runCommand(machine, form), expected), form).toBe(!isPinned);
  }
  expect(machine.withPin?.(newPin(), globals)).toEqual(before);
});

it("draws this fraction in every release", () => {
  expect(FRACTION).toMatchInlineSnapshot(`0.6482878776385625`);
});

it("leaves code alone that needs no pin", async () => {
  const source = listSource("new Date(Date.UTC(2030)) instanceof Date && Math.max(items.now, 1)");
  const { bundle, machine } = await new Project().write({ "src/machine.ts": source }).buildQuickly();
  expect(machine.withPin).toBeUndefined();
  expect(machine.isEarlierBundle).toBe(false);
  expect(readFileSync(join(bundle, "machine.cjs"), "utf8")).toContain("Math.max(items.now, 1)");
});

describe("a replica", () => {
  const VALUES = "const values = () => [Date.now(), Math.random(), crypto.randomUUID()];";

  async function start({ bundle, machine }: { bundle: string; machine: Machine }, data?: string) {
    const replica = await startReplica(machine, { bundle, ...(data && { data }), onNotice() {} });
    onTestFinished(() => replica.stop());
    return replica;
  }

  it("replays initial, a command, a timer and a migration with the same values", async () => {
    const project = new Project();
    const build = (version: number) =>
      project
        .write({
          "src/machine.ts": `import { defineMachine } from "metalraft/replica"; ${VALUES}
            const add = ({ rows }) => void rows.push(values());
            export default defineMachine({ name: "rows", version: ${version}, initial: () => ({ rows: [values()] }), migrate: add,
              commands: { add, ring: add }, due: { ring: ({ rows }) => (rows.length === 2 ? 0 : undefined) },
              queries: { all: ({ rows }) => rows } });`,
        })
        .buildQuickly(`out-${version}`);
    const releases = [await build(1), await build(2)];
    let rows: unknown[] = [];
    for (const [at, count] of [3, 4, 4].entries()) {
      const replica = await start(releases[Math.min(at, 1)] as (typeof releases)[0], project.path("data"));
      if (at === 0) await replica.commands["add"]?.();
      await expect.poll(() => replica.queries["all"]?.(), { timeout: 60_000 }).toHaveLength(count);
      const all = (await replica.queries["all"]?.()) as unknown[];
      expect(all.slice(0, rows.length)).toEqual(rows);
      rows = all;
      // Without the snapshot of a clean stop.
      await replica.node.stop();
      await replica.stop();
    }
    expect(new Set(rows.flatMap((row) => (row as unknown[]).slice(1))).size).toBe(8);
  });

  it("pins a command across its awaits, but not the code that runs beside it or after it", async () => {
    const built = await new Project()
      .write({
        "src/machine.ts": `import { defineDurableMachine } from "metalraft/replica";
          const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
          const beside = [];
          let isAwaiting = false, later;
          setInterval(() => isAwaiting && beside.push(Date.now()), 1).unref();
          export default defineDurableMachine({
            name: "awaits", open: () => ({ index: 0 }), appliedIndex: ({ index }) => index,
            async transaction(store, index, apply) { await apply(); store.index = index; },
            *snapshot() {}, restore() {},
            commands: {
              async wait(_, __, { now }) {
                await sleep(5);
                isAwaiting = true;
                while (beside.length === 0) await sleep(1);
                isAwaiting = false;
                later = sleep(5).then(() => Date.now() - Math.floor(now));
                return [Date.now() - Math.floor(now), beside[0] - Math.floor(now)];
              },
              lazy: (_, __, { now }) => ({ then: (resolve) => resolve(sleep(5).then(() => Date.now() - Math.floor(now))) }),
            },
            queries: { later: () => later },
          });`,
      })
      .buildQuickly();
    const { commands, queries } = await start(built, new Project().path("data"));
    const [own, beside] = ((await commands["wait"]?.()) ?? []) as number[];
    expect([own, await commands["lazy"]?.()]).toEqual([0, 0]);
    expect([beside, await queries["later"]?.()]).not.toContain(0);
  });
});
