/** An emulated board that is a cluster of its own. */

import { join } from "node:path";
import { onTestFinished } from "vitest";
import { EmulatedBoard, type EmulatedBoardOptions } from "../../host/cli/boards/emulated-board.js";
import { eventually, temporaryDirectory } from "../support/processes/harness.js";
import { freePorts } from "../support/processes/ports.js";

export async function boardOf(options: Partial<EmulatedBoardOptions> = {}) {
  const [port = 0] = await freePorts(1);
  const said: string[] = [];
  const flash = join(temporaryDirectory(), "flash");
  const board = new EmulatedBoard({
    id: 1,
    cluster: 1n,
    port,
    flash,
    members: `1=127.0.0.1:${port}`,
    electionTimeout: 100,
    ...options,
    onLog: (line) => said.push(line),
  });
  onTestFinished(() => board.kill());
  const leads = () =>
    eventually("it leads", async () => ((await board.status())?.role === "LEADER" ? true : undefined));
  return { board, flash, said, leads };
}
