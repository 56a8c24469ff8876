/** The guide's door on three emulated 32-bit boards and a fourth that joins, with its project's engine and pool. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, expect, it, onTestFinished } from "vitest";
import { whyNoBoards } from "../../../host/cli/boards/emulated-board.js";
import { Project, readMachine } from "../../../host/cli/machine/project-directory.js";
import { chipsTooSmall } from "../../../host/cli/machine/ram.js";
import { roomOf } from "../../../host/cli/machine/room.js";
import { serveMachine } from "../../../host/cli/machine/serve.js";
import { buildMachine } from "../../../host/wasm-machine/compile.js";
import { CliProcess, eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { snippet } from "../guide/snippets.js";
import { DOOR, says, startDoors } from "./doors.js";

const SOURCE = "firmware/examples/door.ts";
const patient = { timeout: 600_000 };

async function poolOfGuide() {
  const directory = temporaryDirectory();
  const flags = /project door\.ts door (.*)/.exec(snippet("firmware", "project door.ts"))?.[1]?.split(" ") ?? [];
  const writing = new CliProcess(["machine", "project", SOURCE, directory, "--wifi", "", ...flags]);
  expect(await writing.ended).toMatchObject({ code: 0 });
  const { pool } = new Project(directory);
  assert(pool?.engine === "classic" && pool.reserve === 0, writing.stdout);
  return pool;
}

/** @returns the path of the door with the guide's edit, and with room for so many badges */
async function editedDoor(badges: number, previous: string): Promise<string> {
  const source = join(temporaryDirectory(), "door.ts");
  writeFileSync(
    source,
    readFileSync(SOURCE, "utf8").replaceAll("48", `${badges}`) + snippet("firmware", "let celsius"),
  );
  writeFileSync(`${source}.wasm`, (await buildMachine(source, readMachine(previous))).bytes);
  return `${source}.wasm`;
}

it.skipIf(whyNoBoards("classic") !== undefined)("the door takes deployments under WAMR", patient, async () => {
  const pool = await poolOfGuide();
  const edited = await editedDoor(48, DOOR);
  const [larger, tooLarge] = [await editedDoor(56, edited), await editedDoor(120, edited)];
  const fitting = [edited, larger, tooLarge].filter((file) => roomOf(readMachine(file), pool) >= 0);
  expect(fitting).toEqual([edited, larger]);
  expect(chipsTooSmall(readMachine(edited), pool.engine, pool.bytes)).toEqual([]);

  const { address, boards, gateway } = await startDoors({ interpreter: pool.engine, poolBytes: pool.bytes });
  const [one, two, three, joiner] = boards;
  await says(one, "enrol 7 Ada Staff", /^ok/);
  await gateway.commands["swipe"]?.({ uid: 7n }, patient);
  await gateway.deploy(edited, patient);
  await expect(gateway.deploy(tooLarge, patient)).rejects.toThrow("too little RAM");
  for (const board of [one, two, three]) await says(board, "display", /20.0 C, 1 swipes/);

  // Board 2 accepts the next file, and loses its power before the switch.
  const served = await serveMachine(gateway, DOOR, { listen: "127.0.0.1:0", adminToken: "admin" });
  onTestFinished(() => served.stop());
  const flags = ["--node", `127.0.0.1:${served.port}`, "--token", "admin", "--timeout", "600"];
  await three.kill();
  const deploying = new CliProcess(["machine", "deploy", larger, ...flags]);
  const isReady = (id: number) => deploying.stderr.includes(`node ${id} has the file`);
  await eventually("the file on two boards", () => [1, 2].every(isReady) || undefined);
  await gateway.commands["swipe"]?.({ uid: 7n }, patient);
  await two.kill();
  await three.start();
  expect(await deploying.ended).toMatchObject({ code: 1 });
  expect(deploying.stdout).toContain("the cluster runs version 3");
  expect(deploying.stderr).toContain("node 2 has not switched");

  await two.start();
  await joiner.start();
  await says(joiner, `join ${address(2)}`, /^ok|has members already/);
  await says(joiner, "members", /5 voter/);
  for (const board of boards) {
    await says(board, "status", new RegExp(readMachine(larger).sha256.slice(0, 8)));
    await says(board, "display", /20.0 C, 2 swipes/);
  }
});
