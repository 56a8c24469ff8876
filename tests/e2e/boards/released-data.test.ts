/**
 * The data of a thermostat under release 0.2.0. Board 1 founded the cluster, and board 2 and Node member 3 joined it. The commands were
 * "set 22.5", and after member 3's snapshot "up", "measured 17.30" and "up". That release refused the reading.
 */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { startBoardMember } from "../../../host/boards/board-member.js";
import { loadMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { Board, boardIsBuilt } from "../../support/processes/board.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";

const DATA = "tests/e2e/boards/data-0.2.0";
const STATE = "set 23.5, measured 20.0, heating";

test.skipIf(!boardIsBuilt).each([
  ["its own file", `${DATA}/thermostat.wasm`, 1, /^no: /],
  ["its source, rebuilt", "build/firmware/machines/thermostat.wasm", 2, /measured 17.3/],
])("a cluster of 0.2.0 keeps its state with %s", async (_, file, version, reading) => {
  const directory = temporaryDirectory();
  const ports = await freePorts(3);
  const members = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const settings = {
    cluster: 1n,
    members: [1, 2, 3].map((id) => `${id}=${members[id]}`).join(),
    flags: ["--machine", file],
  };
  const boards = [1, 2].map((id) => {
    const flash = join(directory, `${id}.flash`);
    writeFileSync(flash, gunzipSync(readFileSync(`${DATA}/${id}.flash.gz`)));
    return new Board({ ...settings, id, flash, port: ports[id - 1] ?? 0 });
  });
  await Promise.all(boards.map((board) => board.start()));
  const data = join(directory, "3");
  cpSync(`${DATA}/3`, data, { recursive: true });
  const options = { id: 3, listen: members[3] ?? "", members, data, electionTimeout: 300 };
  const member = await startBoardMember(await loadMachine(file), options);
  onTestFinished(() => member.stop());

  await eventually("the version", () => member.version === version || undefined);
  expect(await member.query("")).toBe(STATE);
  for (const board of boards) expect(await board.ask("query")).toBe(`value ${STATE}`);
  expect(await member.propose("measured 17.30")).toMatch(reading);
});
