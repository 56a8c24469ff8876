/** WAMR's files for ESP-IDF, compiled against picolibc with the component's flags: firmware/ports/esp-idf/test/picolibc/. */

import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { PICOLIBC } from "../../../host/tools/firmware.mjs";
import { missingOf } from "../../../host/tools/packages.mjs";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { PROJECT, rootOf, writeSdkconfig } from "./project.js";

const WAMR = rootOf("WAMR");

function build(major: number, settings: Readonly<Record<string, string>> = {}) {
  const directory = temporaryDirectory();
  writeSdkconfig(directory, "esp32c3", settings);
  const variables = {
    CMAKE_TOOLCHAIN_FILE: join(PROJECT, "../qemu-rv32/toolchain.cmake"),
    IDF_VERSION_MAJOR: major,
    SDKCONFIG: directory,
    WAMR_ROOT: WAMR,
  };
  const flags = Object.entries(variables).map(([name, value]) => `-D${name}=${value}`);
  execFileSync("cmake", ["-S", join(PROJECT, "test/picolibc"), "-B", directory, ...flags], { stdio: "pipe" });
  const env = { ...process.env, LC_ALL: "C" };
  const { status, stderr } = spawnSync("make", ["--keep-going", "-C", directory], { encoding: "utf8", env });
  return { status, errors: stderr.match(/.*: (fatal )?error: .*/gi)?.join("\n") ?? "" };
}

describe.skipIf(WAMR === undefined)("WAMR with picolibc", { timeout: 120_000 }, () => {
  beforeAll(async () => expect(await missingOf([PICOLIBC])).toBeUndefined(), 600_000);

  it("compiles with the flags for ESP-IDF 6, its assembler too", () => {
    expect(build(6, { LIBC_PICOLIBC: "y" })).toEqual({ status: 0, errors: "" });
  });

  it("asks the engine for linear memory with ESP-IDF 5 too", () => {
    const { errors } = build(5, { LIBC_PICOLIBC: "y" });
    // The stubs are those of version 6, which lacks that name.
    expect(errors.split("\n")).toEqual([expect.stringContaining("MALLOC_CAP_EXEC")]);
  });

  it("does not compile without them, and ESP-IDF 5 with newlib gets none", () => {
    const { errors } = build(5);
    for (const name of ["struct stat", "renameat", "MALLOC_CAP_EXEC"]) expect(errors).toContain(name);
  });
});
