/**
 * Runs firmware/ports/esp-idf/test/limits.c. The linker drops the functions that it does not call, and has no fakes
 * for.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { FLAGS, INCLUDES } from "./compile.js";
import { PROJECT, rootOf, writeSdkconfig } from "./project.js";

const FLASH = join(PROJECT, "../../flash");
const CONSOLES = {
  ESP_CONSOLE_UART_DEFAULT: "y",
  ESP_CONSOLE_UART_NUM: "0",
  ESP_CONSOLE_SECONDARY_USB_SERIAL_JTAG: "y",
};

it.skipIf(rootOf("WAMR") === undefined)(
  "the pins, the console and the partitions keep their limits",
  () => {
    const directory = temporaryDirectory();
    const program = join(directory, "limits");
    writeSdkconfig(directory, "esp32c3", CONSOLES);
    const includes = [directory, "test/stubs", "main", "components/metalraft", ...INCLUDES].map((path) => `-I${path}`);
    const log = readdirSync(FLASH).filter((name) => name.endsWith(".c"));
    const sources = ["test/limits.c", "main/serial.c", "../../base/crc32c.c", ...log.map((name) => join(FLASH, name))];
    const flags = [...FLAGS, "-Wno-unused-parameter", "-DMR_FLASH_SMALL", "-ffunction-sections", "-Wl,--gc-sections"];
    execFileSync("cc", [...flags, ...includes, ...sources, "-pthread", "-o", program], { cwd: PROJECT });
    const { status, stderr } = spawnSync(program, { encoding: "utf8" });
    expect(status, stderr).toBe(0);
  },
  120_000,
);
