/** This release accepts more values than earlier ones, but a command's outcome must be the same in all of them. */

import assert from "node:assert";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test } from "vitest";
import * as present from "../../../host/index.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { RELEASES } from "./older.js";

const withEmptyPrototype = () => Object.create(Object.create(null));
const HANDLERS: Record<string, () => unknown> = {
  "an error of Node": () => assert.fail("no"),
  "an error of another realm": () => runInNewContext("throw new Error('no')"),
  "an engine's error in another realm": () => runInNewContext("null.field"),
  "an error with a field that has an empty prototype": () => {
    throw Object.assign(new Error("no"), { query: withEmptyPrototype() });
  },
  "a result with an empty prototype": withEmptyPrototype,
  "a result like that of dayjs": () => ({ toDate: 0, [Symbol("mobx administration")]: 0 }),
};
const NAMES = Object.keys(HANDLERS);
const PREVIOUS = RELEASES.slice(0, 1);

async function start({ defineMachine, startReplica }: typeof present, options: present.ReplicaOptions) {
  const commands = { run: (_: object, name: string) => HANDLERS[name]?.() };
  const machine = defineMachine({ name: "outcomes", initial: () => ({}), commands });
  const replica = await startReplica(machine, { timeout: 60_000, onNotice: () => undefined, ...options });
  onTestFinished(() => replica.stop());
  /** The outcome of each handler. From the second call on, it is the one that this member has stored. */
  const outcomes = async () => {
    const describe = (error: Error) => [String(error), { ...Object(error) }];
    return Promise.all(NAMES.map((name, at) => replica.commands.run(name, { key: `key-${at}` }).catch(describe)));
  };
  return { replica, outcomes };
}

test.each(PREVIOUS)("a log of $name is replayed with the same outcomes", async ({ load }) => {
  const [data, crashed] = [temporaryDirectory(), temporaryDirectory()];
  const older = await start(await load(""), { data });
  await older.outcomes();
  const stored = await older.outcomes();
  expect(stored[0]).toMatchObject([expect.any(String), { code: "ERR_ASSERTION" }]);
  // A clean stop would leave a snapshot, and nothing to replay.
  cpSync(data, crashed, { recursive: true, filter: (path) => !/lock\.[^/\\]*$/.test(path) });
  expect(await (await start(present, { data: crashed })).outcomes()).toEqual(stored);
});

test.each(PREVIOUS)("a member of $name computes the same outcomes", async ({ load }) => {
  const directory = temporaryDirectory();
  const members = Object.fromEntries((await freePorts(2)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const startAs = (id: number, release: typeof present) =>
    start(release, { id, members, data: join(directory, `${id}`) });
  const [older, newer] = await Promise.all([startAs(1, await load("")), startAs(2, present)]);
  await older.outcomes();
  expect(await newer.outcomes()).toEqual(await older.outcomes());
});
