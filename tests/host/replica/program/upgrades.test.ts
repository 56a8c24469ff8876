/** Migrations that fail, and programs that go back. */

import { expect, it } from "vitest";
import { defineDurableMachine, defineMachine } from "../../../../host/index.js";
import { Deployment } from "./deployment.js";

type List = { items: string[] };
const push = ({ items }: List, item: string) => items.push(item);
const base = {
  name: "list",
  initial: (): List => ({ items: [] }),
  queries: { items: ({ items }: List) => items.join() },
};
const commands = { push, pop: ({ items }: List) => items.pop() };
const v1 = defineMachine({ ...base, commands });
const mark = (old: unknown): List => {
  push(old as List, "migrated");
  return old as List;
};
const markOrFail = (old: unknown): List => {
  if (mark(old).items.includes("bad")) throw new Error("a bad item");
  return old as List;
};
const broken = defineMachine({ ...base, commands, version: 2, previous: v1, migrate: markOrFail });
const corrected = defineMachine({ ...base, commands, version: 2, previous: v1, migrate: mark });
const thrice = <T>(value: T) => [value, value, value];

async function withBadItem(): Promise<Deployment> {
  const cluster = new Deployment(3);
  await cluster.startAll(v1);
  await cluster.command(1, "push", "bad");
  return cluster;
}

it("a failed migration leaves the old version running, the old program starts, and a corrected one goes through", async () => {
  const cluster = await withBadItem();
  await cluster.roll(broken, 1, 2, 3);
  expect(cluster.told).toContain("version 2 waits for members 2, 3");
  expect(cluster.told).toMatch(/migrate\(\) to version 2 .* a bad item/);
  await cluster.command(2, "push", "more");
  await cluster.crash(1);
  await cluster.roll(v1, 1);
  await cluster.roll(corrected, 1, 2);
  await cluster.sleep(2000);
  expect([cluster.versions, await cluster.queryAll("items")]).toEqual([thrice(1), thrice("bad,more")]);
  await cluster.roll(corrected, 3);
  expect([cluster.versions, await cluster.queryAll("items")]).toEqual([thrice(2), thrice("bad,more,migrated")]);
  expect(cluster.told.match(/has activated version 2/g)).toHaveLength(3);
  expect(cluster.failures).toEqual([]);
});

it("a migration goes through once a command has repaired the data, and no command gets between rehearsal and activation", async () => {
  const cluster = await withBadItem();
  await cluster.roll(broken, 1, 2, 3);
  await cluster.command(1, "pop");
  const calls: unknown[] = [];
  const leader = [...cluster.running.values()].find(({ isLeader }) => isLeader);
  for (let count = 0; count < 2000 && leader?.version === 1; count++) {
    calls.push(leader.commands[count % 3 === 0 ? "push" : "pop"]?.("bad"));
    await cluster.sleep(3);
  }
  await cluster.settle(Promise.all(calls));
  await cluster.queryAll("items");
  expect([cluster.versions, cluster.failures]).toEqual([thrice(2), []]);
});

it("a rehearsal leaves no trace in a store that undoes nothing", async () => {
  const file = { index: 0, items: ["bad"] };
  const define = (more: object) =>
    defineDurableMachine({
      name: "list",
      open: () => file,
      appliedIndex: ({ index }) => index,
      transaction: async (store, index, apply) => {
        await apply();
        store.index = index;
      },
      snapshot: (store) => [Buffer.from(JSON.stringify(store))],
      restore: async (store, pieces) => {
        for await (const piece of pieces) Object.assign(store, JSON.parse(Buffer.from(piece).toString()));
      },
      commands: {},
      ...more,
    });
  const [cluster, previous] = [new Deployment(1), define({})];
  await cluster.start(previous, 1);
  await cluster.roll(define({ version: 2, previous, migrate: markOrFail }), 1);
  expect([cluster.versions, file.items]).toEqual([[1], ["bad"]]);
  await cluster.roll(define({ version: 2, previous, migrate: mark }), 1);
  expect([cluster.versions, file.items]).toEqual([[2], ["bad", "migrated"]]);
});

it("a member whose code stands in for the active version can go back", async () => {
  const cluster = await withBadItem();
  await cluster.roll(defineMachine({ ...base, commands, version: 2, migrate: mark }), 3);
  await cluster.command(3, "push", "more");
  await expect(cluster.settle(cluster.member(3).node.snapshot())).rejects.toThrow("could not go back");
  await cluster.roll(v1, 3);
  expect(await cluster.queryAll("items")).toEqual(thrice("bad,more"));
});

it.each([0, 10])(
  "adding a command, going back and deploying again stops no member, with %i % of faults",
  async (faults) => {
    const cluster = await withBadItem();
    const extended = defineMachine({ ...base, commands: { ...commands, added: push } });
    await cluster.roll(extended, 1, 2, 3);
    await cluster.stop(1);
    await cluster.command(2, "added", "meanwhile");
    cluster.faults = faults;
    await cluster.roll(v1, 1);
    await cluster.until(() => cluster.told.match(/has withdrawn command "added"/g)?.[1]);
    await cluster.start(v1, 4, { contact: 2 });
    expect(await cluster.queryAll("items")).toEqual(Array(4).fill("bad,meanwhile"));
    cluster.faults = 0;
    await expect(cluster.command(2, "added", "early")).rejects.toThrow("not all members have it");
    await cluster.roll(extended, 1, 4);
    expect(await cluster.command(4, "added", "again")).toBe(3);
    expect(cluster.failures).toEqual([]);
  },
);
