/** A migration passes its rehearsal, and blocks the process at its activation. The test follows the printed advice. */

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { EXAMPLE_TIMEOUT, makeProject } from "../../../support/processes/example.js";
import { CliProcess, eventually, runCli } from "../../../support/processes/harness.js";

const RELEASES = {
  previous: "",
  faulty: "version: 2, migrate() { if (++runs >= Number(process.argv[4])) readSync(0, Buffer.alloc(1)); }",
  corrected: "version: 2, migrate() {}",
};
const machine = (upgrade: string) => `
  import { readSync } from "node:fs";
  import { defineMachine } from "metalraft/replica";
  let runs = 0;
  const commands = { add: (rows, row) => (rows.push(row), rows.join()) };
  export default defineMachine({ name: "shop", initial: () => [], commands, ${upgrade} });`;
const MAIN = `
  import { startReplica } from "metalraft/replica";
  const [release, data] = process.argv.slice(2);
  const { default: machine } = await import("./" + release + "/machine.mjs");
  const restore = data === "data" ? undefined : "before.backup";
  const replica = await startReplica(machine, { data, restore, bundle: release + "/bundle", stallTimeout: 100 });
  console.log(await replica.commands.add(release));
  process.exit();`;

it("the advice for an activation that hangs keeps all commands", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const cwd = makeProject();
  const cli = async (line: string) => expect(await runCli(line.split(" "), { cwd })).toMatchObject({ code: 0 });
  const start = (...args: string[]) => new CliProcess(args, { cwd, input: true, script: "main.mjs" });
  /** @param run the run of the migration in that process that blocks */
  const adviceAt = async (run: number, data = "data") => {
    const member = start("faulty", data, `${run}`);
    const advice = await eventually("advice", () => /If it does not finish, (.*)\n/.exec(member.stderr)?.[1]);
    member.kill("SIGKILL");
    await member.ended;
    return advice;
  };
  writeFileSync(join(cwd, "main.mjs"), MAIN);
  for (const [name, upgrade] of Object.entries(RELEASES)) {
    mkdirSync(join(cwd, name));
    writeFileSync(join(cwd, name, "machine.mjs"), machine(upgrade));
    await cli(`bundle ${name}/machine.mjs --out ${name}/bundle`);
  }
  await start("previous", "data").ended;
  expect(await adviceAt(1)).toBe("correct it, and restart the member");

  const [, command = ""] = (await adviceAt(2)).split(": metalraft ");
  for (const release of ["previous", "corrected"]) {
    rmSync(join(cwd, "before.backup"), { force: true });
    await cli(command.replace("BUNDLE", `${release}/bundle`));
    const restored = start(release, `restored-${release}`);
    await restored.ended;
    expect(restored.stdout).toBe(`previous,${release}\n`);
  }

  // A command has followed this activation, so a restore would lose it.
  await start("faulty", "restored-previous").ended;
  expect(await adviceAt(1, "restored-previous")).not.toContain("restore");
});
