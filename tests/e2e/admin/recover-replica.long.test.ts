/** `metalraft recover` on the directory of a replica. */

import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { defineMachine, startReplica } from "../../../host/index.js";
import { MAIN, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";

const notes = defineMachine({
  name: "notes",
  initial: () => ({ notes: [] as string[] }),
  commands: { add: (state, note: string) => state.notes.push(note) },
  queries: { all: (state) => state.notes },
});

test("the replica goes on without the lost command, at its own address", async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const options = { id: 1, data: join(temporaryDirectory(), "1"), members: { 1: address } };
  const before = await startReplica(notes, options);
  for (const note of ["first", "second", "third"]) await before.commands.add(note);
  await before.stop();
  // As after a crash: the snapshot of a clean stop would cover the damage.
  for (const name of readdirSync(options.data).filter((file) => file.endsWith(".image")))
    rmSync(join(options.data, name));
  const file = join(options.data, "wal-0000000001.log");
  const bytes = readFileSync(file);
  bytes[bytes.indexOf("second")] = 0;
  writeFileSync(file, bytes);

  const members = `1=${address}`;
  const { code, stdout } = await runCli(["recover", "--data", options.data, "--members", members, "--yes"]);
  expect([code, stdout]).toEqual([0, expect.stringContaining("run its program")]);
  const after = await startReplica(notes, options);
  onTestFinished(() => after.stop());
  expect(await after.queries.all()).toEqual(["first", "third"]);
  expect(after.members).toEqual([{ id: 1, address }]);
});

/** Root may read and write everything. */
const USER = process.getuid?.() === 0 ? { uid: 4242, gid: 4242 } : undefined;

test("it needs no root, on a volume with lost+found, below a parent that it cannot write", async ({ skip }) => {
  const run = (...args: string[]) => spawnSync(process.execPath, [MAIN, ...args], { ...USER, encoding: "utf8" });
  skip(run("--version").status !== 0, "another user cannot read this checkout");
  const parent = temporaryDirectory();
  const data = join(parent, "data");
  const before = await startReplica(notes, { data });
  await before.commands.add("kept");
  await before.stop();
  const files = readdirSync(data);
  if (USER !== undefined) for (const name of ["", ...files]) chownSync(join(data, name), USER.uid, USER.gid);
  mkdirSync(join(data, "lost+found"), 0);
  chmodSync(parent, 0o555);
  const { status, stderr, stdout } = run("recover", "--data", data, "--members", "1=127.0.0.1:7001", "--yes", "--json");
  for (const directory of [parent, join(data, "lost+found")]) chmodSync(directory, 0o700);
  expect(status, stderr).toBe(0);
  expect(readdirSync(JSON.parse(stdout).backup)).toEqual(files);
  const after = await startReplica(notes, { data });
  onTestFinished(() => after.stop());
  expect(await after.queries.all()).toEqual(["kept"]);
});
