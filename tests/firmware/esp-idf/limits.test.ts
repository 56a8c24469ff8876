/**
 * Runs limits.c and wifi_day.c of firmware/ports/esp-idf/test/. The linker drops the functions that limits.c does not
 * call, and has no fakes for.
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

it.skipIf(rootOf("WAMR") === undefined).each([
  ["a board gets back onto its network all day", {}],
  ["a setting turns the restart of Wi-Fi off", { METALRAFT_WIFI_RESTART_AFTER: "0" }],
])("%s", { timeout: 120_000 }, (_, settings) => {
  const directory = temporaryDirectory();
  const program = join(directory, "wifi_day");
  writeSdkconfig(directory, "esp32c3", settings);
  const includes = [directory, "test/stubs", "main", ...INCLUDES].map((path) => `-I${path}`);
  const flags = [...FLAGS, "-Wno-unused-parameter", ...includes];
  execFileSync("cc", [...flags, "test/wifi_day.c", "-o", program], { cwd: PROJECT });
  for (let seed = 1; seed <= 30; seed++) {
    const { status, stderr } = spawnSync(program, [`${seed}`], { encoding: "utf8" });
    expect(status, `seed ${seed} ${stderr}`).toBe(0);
  }
});
