/** A replica that is alone starts with edited code under `development`, and migrates without `previous`. */

import { expect, it } from "vitest";
import { defineMachine, type Machine } from "../../../../host/index.js";
import { durableJournal, type Ledger, ledgers } from "../machines.js";
import { Deployment } from "../upgrades/deployment.js";

const DEVELOPMENT = { development: true };

function counter(step: number, more = {}) {
  return defineMachine({
    name: "counter",
    initial: () => ({ count: 0 }),
    commands: { add: (state) => (state.count += step) },
    queries: { count: (state) => state.count },
    ...more,
  });
}

it.each([
  ["another outcome", counter(10), 10, 'ran command "add" again'],
  ["a removed command", counter(1, { commands: { other: () => 0 } }), 0, 'skipped command "add"'],
  ["a new version", counter(10, { version: 2, migrate: (old: unknown) => old }), 10, "may have changed"],
])("after a crash, development accepts %s, and says so once", async (_, edited, count, notice) => {
  const cluster = new Deployment(1);
  await cluster.start(counter(1), 1);
  await cluster.command(1, "add");
  await cluster.crash(1);
  await expect(cluster.start(edited, 1)).rejects.toThrow('command "add"');
  for (const options of [DEVELOPMENT, DEVELOPMENT, {}]) {
    await cluster.start(edited, 1, options);
    expect(await cluster.queryAll("count")).toEqual([count]);
    await cluster.crash(1);
  }
  expect(cluster.notices.filter((message) => message.includes(notice))).toHaveLength(1);
});

it("development keeps the history after a clean stop, and previous may go at once", async () => {
  const cluster = new Deployment(1);
  await cluster.start(counter(1), 1, DEVELOPMENT);
  await cluster.command(1, "add");
  await cluster.stop(1);
  await cluster.start(counter(10, { version: 2, previous: counter(5) }), 1, DEVELOPMENT);
  await cluster.crash(1);
  await cluster.start(counter(100, { version: 2 }), 1, DEVELOPMENT);
  expect(await cluster.command(1, "add")).toBe(101);
  expect(cluster.told).not.toContain("history");
});

it("development is refused on a directory whose cluster has grown, and changes no outcome there", async () => {
  const cluster = new Deployment(1);
  await cluster.start(counter(1), 1);
  await cluster.command(1, "add");
  await cluster.start(counter(1), 2, { contact: 1 });
  await cluster.crash(1);
  await expect(cluster.start(counter(10), 1, DEVELOPMENT)).rejects.toThrow("is alone");
  await cluster.start(counter(1), 1);
  expect(await cluster.command(1, "add")).toBe(2);
});

/** A durable journal with one line. Member 1 is stopped. Each later version adds a line as its migration. */
async function stoppedJournal(size: number, hasSnapshot: boolean) {
  const [cluster, files, calls] = [new Deployment(size), ledgers(), [] as string[]];
  const first = durableJournal(files, calls) as Machine;
  const later = (version: number): Machine => ({
    ...first,
    version,
    migrate(store, from) {
      (store as { added: string[] }).added.push(`${from} to ${version}`);
      return store;
    },
  });
  await cluster.startAll(first);
  if (hasSnapshot) await cluster.settle(cluster.member(1).node.snapshot());
  await cluster.command(1, "add", "a");
  await cluster.crash(1);
  calls.length = 0;
  const loseStore = () => Object.assign(files(1), { index: 0, lines: [] } satisfies Ledger);
  return { calls, cluster, first, later, loseStore };
}

it.each([false, true])(
  "a store migrates without previous, and is rebuilt without old commands (snapshot: %s)",
  async (hasSnapshot) => {
    const { calls, cluster, later, loseStore } = await stoppedJournal(1, hasSnapshot);
    for (const version of [2, 4]) {
      expect((await cluster.start(later(version), 1)).version).toBe(version);
      await cluster.crash(1);
    }
    loseStore();
    await cluster.start(later(4), 1);
    expect(await cluster.queryAll("lines")).toEqual([["a", "1 to 2", "2 to 4"]]);
    expect(calls).not.toContain("1 adds a");
  },
);

it.each([false, true])("a store that lacks commands needs previous (snapshot: %s)", async (hasSnapshot) => {
  const { calls, cluster, first, later, loseStore } = await stoppedJournal(1, hasSnapshot);
  loseStore();
  await expect(cluster.start(later(2), 1)).rejects.toThrow("give its machine as previous");
  expect(calls).not.toContain("1 adds a");
  await cluster.start({ ...later(2), previous: first }, 1);
  expect(await cluster.queryAll("lines")).toEqual([["a", "1 to 2"]]);
});

it.each([false, true])("a member of a cluster needs previous (snapshot: %s)", async (hasSnapshot) => {
  const { cluster, later } = await stoppedJournal(3, hasSnapshot);
  await cluster.start(later(2), 1).catch((error) => cluster.failures.push(error));
  await cluster.until(() => cluster.failures.length > 0);
  expect(cluster.failures[0]?.message).toContain("give its machine as previous");
});

it("a failed migration fails the start, and both the old program and a corrected one still start", async () => {
  const { cluster, first, later } = await stoppedJournal(1, false);
  const broken = { ...later(2), migrate: () => Promise.reject(new Error("a typo")) };
  await expect(cluster.start(broken, 1)).rejects.toThrow("a typo");
  await cluster.start(first, 1);
  await cluster.roll(later(2), 1);
  expect(await cluster.queryAll("lines")).toEqual([["a", "1 to 2"]]);
});
