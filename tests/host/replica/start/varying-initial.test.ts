/** A lone replica whose `initial` gives another state each time starts again after a crash. */

import { expect, it } from "vitest";
import { defineMachine, type Machine } from "../../../../host/index.js";
import type { ReplicaParts } from "../../../../host/replica/parts.js";
import { Deployment } from "../upgrades/deployment.js";

const ON_DISK = { disk: { noticeListeners: new Set() } } as unknown as Partial<ReplicaParts>;

const visits = (since: () => unknown, more: object = {}, fields: object = {}) =>
  defineMachine({
    name: "visits",
    initial: () => ({ stats: { since: since(), hits: 0 }, ...fields }),
    commands: { visit: ({ stats }) => ++stats.hits },
    queries: { since: ({ stats }) => stats.since },
    ...more,
  }) as Machine;

/** Starts the replica, runs a command, and crashes. Returns the command's result and the stored value. */
async function run(cluster: Deployment, machine: Machine): Promise<unknown[]> {
  await cluster.start(machine, 1, ON_DISK);
  const seen = [await cluster.command(1, "visit"), ...(await cluster.queryAll("since"))];
  await cluster.crash(1);
  cluster.setTimeOfDay(Date.now() + 3 * 86_400_000);
  return seen;
}

it.each([
  ["the time", () => Date.now()],
  ["the second", () => Math.floor(Date.now() / 1000)],
  ["the day", () => new Date().toDateString()],
  ["the time as text", () => Date()],
  ["an id", () => crypto.randomUUID()],
])("and keeps %s that it has stored", async (_, since) => {
  const cluster = new Deployment(1);
  const clock = Date;
  const [, stored] = await run(cluster, visits(since));
  expect(await run(cluster, visits(since))).toEqual([2, stored]);
  expect(Date).toBe(clock);
});

it("also if a migration has stored the time", async () => {
  const cluster = new Deployment(1);
  const previous = visits(() => 0);
  await run(cluster, previous);
  const migrate = ({ stats }: { stats: object }) => ({ stats: { ...stats, since: Date.now() } });
  const next = visits(() => Date.now(), { version: 2, previous, migrate });
  const [, stored] = await run(cluster, next);
  expect(await run(cluster, next)).toEqual([3, stored]);
});

/** As a library copies a date, which it knows by its constructor. */
const copy = (type: unknown) => (type === Date ? new Date(0) : ({} as Date));

it.each([
  ["a fixed date", () => new Date(0).getTime()],
  ["a copy that depends on the class Date", (type: unknown) => Number(copy(type))],
  ["a call that depends on the class Date", (type: unknown) => copy(type).getTime()],
])("an initial with %s can still gain a field after a crash", async (_, timeOf) => {
  const cluster = new Deployment(1);
  const since = timeOf.bind(undefined, Date);
  await run(cluster, visits(since));
  expect(await run(cluster, visits(since, {}, { fee: 0 }))).toEqual([2, 0]);
});

it("the error names initial if it varies only between processes", async () => {
  const cluster = new Deployment(1);
  const [first, second] = [1, 2].map((startedAt) => visits(() => startedAt)) as [Machine, Machine];
  await run(cluster, first);
  await expect(run(cluster, second)).rejects.toThrow("initial() or migrate() stores the time");
});
