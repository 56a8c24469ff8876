/** The door on three emulated boards with the engine hybrid. A Node member deploys its next versions, and no board is flashed. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { whyNoBoards } from "../../../host/cli/boards/emulated-board.js";
import { serveMachine } from "../../../host/cli/machine/serve.js";
import { chromiumPath } from "../../../host/tools/pictures/chromium.mjs";
import { buildMachine } from "../../../host/wasm-machine/compile.js";
import { readMachineFile } from "../../../host/wasm-machine/file.js";
import { CliProcess, eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { DOOR, GATEWAY, says, startDoors } from "./doors.js";
import { openPhone } from "./phone.js";

/** A bound on hanging, in ms. */
const TIMEOUT_MS = 600_000;
const patient = { timeout: TIMEOUT_MS };

/** The door with one more query, which returns this number. */
async function nextDoor(edition: number, previous: Uint8Array): Promise<Uint8Array> {
  const source = join(temporaryDirectory(), "door.ts");
  const query = `/** @query */\nexport function edition(): u8 {\n  return ${edition};\n}\n`;
  writeFileSync(source, `${readFileSync("firmware/examples/door.ts", "utf8")}\n${query}`);
  return (await buildMachine(source, readMachineFile(previous))).bytes;
}

it.skipIf(whyNoBoards("hybrid") !== undefined || chromiumPath() === undefined)(
  "the door is used from its page, is deployed twice while a board is off, and a board joins with the first image",
  async () => {
    const { address, boards, gateway } = await startDoors({ interpreter: "hybrid" });
    const [one, two, three, joiner] = boards;
    const served = await serveMachine(gateway, DOOR, { listen: "127.0.0.1:0", token: "caller", adminToken: "admin" });
    onTestFinished(() => served.stop());
    const phone = await openPhone(served.url, "caller");
    await phone.call("Enrol", { Uid: "0x7", Holder: "<b>Ada</b>", Role: "Staff" }, "Done");
    await phone.call("Badge", { Uid: "8" }, "no such badge");
    await phone.call("Badge", { Uid: "7" }, "<b>Ada</b>");

    let file: Uint8Array = readFileSync(DOOR);
    for (const [version, off] of [[2, three] as const, [3, two] as const]) {
      file = await nextDoor(version, file);
      await off.kill();
      const path = join(temporaryDirectory(), "next.wasm");
      writeFileSync(path, file);
      const flags = ["--node", `127.0.0.1:${served.port}`, "--token", "admin", "--timeout", `${TIMEOUT_MS / 1000}`];
      const deploying = new CliProcess(["machine", "deploy", path, ...flags]);
      const lines = [1, 2, 3, GATEWAY].map((id) => `node ${id} ${id === off.id ? "does not respond" : "has the file"}`);
      await eventually("all but one", () => lines.every((line) => deploying.stderr.includes(line)) || undefined);
      await phone.page
        .getByRole("listitem")
        .filter({ hasText: `Member ${off.id}` })
        .getByText("No response")
        .waitFor();
      await gateway.commands["swipe"]?.({ uid: 7n }, patient);
      await phone.shows("Count", `${version - 1}`);
      expect(gateway.version).toBe(version - 1);
      await off.start();
      expect(await deploying.ended).toMatchObject({ code: 0 });
      expect(deploying.stdout).toContain(`the cluster runs version ${version}`);
      await phone.shows("Edition", `${version}`);
      for (const board of [one, two, three]) await says(board, "local edition", new RegExp(`^value ${version}$`));
    }

    // A board that has lost its power finds the file in its slot.
    await one.kill();
    await one.start();
    await says(one, "local edition", /^value 3$/);
    await joiner.start();
    await says(joiner, `join ${address(2)}`, /^ok|has members already/);
    await says(joiner, "badge 7", /holder="<b>Ada/);
    await says(joiner, "count", /^value 2$/);
    await eventually("equal digests", async () => {
      const statuses = await Promise.all(boards.map((board) => board.ask("status")));
      return statuses.every((status) => status.includes(`"digest":"${gateway.digest}"`)) || undefined;
    });
  },
  TIMEOUT_MS,
);
