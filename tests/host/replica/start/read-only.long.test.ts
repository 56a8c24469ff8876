/** A replica whose user cannot write its database, as after a copy by root. */

import { spawnSync } from "node:child_process";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { makeProject } from "../../../support/processes/example.js";

/** Root may write everything. */
const USER = process.getuid?.() === 0 ? { uid: 4242, gid: 4242 } : undefined;
const PROGRAM = `
  import { defineDurableMachine, startReplica } from "metalraft/replica";
  const store = { open: ({ directory }) => directory, appliedIndex: () => 0, transaction: (_, __, apply) => apply() };
  const machine = defineDurableMachine({ name: "a", ...store, snapshot: () => [], restore() {}, commands: { a() {} } });
  console.log(await startReplica(machine, { data: "data" }).then((replica) => replica.stop(), String) ?? "started");`;

it.skipIf(process.platform === "win32")("the start names each read-only part of the database", ({ skip }) => {
  const cwd = makeProject();
  chmodSync(cwd, 0o777);
  writeFileSync(join(cwd, "main.js"), PROGRAM);
  const run = (...args: string[]) => spawnSync(process.execPath, args, { ...USER, cwd, encoding: "utf8" });
  skip(run("--eval", 'import("metalraft/replica")').status !== 0, "another user cannot read this checkout");
  for (const name of ["state.db", "state.db-wal", "state.db-shm"]) {
    expect(run("main.js").stdout).toBe("started\n");
    const file = join(cwd, "data/machine", name);
    writeFileSync(file, "", { mode: 0o444 });
    expect(run("main.js").stdout).toContain(`machine/${name}: permission denied (EACCES). Give this user`);
    chmodSync(file, 0o666);
  }
  chmodSync(join(cwd, "data/machine"), 0o555);
  const { stdout } = run("main.js");
  chmodSync(join(cwd, "data/machine"), 0o777);
  expect(stdout).toContain("data/machine: permission denied");
});
