/** The choice of a component's engine. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { chooseEngine, readChoice, unfitChips, writeChoice } from "../../../../host/cli/machine/engine.js";
import { sized } from "../../../../host/wasm-machine/binary.js";
import { format1, type MachineFile } from "../../../../host/wasm-machine/file.js";

const KCONFIG = readFileSync("firmware/ports/esp-idf/components/metalraft/Kconfig", "utf8");
const NONE = readChoice("");

/** A module with one function of so many `nop`s. */
function fileOf(codeBytes: number): MachineFile {
  const body = sized([0, ...Buffer.alloc(codeBytes, 1), 0x0b]);
  const sections = [1, 4, 1, 0x60, 0, 0, 3, 2, 1, 0, 10, ...sized([1, ...body])];
  return { ...format1(Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0, ...sections), 2048), sha256: "" };
}

test.each([
  [2500, "wamr", []],
  [5000, "hybrid", ["ESP32"]],
  [10_000, "hybrid", ["ESP32", "ESP32-C3"]],
  [30_000, "wasm2c", ["ESP32", "ESP32-C3", "ESP32-S3"]],
])("%d bytes of code get %s, because WAMR does not fit %j", (bytes, engine, chips) => {
  expect([chooseEngine(fileOf(bytes), NONE).engine, unfitChips(fileOf(bytes), "wamr")]).toEqual([engine, chips]);
});

test("a component keeps its engine while that fits, and a wanted one is taken although it does not", () => {
  const hybrid = readChoice(writeChoice(KCONFIG, chooseEngine(fileOf(100), NONE, "hybrid")));
  expect(chooseEngine(fileOf(100), hybrid)).toEqual({ engine: "hybrid", isFixed: true });
  expect(chooseEngine(fileOf(30_000), hybrid).engine).toBe("wasm2c");
  expect(chooseEngine(fileOf(30_000), hybrid, "wamr").engine).toBe("wamr");
});

test("an old sdkconfig cannot override a wanted engine, because its settings have no prompts", () => {
  const prompts = (kconfig: string) => [...kconfig.matchAll(/ENGINE_(\w+)\s+bool "/g)].map(([, name]) => name);
  const compiled = readChoice(writeChoice(KCONFIG, chooseEngine(fileOf(30_000), NONE)));
  for (const wanted of ["wamr", "hybrid", "wasm2c"] as const) {
    const kconfig = writeChoice(KCONFIG, chooseEngine(fileOf(100), compiled, wanted));
    expect([readChoice(kconfig).engine, prompts(kconfig)]).toEqual([wanted, []]);
  }
  expect(prompts(writeChoice(KCONFIG, chooseEngine(fileOf(100), NONE)))).toEqual(["WASM2C"]);
});
