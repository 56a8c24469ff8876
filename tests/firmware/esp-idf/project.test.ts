/** The ESP-IDF project, without ESP-IDF: its settings and partitions add up, and its sources compile for every target. */

import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { compile, FLAGS, INCLUDES, realHeaders } from "./compile.js";
import {
  defaultsOf,
  OWN_KCONFIG,
  PROJECT,
  partition,
  partitions,
  rootOf,
  SOURCES,
  symbolsOf,
  TARGETS,
  writeSdkconfig,
} from "./project.js";

const WAMR = rootOf("WAMR");
const SECTOR = 4096;
const MIB = 1024 * 1024;
/** A machine whose share of the classic interpreter's pool is 44 KiB, beside 16 KiB of linear memory. */
const MACHINE = Object.entries({ CODE: 8192, DATA: 2048, STATE: 12_288, MEMORY: 14_000 }).map(
  ([name, bytes]) => `MACHINE_${name}_BYTES=${bytes}`,
);

/** Settings of ESP-IDF's own that the project sets: which of its components' Kconfig files has each. */
const ESP_IDF = {
  PARTITION_TABLE_CUSTOM: "partition_table/Kconfig.projbuild",
  PARTITION_TABLE_CUSTOM_FILENAME: "partition_table/Kconfig.projbuild",
  ESPTOOLPY_FLASHSIZE_4MB: "esptool_py/Kconfig.projbuild",
  COMPILER_OPTIMIZATION_PERF: "../Kconfig",
  COMPILER_OPTIMIZATION_ASSERTIONS_SILENT: "../Kconfig",
  FREERTOS_HZ: "freertos/Kconfig",
  LWIP_UDP_RECVMBOX_SIZE: "lwip/Kconfig",
  LWIP_SNTP_STARTUP_DELAY: "lwip/Kconfig",
  UART_ISR_IN_IRAM: "esp_driver_uart/Kconfig; driver/Kconfig before 5.3",
  ESP_WIFI_IRAM_OPT: "esp_wifi/Kconfig",
  ESP_WIFI_RX_IRAM_OPT: "esp_wifi/Kconfig",
  NEWLIB_NANO_FORMAT: "newlib/Kconfig, up to 5.4",
  LIBC_NEWLIB_NANO_FORMAT: "newlib/Kconfig, from 5.5 on",
  ESP_DEFAULT_CPU_FREQ_MHZ_160: "esp_system/port/soc/<target>/Kconfig.cpu",
  ESP_DEFAULT_CPU_FREQ_MHZ_240: "esp_system/port/soc/<target>/Kconfig.cpu",
};

const CONSOLES = ["ESP_CONSOLE_UART_DEFAULT", "ESP_CONSOLE_USB_SERIAL_JTAG"];
const SECOND_CONSOLE = { ESP_CONSOLE_SECONDARY_USB_SERIAL_JTAG: "y" };

const UART = { ESP_CONSOLE_UART_DEFAULT: "y", ESP_CONSOLE_UART_NUM: "0" };

let directory = "";
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), "metalraft-esp-idf-"));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe("the partitions", () => {
  it("follow the partition table, on their boundaries, one after the other, within 4 MiB", () => {
    let end = 0x9000;
    for (const { name, offset, size, type } of partitions()) {
      const boundary = type === "app" ? 0x10000 : SECTOR;
      expect([name, offset, size % SECTOR]).toEqual([name, Math.ceil(end / boundary) * boundary, 0]);
      end = offset + size;
    }
    expect(end).toBeLessThanOrEqual(4 * MIB);
    for (const target of TARGETS) expect(defaultsOf(target).get("ESPTOOLPY_FLASHSIZE_4MB")).toBe("y");
  });

  it("have the log's under the name and type that the sources look for", () => {
    const header = readFileSync(join(PROJECT, "main/member.h"), "utf8");
    const name = /MEMBER_PARTITION "(\w+)"/.exec(header)?.[1] ?? "";
    expect(partition(name)).toMatchObject({ type: "data", subtype: "undefined" });
  });

  it("have slots for deployed machines", () => {
    expect(partition("machines")).toMatchObject({ subtype: "undefined", size: 0x40000, flags: "encrypted" });
  });

  it("have two slots for updates, and keep the settings where boards have them", () => {
    expect(partitions().flatMap(({ subtype, type }) => (type === "app" ? [subtype] : []))).toEqual(["ota_0", "ota_1"]);
    expect(partition("otadata")).toMatchObject({ subtype: "ota", size: 2 * SECTOR });
    expect(partition("nvs")).toMatchObject({ offset: 0x9000, size: 0x6000 });
  });

  it("keep the log where boards have it, and have what flash encryption needs", () => {
    expect(partition("raftlog")).toMatchObject({ offset: 0x200000, size: 0x40000, flags: "encrypted" });
    expect(partition("nvs_keys")).toMatchObject({ subtype: "nvs_keys", flags: "encrypted" });
  });
});

