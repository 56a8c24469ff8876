/** The RAM that `machine build` prints, against what the emulated board takes. */

import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { whyNoBoards } from "../../../host/cli/boards/emulated-board.js";
import { ramOf } from "../../../host/cli/machine/ram.js";
import { projectPool, roomOf } from "../../../host/cli/machine/room.js";
import { NODE_ENGINES } from "../../../host/tools/firmware/firmware-rv32.mjs";
import { readMachineFile } from "../../../host/wasm-machine/file.js";
import { built } from "../consoles.js";
import { boardOf } from "../lone-board.js";

describe.each(NODE_ENGINES)("the pool of the engine %s", (engine) => {
  const names = ["thermostat", "lists", engine === "wasm2c" ? "irrigation-2" : "door"];

  it.skipIf(whyNoBoards(engine) !== undefined).each(names)("holds %s, and is not much larger", async (name) => {
    const machine = built(`machines/${name}.wasm`);
    const { board } = await boardOf({ interpreter: engine, machine });
    await board.start();
    const { poolUsed } = JSON.parse(await board.ask("memory"));
    const printed = ramOf(readMachineFile(readFileSync(machine)))[engine];
    expect(printed).toBeGreaterThan(poolUsed);
    // It has a quarter more for a deployed version, and its parts are rounded up.
    expect(printed).toBeLessThan(1.35 * poolUsed);
  });

  it.skipIf(engine === "wasm2c" || whyNoBoards(engine) !== undefined).each(names)(
    "starts %s with no room to grow",
    async (name) => {
      const machine = built(`machines/${name}.wasm`);
      const file = readMachineFile(readFileSync(machine));
      const pool = { ...projectPool(file, engine), reserve: 0 };
      const { board, leads } = await boardOf({
        interpreter: engine,
        machine,
        poolBytes: pool.bytes - roomOf(file, pool),
      });
      await board.start();
      expect(await leads()).toBe(true);
    },
  );
});
