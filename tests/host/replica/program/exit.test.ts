/** The outcomes of a process that ends without a clean stop. */

import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { makeProject } from "../../../support/processes/example.js";

function runBank(cwd: string, overdraft: number, ending: string) {
  const source = `
    import { defineMachine, startReplica } from "metalraft";
    const withdraw = (account, amount) => account.balance + ${overdraft} >= amount && (account.balance -= amount);
    const bank = defineMachine({ name: "bank", initial: () => ({ balance: 100 }), commands: { withdraw } });
    const listeners = process.listenerCount("exit");
    const replica = await startReplica(bank, { data: "data" });
    for (const amount of [10, 400]) await replica.commands.withdraw(amount);
    ${ending}`;
  writeFileSync(join(cwd, "bank.mjs"), source);
  return spawnSync(process.execPath, ["bank.mjs"], { cwd, encoding: "utf8", timeout: 30_000 });
}

it.for(["process.exit()", "throw new Error()"])("an edit is noticed after %s", (ending, { skip }) => {
  skip("Deno" in globalThis && ending.startsWith("throw"), "on Deno, an uncaught exception is like SIGKILL");
  const directory = makeProject({});
  runBank(directory, 0, ending);
  expect(runBank(directory, 500, ending).stderr).toMatch(/"withdraw" at index \d+ has another outcome.*previous/);
});

it("a stopped replica leaves no listener", () => {
  const ending = `await replica.stop(); process.stdout.write(String(process.listenerCount("exit") - listeners))`;
  expect(runBank(makeProject({}), 0, ending).stdout).toBe("0");
});
