/** Backups and inspections of durable machines in SQLite. */

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { snippet } from "../e2e/guide/snippets.js";
import { byExtent } from "../support/extent.js";
import { makeProject } from "../support/processes/example.js";
import { MAIN } from "../support/processes/harness.js";
import { projectWithPrograms, run } from "./programs.js";

const DRIVER = { "better-sqlite3": join(RUNTIMES_DIRECTORY, "node_modules/better-sqlite3") };
const MIB = byExtent({ quick: 384, all: 1024 });

it("a large store is backed up and restored as a stream, while commands go on", { timeout: 900_000 }, async () => {
  const directory = projectWithPrograms(DRIVER);
  for (const step of ["fill", "backup", "download", "restore"]) {
    if (step === "download") rmSync(join(directory, "blobs.backup"));
    if (step === "restore") rmSync(join(directory, "data"), { recursive: true });
    const printed = await run(directory, process.execPath, ["large-backup.mjs", step, `${MIB}`]);
    console.log(printed);
    const { addedMib, commands, mib } = JSON.parse(printed);
    expect(mib).toBe(MIB);
    expect(addedMib).toBeLessThan(200);
    if (step !== "restore") expect(commands).toBeGreaterThan(2);
  }
});

it("inspect shows the tables, and undoes a command", async () => {
  const directory = makeProject(DRIVER);
  const node = (...args: string[]) => run(directory, process.execPath, args);
  const program = `import { startReplica } from "metalraft";
    const [machine] = Object.values(await import("./machine.mjs"));
    const replica = await startReplica(machine, JSON.parse(process.argv[2]));
    for (const body of process.argv.slice(3)) await replica.commands.push(body);
    await replica.stop();`;
  const machine = `import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore } from "metalraft";
    export ${snippet("embedding", "sqliteStore")}`;
  writeFileSync(join(directory, "machine.mjs"), machine);
  writeFileSync(join(directory, "push.mjs"), program);
  const inspect = async (...args: string[]) =>
    JSON.parse(await node(MAIN, "inspect", ...args, "--machine", "machine.mjs", "--json"));
  await node("push.mjs", '{"data":"old"}', "good", "bad");
  const { commands } = await inspect("old");
  await inspect("old", "--until", `${commands[1].index - 1}`, "--backup", "good.backup");
  await node("push.mjs", '{"data":"new","restore":"good.backup"}', "next");
  expect((await inspect("new")).tables.jobs).toMatchObject({ rows: 2, first: [{ body: "good" }, { body: "next" }] });
});
