/** "Skip a command" of operating-replicas.md, with three processes. */

import { expect, test } from "vitest";
import { compiled } from "../../support/processes/example.js";
import { eventually } from "../../support/processes/harness.js";
import { BUNDLE, block, Hosts, IDS } from "./hosts.js";
import { Reader } from "./reader.js";
import { shapeOf } from "./snippets.js";

type Bank = {
  commands: { transfer(state: unknown, input: object): { ok: boolean } };
  queries: { balance(state: unknown, name: string): number };
};

const VARIABLE = /METALRAFT_SKIP=\S+/;
/** It blocks as a loop does, but needs no processor. */
const FAULT = 'if (to === "mallory") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);';

test("operating-replicas.md: a command that blocks every member is turned off, and then corrected", async () => {
  const reader = new Reader();
  const hosts = new Hosts(reader);
  const build = (fault: string) => {
    reader.write("machine.mjs", compiled("bank", "machine").replace("const balance", `${fault} $&`));
    return reader.type(BUNDLE);
  };
  await build(FAULT);
  await hosts.install();
  const client = await hosts.connect<Bank>(...IDS);
  const pay = (to: string) => client.commands.transfer({ from: "treasury", to, amount: 1 }, { key: to });
  await pay("ada");
  const blocked = pay("mallory").catch((error: unknown) => error);
  const report = await hosts.logged(/metalraft: .*\n.*\n/);
  expect(shapeOf(report)).toBe(shapeOf(block("metalraft: command").replaceAll("checkOut", "transfer")));

  const [variable = ""] = VARIABLE.exec(report) ?? [];
  for (const id of IDS) await hosts.type(id, block("systemctl kill").replace(VARIABLE, variable));
  expect(await blocked).toMatchObject({ code: "COMMAND_SKIPPED" });
  await expect(pay("bob")).rejects.toMatchObject({ code: "COMMAND_SKIPPED" });
  expect(await pay("ada")).toMatchObject({ ok: true });
  expect(await client.queries.balance("treasury")).toBe(999);

  await build("");
  for (const id of IDS) await hosts.restart(id);
  await eventually("the correction", () => pay("mallory").catch(() => undefined));

  // After a kill, a member replays the skipped calls without the variable.
  await hosts.type(1, "sed -i /METALRAFT_SKIP/d /etc/app/env\nsystemctl kill --signal=SIGKILL app");
  await hosts.restart(1);
  for (const id of IDS) expect(await (await hosts.connect<Bank>(id)).queries.balance("treasury")).toBe(998);
});
