/** Warnings of a stored state that does not fit the program. */

import { expect, it } from "vitest";
import { defineMachine, type Machine } from "../../../../host/index.js";
import { missingFields } from "../../../../host/replica/divergence/state-checks.js";
import { Deployment } from "../upgrades/deployment.js";

const tillWith = (more: object) =>
  defineMachine({ name: "till", initial: () => ({ euros: 5 }), commands: {}, ...more }) as Machine;
const first = tillWith({});
const initial = () => ({ euros: 0, fees: 0 });
const MISSING = /^the stored state of machine "till" lacks "fees"/;

it.each([
  ["the same program", {}, undefined],
  ["a new field", { initial }, MISSING],
  ["a migration that forgets the field", { version: 2, previous: first, initial, migrate: Object }, MISSING],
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

it("finds missing fields in inner objects, but not in dictionaries", () => {
  const settings = { limit: 1, rate: { fee: 2, tax: 3 } };
  const wanted = { settings, accounts: { bank: 1 }, seats: { a: 1 }, leader: undefined, tags: new Set(), self: {} };
  wanted.self = wanted;
  const stored = { settings: { rate: { fee: 0 } }, accounts: { ada: 1 }, seats: {}, old: 1, self: {} };
  stored.self = stored;
  expect(missingFields(wanted, stored)).toEqual(["settings.limit", "settings.rate.tax", "tags"]);
});
