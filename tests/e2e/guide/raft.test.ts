/** The commands of the guide to Raft print what the page shows. tests/sim/explorer/situations.test.ts has its excerpts. */

import { expect, test } from "vitest";
import { SITUATIONS } from "../../../sim/explorer/situations/situations.js";
import { runCli } from "../../support/processes/harness.js";
import { commands } from "./snippets.js";

test.each(Object.keys(SITUATIONS))("the situation %s goes wrong without its rule", async (name) => {
  const [command] = commands("raft", `--situation ${name}\n`);
  expect(command?.line).toBe(`npm run sim -- --situation ${name}`);
  const { code, stdout } = await runCli(["sim", "--situation", name]);
  expect([code, stdout]).toEqual([0, `${command?.shown.join("\n")}\n`]);
  expect(stdout).toContain("\nBroken: ");
});
