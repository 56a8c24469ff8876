/** `machine build --component`, from the packed npm package to a board on the fakes of ESP-IDF. */

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { installInto, pack } from "../../../host/tools/testing/package-smoke.mjs";
import { readMachineFile } from "../../../host/wasm-machine/file.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { poolBytesOf } from "./compile.js";
import { buildOnFakes, FakeBoard } from "./fake-board.js";
import { rootOf } from "./project.js";

const ENGINES = {
  fast: {},
  classic: { WAMR_INTERP_FAST: "n" },
  hybrid: { METALRAFT_ENGINE_HYBRID: "y" },
  wasm2c: { METALRAFT_ENGINE_WASM2C: "y" },
};
/** With the automatic pool, linear memory lies beside it. */
const CORE_MEMORY = 15 * 1024;

test.skipIf(rootOf("WAMR") === undefined)(
  "the package alone writes a component, which builds wherever it is copied",
  async () => {
    const project = temporaryDirectory();
    const at = (path: string) => join(project, path);
    await installInto(project, at((await pack(project)).archive));
    symlinkSync(resolve("node_modules/assemblyscript"), at("node_modules/assemblyscript"));
    const build = (source: string, flags: string, command = "build") => {
      const args = ["machine", command, resolve(`firmware/wasm/test/${source}`), ...flags.split(" ")];
      const main = at("node_modules/metalraft/dist/host/cli/main.js");
      const { stderr, stdout } = spawnSync(process.execPath, [main, ...args], { cwd: project, encoding: "utf8" });
      return stdout + stderr;
    };
    const dependencies = () => Object.keys(parse(readFileSync(at("c/idf_component.yml"), "utf8")).dependencies);

    expect(build("tally-1.ts", "p --wifi home --wifi-password secret", "project")).toContain("room to grow");
    for (const file of [".gitignore", "main/Kconfig.projbuild", "partitions.csv", "sdkconfig.defaults.esp32c3"])
      expect(existsSync(at(`p/${file}`)), file).toBe(true);
    expect(build("tally-1.ts", "--component .")).toContain("it has other files");
    expect(build("tally-1.ts", "--engine wasm2c")).toContain("--engine needs --component");
    expect(build("kinds.ts", "--component c")).toMatch(
      /WAMR fast \d+ KiB.*engine hybrid, because WAMR does not fit ESP32/s,
    );
    expect(JSON.parse(build("kinds.ts", "--component c --engine wamr --json"))).toMatchObject({
      engine: "wamr",
      unfitChips: ["ESP32", "ESP32-C3"],
      warnings: [
        "the engine WAMR does not fit ESP32, ESP32-C3: use --engine hybrid for those chips, or choose WAMR's classic interpreter in menuconfig",
      ],
    });
    expect(dependencies()).toEqual(["idf", "espressif/wasm-micro-runtime"]);
    const [, kept = ""] =
      /another machine.*--previous (.+)/.exec(build("tally-1.ts", "--component c --engine wasm2c")) ?? [];
    expect(readFileSync(at(kept))).toEqual(readFileSync(at("kinds.wasm")));
    const { ramBytes, warnings } = JSON.parse(build("tally-2.ts", "--component c --previous tally-1.wasm --json"));
    expect(warnings.join()).not.toContain("another machine");
    expect(dependencies()).toEqual(["idf"]);
    expect(readFileSync(at("c/Kconfig"), "utf8")).toMatch(/WASM2C\s+bool\s+default y/);
    expect([1, 2].map((version) => existsSync(at(`c/include/tally-${version}.wasm.h`)))).toEqual([false, true]);

    rmSync(at("node_modules"), { recursive: true });
    renameSync(at("c"), at("metalraft"));
    const chosen = { ...ENGINES.wasm2c, WAMR_ENABLE_INTERP: "n", METALRAFT_POOL_KIB: "0", METALRAFT_UNSEALED_TOO: "y" };
    buildOnFakes(at("build"), chosen, "example", at("metalraft"));
    const [port = 0] = await freePorts(1);
    const fresh = new FakeBoard({ FAKE_FLASH: at("flash") }, at("build/example"));
    const board = await fresh.setUp({ id: 1, port, members: `1=127.0.0.1:${port}` });
    expect(await board.until("migrated", /^value/)).toBe("value 1");

    // The printed RAM is that of the component's build, within 1 KiB.
    const { memoryBytes } = readMachineFile(readFileSync(at("tally-2.wasm")));
    for (const [engine, settings] of Object.entries(ENGINES)) {
      const heap = { hybrid: memoryBytes, wasm2c: 0 }[engine] ?? CORE_MEMORY + memoryBytes;
      expect(Math.abs(ramBytes[engine] - poolBytesOf(at("build"), settings) - heap), engine).toBeLessThan(1024);
    }
  },
  400_000,
);
