/** The initial members and the machine of `metalraft boards`. */

import { copyFileSync, existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { firstMembers, machineFile, savePlan, settleBoards } from "../../../../host/cli/boards/plan.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { freePorts } from "../../../support/processes/ports.js";

const built = (name: string) => `build/firmware/machines/${name}.wasm`;

test("a board that was switched on later is no first member, on any of them", () => {
  const boards = [1, 2, 3, 5].map((id) => ({ id, port: 7400 + id }));
  const plan = { cluster: "0x1", boards, server: { id: 4, port: 7404, http: 8101 } };
  const first = "1=127.0.0.1:7401,2=127.0.0.1:7402,3=127.0.0.1:7403";
  expect(boards.map(({ id }) => firstMembers(plan, id))).toEqual([first, first, first, undefined]);
});

test.skipIf(!existsSync(built("tally-2")))("boards take a machine that takes over, and no other", async () => {
  const directory = temporaryDirectory();
  const [port = 0, own = 0, http = 0] = await freePorts(3);
  await savePlan(directory, { cluster: "0x1", boards: [{ id: 1, port }], server: { id: 2, port: own, http } });
  copyFileSync(built("tally-1"), `${directory}/machine.wasm`);
  await settleBoards(directory, { machine: readFileSync(built("tally-2")) });
  await expect(settleBoards(directory, { machine: readFileSync(built("probe")) })).rejects.toThrow("--previous");
  expect(readFileSync(machineFile(directory) ?? "")).toEqual(readFileSync(built("tally-2")));
});
