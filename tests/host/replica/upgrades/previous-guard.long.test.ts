/** A new version whose `previous` is not the code that was deployed. */

import { describe, expect, it } from "vitest";
import { defineMachine, type Machine, StoppedError } from "../../../../host/index.js";
import { Deployment } from "./deployment.js";

type Shop = { rows: string[] };
const shopWith = (add: (shop: Shop, row: string) => unknown, more: { version?: number; previous?: Machine } = {}) =>
  defineMachine({
    name: "shop",
    initial: (): Shop => ({ rows: [] }),
    commands: { add },
    queries: { rows: ({ rows }) => rows.join() },
    ...more,
  }) as Machine;
const add = ({ rows }: Shop, row: string) => rows.push(row);
const upgradeOf = (previous: Machine) => shopWith(add, { version: 2, previous });
const deployed = shopWith(add);
const right = upgradeOf(deployed);
const failing = upgradeOf(
  shopWith(() => {
    throw new Error("no such column");
  }),
);
/** Its outcomes are the right ones. */
const silent = upgradeOf(shopWith(({ rows }, row) => rows.push(row.toUpperCase())));

async function withRow(): Promise<Deployment> {
  const cluster = new Deployment(3);
  await cluster.startAll(deployed);
  await cluster.command(3, "add", "a");
  await cluster.sleep(100);
  return cluster;
}

const readiness = (cluster: Deployment) => cluster.ids.map((id) => cluster.member(id).isReady);

async function expectHealed(cluster: Deployment, rows: string): Promise<void> {
  await cluster.until(() => !readiness(cluster).includes(false));
  expect([await cluster.queryAll("rows"), cluster.failures]).toEqual([[rows, rows, rows], []]);
}

describe.each([
  ["outcomes", failing, 1000],
  ["states", silent, 35_000],
] as const)("a previous with other %s", (_, wrong, ms) => {
  it("takes its member out of service and of the lead, until it has gone back", async () => {
    const cluster = await withRow();
    await cluster.roll(wrong, 1);
    const { leader } = cluster.member(3);
    if (leader !== 1) await cluster.settle(cluster.member(leader).node.transfer(1));
    await cluster.command(3, "add", "b");
    await cluster.sleep(ms);
    expect(readiness(cluster)).toEqual([false, true, true]);
    expect(cluster.told).toMatch(/the previous of member 1 is not version 1 as it was deployed.*Go back/);
    await expect(cluster.command(1, "add", "refused")).rejects.toThrow(StoppedError);
    await expect(cluster.settle(Promise.resolve(cluster.member(1).queries["rows"]?.()))).rejects.toThrow("previous");
    expect([cluster.member(1).isLeader, await cluster.command(2, "add", "c")]).toEqual([false, 3]);

    await cluster.roll(deployed, 1);
    await expectHealed(cluster, "a,b,c");
    await cluster.crash(1);
    await cluster.roll(right, 2, 3);
    await cluster.start(right, 1);
    await cluster.until(() => cluster.versions.every((version) => version === 2));
    await expectHealed(cluster, "a,b,c");
    expect(cluster.told.match(/takes the state/g)).toHaveLength(1);
  });

  it("is wrong although a majority runs it, and bars the activation until it is corrected", async () => {
    const cluster = await withRow();
    await cluster.roll(wrong, 1, 2);
    await cluster.command(3, "add", "b");
    await cluster.sleep(ms);
    expect(readiness(cluster)).toEqual([false, false, true]);
    await cluster.roll(wrong, 3);
    await cluster.sleep(3000);
    expect([cluster.versions, cluster.told]).toEqual([[1, 1, 1], expect.stringContaining("because members differ")]);
    await cluster.roll(right, 1, 2);
    await cluster.until(() => cluster.versions.every((version) => version === 2));
    await expectHealed(cluster, "a,b");
  });
});

it("finds a wrong outcome although the last member with the deployed program was upgraded before any comparison", async () => {
  const cluster = await withRow();
  await cluster.roll(failing, 1, 2);
  await cluster.command(3, "add", "b");
  await cluster.roll(failing, 3);
  await cluster.sleep(3000);
  expect([cluster.versions, readiness(cluster)]).toEqual([
    [1, 1, 1],
    [false, false, true],
  ]);
});

it.each([
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
])(
  "finds a wrong state of members %i and %i when member %i is upgraded before any comparison",
  async (one, two, last) => {
    const cluster = await withRow();
    await cluster.roll(silent, one, two);
    await cluster.sleep(4000);
    await cluster.command(last, "add", "b");
    await cluster.roll(silent, last);
    await cluster.sleep(3000);
    expect(cluster.versions).toEqual([1, 1, 1]);
    expect(readiness(cluster)).toEqual(cluster.ids.map((id) => id === last));
    await cluster.roll(right, one, two);
    await cluster.until(() => cluster.versions.every((version) => version === 2));
    await expectHealed(cluster, "a,b");
  },
);

