/** Migrations that fail, and programs that go back. */

import { expect, it, onTestFinished, vi } from "vitest";
import { sleep } from "../../../../host/base/runtime.js";
import { defineDurableMachine, defineMachine } from "../../../../host/index.js";
import { IdentityMonitor } from "../../../../host/node/monitors/identity-monitor.js";
import { Rehearsals } from "../../../../host/replica/upgrades/rehearsals.js";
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

/** For one process. Its migration passes the rehearsal, and fails at the activation. */
function flaky(onFailure = () => {}) {
  let calls = 0;
  const migrate = (old: unknown) => {
    if (++calls === 1) return mark(old);
    onFailure();
    return markOrFail(old);
  };
  return defineMachine({ ...base, commands, version: 2, previous: v1, migrate });
}

it("a migration that fails at its index has no effect, whichever program replays it", async () => {
  const cluster = await withBadItem();
  for (const id of cluster.ids) {
    await cluster.roll(flaky(), id);
    vi.spyOn(cluster.member(id).node, "snapshot").mockRejectedValue(new Error("the disk is full"));
  }
  expect(cluster.told.match(/migrate\(\) to version 2 .* a bad item.*stays at version 1/g)).toHaveLength(3);
  await cluster.command(2, "push", "more");
  await cluster.start(corrected, 4, { contact: 1 });
  await cluster.roll(v1, 1);
  await cluster.roll(corrected, 2, 3);
  expect([cluster.versions, await cluster.queryAll("items")]).toEqual([[1, 1, 1, 1], Array(4).fill("bad,more")]);
  await cluster.roll(corrected, 1);
  expect([await cluster.queryAll("items"), cluster.failures]).toEqual([Array(4).fill("bad,more,migrated"), []]);
});

it.each([
  { last: corrected, items: "bad,migrated" },
  { last: flaky(), items: "bad" },
])(
  "a member whose migration has failed at its index follows its peers after a restart: $items",
  async ({ items, last }) => {
    const cluster = await withBadItem();
    await cluster.roll(flaky(), 1);
    await cluster.roll(
      flaky(() => void setTimeout(() => cluster.isolated.add(2))),
      2,
    );
    await cluster.roll(last, 3);
    await cluster.until(() => cluster.told.includes("Commands wait for its result on member"));
    await cluster.stop(2);
    cluster.isolated.clear();
    await cluster.start(corrected, 2);
    expect([await cluster.queryAll("items"), cluster.failures]).toEqual([thrice(items), []]);
  },
);

it("a migration that fails in a replay does not cancel its activation", async () => {
  const cluster = new Deployment(1);
  await cluster.start(v1, 1);
  await cluster.command(1, "push", "bad");
  await cluster.roll(corrected, 1);
  await cluster.crash(1);
  await expect(cluster.start(broken, 1)).rejects.toThrow("a bad item");
  expect((await cluster.start(corrected, 1)).version).toBe(2);
});

it("a lone member has its new version when it has started, although its identity is logged during the rehearsal", async () => {
  const cluster = new Deployment(1);
  const check = vi.spyOn(IdentityMonitor.prototype, "check").mockReturnValue();
  onTestFinished(() => check.mockRestore());
  await cluster.start(v1, 1);
  await cluster.stop(1);
  const { attempt } = Rehearsals.prototype;
  const slow = vi.spyOn(Rehearsals.prototype, "attempt");
  onTestFinished(() => slow.mockRestore());
  slow.mockImplementationOnce(async function (this: Rehearsals, ...args) {
    const monitor = check.mock.contexts.at(-1) as IdentityMonitor;
    check.mockRestore();
    monitor.check();
    await sleep(cluster.runtime, 50);
    return attempt.apply(this, args);
  });
  expect(await cluster.settle(cluster.open(corrected, 1).then(({ version }) => version))).toBe(2);
});

it("neither a rehearsal nor a refused commit leaves a trace in a store that undoes nothing", async () => {
  const file = { index: 0, items: ["bad"] };
  const define = (more: object) =>
    defineDurableMachine({
      name: "list",
      open: () => file,
      appliedIndex: ({ index }) => index,
      transaction: async (store, index, apply) => {
        await apply();
        if (store.items.includes("unstorable")) throw new Error("the commit is refused");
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
  await cluster.roll(define({ version: 2, previous, migrate: (store: List) => push(store, "unstorable") }), 1);
  expect([cluster.versions, file.items]).toEqual([[1], ["bad"]]);
  expect(cluster.told).toMatch(/migrate.*the commit is refused/);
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
