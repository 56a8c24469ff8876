/** The outcomes of a process that ends without a clean stop. */

import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { EXAMPLE_TIMEOUT, makeProject } from "../../../support/processes/example.js";

function runBank(cwd: string, overdraft: number, ending: string) {
  const source = `
    import { defineMachine, startReplica } from "metalraft";
    const withdraw = (account, amount) => account.balance + ${overdraft} >= amount && (account.balance -= amount);
    const bank = defineMachine({ name: "bank", initial: () => ({ balance: 100 }), commands: { withdraw } });
    const replica = await startReplica(bank, { data: "data" });
    for (const amount of [10, 400]) await replica.commands.withdraw(amount);
    ${ending}`;
  writeFileSync(join(cwd, "bank.mjs"), source);
  return spawnSync(process.execPath, ["bank.mjs"], { cwd, encoding: "utf8", timeout: EXAMPLE_TIMEOUT });
}

it.each(["throw new Error()", "process.kill(process.pid, 'SIGKILL')"])("an edit is noticed after %s", (ending) => {
  const directory = makeProject({});
  runBank(directory, 0, ending);
  expect(runBank(directory, 500, ending).stderr).toMatch(/"withdraw" at index \d+ has another outcome.*previous/);
});
