/** `metalraft recover` on the damaged directory of a replica. */

import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { defineMachine, startReplica } from "../../../host/index.js";
import { runCli, temporaryDirectory } from "../../support/processes/harness.js";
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
  for (const name of readdirSync(options.data).filter((file) => file.endsWith(".snap")))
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
