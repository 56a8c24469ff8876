/** The two recipes for diverged members in operating-replicas.md, with three processes, under load. */

import { setTimeout } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { eventually } from "../../support/processes/harness.js";
import { BUNDLE, block, Hosts, IDS } from "./hosts.js";
import { Reader } from "./reader.js";

type Bank = { commands: { charge(state: unknown): string }; queries: { fees(state: unknown): string[] } };

const machineWith = (fee: string) => `
  import { defineMachine } from "metalraft";
  export const bank = defineMachine({
    name: "bank",
    initial: () => [],
    commands: { charge: (fees) => fees[fees.push(${fee}) - 1] },
    queries: { fees: (fees) => fees },
  });`;

test.each([
  { remedy: "the end of a roll-out", changed: [3, 2], named: 1 },
  { remedy: "a hot fix", changed: [3], named: 3 },
])("operating-replicas.md: $remedy and a resync give all members the right state", async ({ changed, named }) => {
  const reader = new Reader();
  const hosts = new Hosts(reader);
  const build = (fee: string) => {
    reader.write("machine.mjs", machineWith(fee));
    return reader.type(BUNDLE);
  };
  const changeSetting = (id: number) => hosts.type(id, "echo FEE=new >> /etc/app/env\nsystemctl restart app");
  const awaitPath = (id: number, path: string) =>
    hosts.type(id, `curl --fail --retry 240 --retry-delay 1 --retry-connrefused http://127.0.0.1:8201${path}`);
  await build('process.env.FEE ?? "old"');
  await hosts.install();
  const client = await hosts.connect<Bank>(1);
  const told = [await client.commands.charge()];
  for (const id of changed) await changeSetting(id).then(() => awaitPath(id, "/readyz"));
  told.push(await client.commands.charge());

  const visitor = await hosts.connect<Bank>(...IDS);
  let isBusy = true;
  let charges = told.length;
  const load = (async () => {
    for (; isBusy; charges++) await visitor.commands.charge().then(() => setTimeout(20));
  })();
  onTestFinished(() => void load.catch(() => undefined));
  await eventually("the alarm", () => hosts.service(named).stderr.includes(`node ${named} differs`) || undefined);

  if (named === 1) await changeSetting(1).then(() => awaitPath(1, "/livez"));
  else {
    await build('"old"');
    for (const id of [1, 2]) await hosts.restart(id);
    await hosts.type(3, "systemctl restart app");
    await hosts.type(3, block("metalraft rollout dist/machine --node"));
  }
  const output = await reader.type("export METALRAFT_NODE=127.0.0.1:8201", block("metalraft resync"));
  expect(output).toContain("all members now have the state of member 1");
  isBusy = false;
  await load;
  const fees = await client.queries.fees();
  expect([fees.slice(0, 2), told, fees.length]).toEqual([["old", "old"], ["old", "old"], charges]);
  for (const id of [2, 3]) expect(await (await hosts.connect<Bank>(id)).queries.fees()).toEqual(fees);
});