it.each([
  [{}, 32],
  [{ SPIRAM_MODE_OCT: "y" }, 37],
  [{ ESPTOOLPY_OCT_FLASH: "y" }, 37],
])("an ESP32-S3 with %o keeps the GPIOs up to %i for its memory", (settings, last) => {
  const place = mkdtempSync(join(directory, "pins-"));
  writeSdkconfig(place, "esp32s3", settings);
  const includes = [place, join(PROJECT, "main"), join(PROJECT, "test/stubs")].map((path) => `-I${path}`);
  const input = `#include "chip_pins.h"\nint main(void) { return !chip_is_memory_pin(${last}) || chip_is_memory_pin(${last + 1}); }`;
  execFileSync("cc", [...includes, "-o", join(place, "check"), "-xc", "-"], { input });
  expect(() => execFileSync(join(place, "check"))).not.toThrow();
});

// Each pool was just enough with a smaller core.
it.each([
  { kib: 96, enough: 98, settings: [], isFast: true },
  { kib: 54, enough: 55, settings: [], isFast: false },
  { kib: 98, enough: 99, settings: MACHINE, isFast: false },
  { kib: 114, enough: 115, settings: [...MACHINE, "CONFIG_METALRAFT_MEMORY_IN_POOL"], isFast: false },
])("the build says that a fixed pool of $kib KiB must grow", ({ enough, isFast, kib, settings }) => {
  const place = mkdtempSync(join(directory, "pool-"));
  writeFileSync(join(place, "sdkconfig.h"), isFast ? "#define CONFIG_WAMR_INTERP_FAST 1" : "");
  const build = (pool: number) => {
    const macros = [...settings, `CONFIG_METALRAFT_POOL_KIB=${pool}`].map((macro) => `-D${macro}`);
    const includes = [place, ...INCLUDES].map((path) => `-I${path}`);
    const header = join(PROJECT, "components/metalraft/pool.h");
    return spawnSync("cc", [...FLAGS, ...macros, ...includes, "-fsyntax-only", header], { encoding: "utf8" });
  };
  expect(build(kib)).toMatchObject({ status: 0, stderr: expect.stringContaining("Raise CONFIG_METALRAFT_POOL_KIB") });
  for (const pool of [enough, 0]) expect(build(pool)).toMatchObject({ status: 0, stderr: "" });
});

describe.each(TARGETS)("the settings for %s", (target) => {
  it("are ones that exist", () => {
    const unknown = [...defaultsOf(target).keys()].filter((name) => !name.startsWith("WAMR_") && !(name in ESP_IDF));
    expect(unknown).toEqual([]);
  });

  it.skipIf(WAMR === undefined)("name WAMR's options, and leave none on that the core does not need", () => {
    const kconfig = readFileSync(join(WAMR ?? "", "build-scripts/esp-idf/wamr/Kconfig"), "utf8");
    const known = symbolsOf(kconfig);
    const own = [...defaultsOf(target)].filter(([name]) => name.startsWith("WAMR_"));
    // Espressif's component has this option, and turns it on.
    const framework = "WAMR_ENABLE_APP_FRAMEWORK";
    expect(own).toContainEqual([framework, "n"]);
    expect(own.filter(([name]) => !known.has(name) && name !== framework)).toEqual([]);
    const isOnByItself = [...kconfig.matchAll(/config (WAMR_ENABLE_\w+)\n\s+bool .*\n\s+default y/g)];
    const on = isOnByItself.flatMap(([, name = ""]) => (defaultsOf(target).get(name) === "n" ? [] : [name]));
    expect(on).toEqual(["WAMR_ENABLE_INTERP"]);
  });

  it("are all that the sources ask for", () => {
    const files = [
      ...SOURCES,
      ...["CMakeLists.txt", "wamr_flags.cmake"].map((name) => join(PROJECT, "components/metalraft", name)),
    ];
    const text = files.map((file) => readFileSync(file, "utf8")).join("\n");
    const others = [
      ...CONSOLES,
      ...Object.keys({ ...ESP_IDF, ...UART, ...SECOND_CONSOLE }),
      "ESP_CONSOLE_UART_CUSTOM",
      "HEAP_HAS_EXEC_HEAP",
      "LIBC_PICOLIBC",
      "WAMR_ENABLE_INTERP",
      "WAMR_INTERP_FAST",
    ];
    const known = new Set([...symbolsOf(OWN_KCONFIG), ...others]);
    const asked = [...text.matchAll(/\bCONFIG_(\w+)/g)].map(([, name]) => name as string);
    expect(asked.filter((name) => !known.has(name))).toEqual([]);
    // That one only selects settings of mbedTLS and lwIP.
    expect([...symbolsOf(OWN_KCONFIG)].filter((name) => !asked.includes(name))).toEqual(["METALRAFT_CIPHER"]);
  });

  it.skipIf(WAMR === undefined).each(CONSOLES)("compile, with the console on %s", (device) => {
    const settings = { ...UART, ESP_CONSOLE_UART_DEFAULT: "n", [device]: "y" };
    expect(compile({ target, settings, directory })).toBe("");
  });

  it.skipIf(WAMR === undefined)("compile against the headers of ESP-IDF that a crate carries", async () => {
    const real = await realHeaders(target);
    expect(
      compile({ target, settings: { ...UART, ...SECOND_CONSOLE, METALRAFT_TASK_WATCHDOG: "y" }, directory, ...real }),
    ).toBe("");
  });
});
