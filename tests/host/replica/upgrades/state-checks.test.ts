/** A stored state that does not fit the program. */

import { expect, it } from "vitest";
import { defineMachine, type Machine } from "../../../../host/index.js";
import { missingFields } from "../../../../host/replica/upgrades/state-checks.js";
import { Bundled } from "./bundled.js";
import { Deployment } from "./deployment.js";

const tillWith = (more: object) =>
  defineMachine({ name: "till", initial: () => ({ euros: 5 }), commands: {}, ...more }) as Machine;
const first = tillWith({});
const initial = () => ({ euros: 0, fees: 0 });
const MISSING = 'the stored state of machine "till" lacks "fees"';

it.each([
  ["the same program", {}, undefined],
  ["a migration that sets it", { version: 2, initial, migrate: (old: object) => ({ ...old, fees: 0 }) }, undefined],
  ["a later version with previous", { version: 2, previous: first }, undefined],
  ["a later version alone", { version: 2 }, /^version 2 .* takes a state of version 1 as it is.* no migrate/],
  ["a previous that is later too", { version: 3, previous: tillWith({ version: 2 }) }, /^version 2 .* of version 1/],
])("a snapshot meets %s", async (_, more, warning) => {
  const cluster = new Deployment(1);
  await cluster.startAll(first);
  await cluster.roll(tillWith(more), 1);
  const warnings = cluster.notices.filter((message) => !message.includes("has activated"));
  expect(warnings).toEqual(warning === undefined ? [] : [expect.stringMatching(warning)]);
});

it.each([
  ["a new field", { initial }],
  ["a migration that forgets it", { version: 2, initial, migrate: Object }],
])("a start with %s is refused, and the earlier program still starts", async (_, more) => {
  const cluster = new Deployment(1);
  await cluster.startAll(first);
  await expect(cluster.roll(tillWith(more), 1)).rejects.toThrow(MISSING);
  expect((await cluster.start(first, 1)).version).toBe(1);
});

it.each([
  ["a migration that forgets a new field", Deployment, { version: 2, previous: first, initial, migrate: Object }],
  ["a version without a migration", Deployment, { version: 2, previous: first, initial }],
  ["a bundle with a new field", Bundled, { initial }],
])("%s is not activated", async (_, Cluster, more) => {
  const cluster = new Cluster(2);
  const release = (machine: Machine, bundle: string) => (Cluster === Bundled ? { ...machine, bundle } : machine);
  await cluster.startAll(release(first, "a"));
  await cluster.roll(release(tillWith(more), "b"), 1, 2);
  await cluster.until(() => cluster.told.includes(MISSING));
  await cluster.sleep(2000);
  expect(cluster.operationsOf(1).isReleaseActive).toBe(false);
});

it("a field that a command has deleted, or that an earlier release has let pass, only causes a notice", async () => {
  const cluster = new Deployment(1);
  const commands = { close: (till: { euros?: number }) => void delete till.euros };
  await cluster.startAll(tillWith({ commands }));
  await cluster.command(1, "close");
  await cluster.roll(tillWith({ commands }), 1);
  await cluster.stop(1);
  await cluster.editRecord(1, { initialFields: undefined });
  await cluster.start(tillWith({ commands, initial }), 1);
  expect(cluster.told).toMatch(/lacks "euros", which.*lacks "euros", "fees"/s);
});

it("a member that has missed an activation accepts a snapshot in which a command has deleted the new field", async () => {
  const commands = { waive: (till: { fees?: number }) => void delete till.fees };
  const migrate = (old: object) => ({ ...old, fees: 0 });
  const second = tillWith({ version: 2, previous: first, initial, migrate, commands });
  const cluster = new Deployment(3);
  await cluster.startAll(first);
  await cluster.roll(second, 3);
  cluster.drops = (_, to, bytes) => {
    if (to === 3 && Buffer.from(bytes).includes("needsPrevious")) cluster.isolated.add(3);
    return to === 3 && cluster.isolated.has(3);
  };
  await cluster.roll(second, 1, 2);
  await cluster.until(() => cluster.member(1).version === 2);
  for (let round = 0; round < 3; round++) {
    await cluster.command(1, "waive");
    await cluster.roll(second, 1, 2);
  }
  expect(cluster.member(3).version).toBe(1);
  cluster.drops = () => false;
  cluster.isolated.clear();
  await cluster.until(() => cluster.member(3).version === 2);
  await cluster.roll(second, 3);
  expect([cluster.failures, cluster.versions]).toEqual([[], [2, 2, 2]]);
});

it("finds missing fields in inner objects, but not in dictionaries", () => {
  const settings = { limit: 1, rate: { fee: 2, tax: 3 } };
  const wanted = { settings, accounts: { bank: 1 }, seats: { a: 1 }, leader: undefined, tags: new Set(), self: {} };
  wanted.self = wanted;
  const stored = { settings: { rate: { fee: 0 } }, accounts: { ada: 1 }, seats: {}, old: 1, self: {} };
  stored.self = stored;
  expect(missingFields(wanted, stored)).toEqual(["settings.limit", "settings.rate.tax", "tags"]);
});
