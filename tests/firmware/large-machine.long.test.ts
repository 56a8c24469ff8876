/** A machine with nearly the largest state, and its upgrade, on emulated boards and in a process. */

import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { whyNoBoards } from "../../host/cli/boards/emulated-board.js";
import { ramOf } from "../../host/cli/machine/ram.js";
import { writeMachineFile } from "../../host/wasm-machine/file.js";
import { MAX_FILE_BYTES } from "../../host/wasm-machine/layout.js";
import { build, COMPILE_TIMEOUT } from "../host/wasm-machine/sources.js";
import { Board, boardIsBuilt } from "../support/processes/board.js";
import { eventually, temporaryDirectory } from "../support/processes/harness.js";
import { freePorts } from "../support/processes/ports.js";
import { boardOf } from "./lone-board.js";

const INTERPRETERS = ["fast", "classic"] as const;

test.skipIf(!boardIsBuilt || INTERPRETERS.some((each) => whyNoBoards(each) !== undefined))(
  "a large machine runs in the RAM that its build prints",
  { timeout: COMPILE_TIMEOUT },
  async () => {
    const commands = Array.from(
      { length: 150 },
      (_, at) =>
        `export function add${at}(n: i32): i32 { assert(n > 0, "${`${at}`.padEnd(120, "!")}"); return (cells[${at}] += n); }`,
    );
    const source = `const cells = new StaticArray<i32>(3500);\n${commands.join("\n")}`;
    const { file } = await build(source, (await build(source)).file);
    const machine = join(temporaryDirectory(), "large.wasm");
    writeFileSync(machine, writeMachineFile(file));
    expect(statSync(machine).size).toBeGreaterThan(MAX_FILE_BYTES);
    const [port = 0] = await freePorts(1);
    await new Board({ id: 1, cluster: 1n, port, flash: `${machine}.flash`, flags: ["--machine", machine] }).start();
    for (const interpreter of INTERPRETERS) {
      const { board, said } = await boardOf({ interpreter, machine });
      await board.start();
      await eventually("the switch", () => said.find((line) => line.includes("switched")));
      expect(await board.ask("add149 5")).toMatch(/^ok \d+ 5$/);
      expect(JSON.parse(await board.ask("memory")).poolUsed).toBeLessThan(ramOf(file)[interpreter]);
    }
  },
);
