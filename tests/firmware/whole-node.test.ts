/** A whole emulated board by itself: it leads a cluster of one, keeps its log on flash, and says what is wrong. */

import { readFileSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { whyNoBoards } from "../../host/cli/boards/emulated-board.js";
import { shippedCore } from "../../host/core/module.js";
import { eventually } from "../support/processes/harness.js";
import { boardOf } from "./lone-board.js";

describe.each(["classic", "fast", "wasm2c"] as const)("a board with the engine %s", (interpreter) => {
  it.skipIf(whyNoBoards(interpreter) !== undefined)("goes on from its flash when its power was cut", async () => {
    const { board, leads, said } = await boardOf({ interpreter });
    await board.start();
    const kind = interpreter === "wasm2c" ? "engine" : "interpreter";
    expect(said[0]).toBe(`metalraft: node 1, core ${shippedCore().sha256}, ${interpreter} ${kind}`);
    await leads();
    const all = 16;
    for (let i = 0; i < all; i++) expect(await board.ask(`put key${i % 8} value-${i}`)).toMatch(/^ok \d+$/);
    const memory = JSON.parse(await board.ask("memory")) as { stack: number; stackUsed: number };
    expect(memory.stackUsed).toBeLessThan(memory.stack * 0.9);
    await board.kill();
    await board.start();
    await leads();
    for (let i = all - 8; i < all; i++) {
      expect(await board.ask(`get key${i % 8}`)).toMatch(new RegExp(`^value \\d+ value-${i}$`));
    }
  });
});

it.skipIf(whyNoBoards() !== undefined)("a board restarts itself, as it does when the core traps", async () => {
  const { board, leads, said } = await boardOf();
  await board.start();
  await leads();
  expect(await board.ask("put key value")).toMatch(/^ok/);
  expect(await board.ask("restart")).toBe("ok");
  await eventually("its second start", () =>
    said.filter((line) => line.includes("started in")).length === 2 ? true : undefined,
  );
  await leads();
  expect(await board.ask("get key")).toMatch(/^value \d+ value$/);
});

describe.skipIf(whyNoBoards() !== undefined)("a board that cannot run", () => {
  it("says what else is on its flash, to each line too, and leaves it alone", async () => {
    const { board, flash } = await boardOf();
    await board.start();
    await board.kill();
    const text = "a file system, say";
    const other = text.repeat(readFileSync(flash).length / text.length);
    writeFileSync(flash, other, { flag: "r+" });
    await expect(board.start()).rejects.toThrow(/board 1 does not run: node 1: flash: .*format it/);
    expect(await board.ask("status")).toMatch(/^refused: node 1: flash: .*format it/);
    expect(readFileSync(flash).subarray(0, other.length).toString()).toBe(other);
  });

  it("does not take another node's flash", async () => {
    const { board, flash, leads } = await boardOf();
    await board.start();
    await leads();
    await board.kill();
    const other = await boardOf({ id: 2, flash });
    await expect(other.board.start()).rejects.toThrow(/node 2: flash: .*another node/);
  });

  it("says which setting is wrong", async () => {
    const { board } = await boardOf({ members: "1=nowhere,2" });
    await expect(board.start()).rejects.toThrow("has ended");
    const late = await boardOf({ electionTimeout: 1 });
    await expect(late.board.start()).rejects.toThrow('--election-timeout is "1", and must be from 20 to 3600000');
  });
});