it("activates a version although one member's state cannot be compared", async () => {
  const cluster = await withRow();
  await cluster.roll(right, 1, 2);
  await cluster.stop(3);
  await cluster.sleep(1000);
  await cluster.start(right, 3, { compare: "never" });
  await cluster.until(() => cluster.versions.every((version) => version === 2));
  await expectHealed(cluster, "a");
});

it("a member is never ready if it has other outcomes for the commands that it has missed", async () => {
  const cluster = await withRow();
  await cluster.stop(1);
  await cluster.command(3, "add", "b");
  await cluster.start(failing, 1);
  await cluster.until(() => cluster.member(1).isReady || cluster.told.includes("as it was deployed"));
  expect(readiness(cluster)).toEqual([false, true, true]);
});

it("heals a state that is in the newest snapshot, also after a second restart", async () => {
  const cluster = await withRow();
  await cluster.roll(silent, 1);
  await cluster.command(3, "add", "b");
  await cluster.sleep(100);
  await cluster.roll(silent, 1);
  await cluster.until(() => cluster.told.includes("as it was deployed"));
  await cluster.roll(deployed, 1, 1);
  await expectHealed(cluster, "a,b");
});

it("wrong outcomes that a power failure brings back after the healing accuse no other member", async () => {
  const cluster = await withRow();
  await cluster.roll(failing, 1);
  await cluster.roll(right, 2);
  await cluster.command(3, "add", "b");
  await cluster.sleep(1000);
  const stale = Buffer.from(cluster.outcomes.get(1) ?? []);
  await cluster.roll(right, 1);
  await expectHealed(cluster, "a,b");
  await cluster.sleep(1000);
  await cluster.crash(1);
  cluster.outcomes.set(1, stale);
  await cluster.start(right, 1);
  await cluster.roll(right, 2, 3);
  await cluster.until(() => cluster.versions.every((version) => version === 2));
  await expectHealed(cluster, "a,b");
});

it("a member that waits for a state stops cleanly, and heals when a peer returns", async () => {
  const cluster = await withRow();
  await cluster.roll(failing, 1);
  await cluster.command(3, "add", "b");
  await cluster.sleep(1000);
  await cluster.stopAll();
  await cluster.roll(deployed, 1, 1);
  expect(cluster.member(1).unreadyReason).toContain("waits for the state of another member");
  for (const id of [2, 3]) await cluster.start(deployed, id);
  await expectHealed(cluster, "a,b");
});

it("a previous that lacks an active command keeps its member from becoming ready", async () => {
  const cluster = await withRow();
  await cluster.stop(1);
  await cluster.start({ ...right, previous: { ...deployed, commands: {} } }, 1);
  await cluster.until(() => cluster.member(1).isReady || cluster.told.includes('member 1 lacks command "add"'));
  await cluster.sleep(1000);
  expect(readiness(cluster)).toEqual([false, true, true]);
  expect(cluster.member(1).unreadyReason).toContain('lacks command "add"');
  expect(cluster.told.match(/lacks command/g)).toHaveLength(1);
  await cluster.roll(right, 1, 2, 3);
  await expectHealed(cluster, "a");
  expect(cluster.versions).toEqual([2, 2, 2]);
});

it.each([undefined, (old: unknown) => old])(
  "a version without previous is not activated while the states differ (migrate: %s)",
  async (migrate) => {
    const cluster = await withRow();
    const shouting = shopWith(({ rows }, row) => rows.push(row.toUpperCase()), { version: 2 });
    for (const id of cluster.ids) {
      if (id === 3) await cluster.command(3, "add", "b");
      await cluster.roll({ ...shouting, ...(migrate && { migrate }) }, id);
    }
    await cluster.sleep(3000);
    expect(cluster.versions).toEqual([1, 1, 1]);
    expect(cluster.told).toContain("version 2 waits, because members differ");
  },
);

it("members with different source text under one version say so once, before any command", async () => {
  const cluster = await withRow();
  await cluster.roll(
    shopWith(({ rows }, row) => rows.push(`${row}`)),
    1,
  );
  await cluster.sleep(1000);
  expect(cluster.notices.map((message) => message.split(" have different source text")[0]).sort()).toEqual(
    ["2", "2", "3", "3"].map((peer) => `members 1, ${peer}`),
  );
  expect(cluster.told).toMatch(/command "add" under version 1.*metalraft bundle.*option bundle/);
});
