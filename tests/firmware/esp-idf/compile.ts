/**
 * Compiles the component and the example as ESP-IDF does, but against stubs: of ESP-IDF's
 * headers and of the C library's and lwIP's as ESP-IDF has them. The headers of this machine are out of reach.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { crateDirectory } from "../../../host/tools/firmware/firmware-crates.mjs";
import { PROJECT, SOURCES, type Target, writeSdkconfig } from "./project.js";

const FIRMWARE = join(PROJECT, "../..");
const TEST = join(PROJECT, "test");
const HEADERS_MANIFEST = "firmware/ports/esp-idf/test/Cargo.toml";

/** The flags of ESP-IDF's project.cmake that decide what is an error, and stricter ones. */
export const FLAGS = ["-std=gnu17", "-D_GNU_SOURCE", "-DESP_PLATFORM", "-Wall", "-Wextra", "-Werror"];

const PORTABLE = ["include", "base", "flash", "frame", "kv", "aead", "net", "node", "settings", "console", "wasm"];
export const INCLUDES = [
  join(PROJECT, "components/metalraft/include"),
  ...PORTABLE.map((directory) => join(FIRMWARE, directory)),
];
/** The portable files that use the system's sockets and threads. */
const SOCKETS = ["net/resolver.c", "net/udp.c"].map((file) => join(FIRMWARE, file));

function ask(argument: string): string {
  return spawnSync("cc", [argument], { encoding: "utf8" }).stdout.trim();
}

export interface Compilation {
  readonly target: Target;
  readonly settings: Readonly<Record<string, string>>;
  readonly directory: string;
  /** Directories with headers that come before the stubs, and headers that come before everything. */
  readonly before?: readonly string[];
  readonly after?: readonly string[];
  readonly prelude?: string;
}

/** Lets the compiler read the port's own sources, which depend on settings and target; returns what it complains about. */
export function compile({ after = [], before = [], directory, prelude, settings, target }: Compilation): string {
  const place = mkdtempSync(join(directory, `${target}-`));
  writeSdkconfig(place, target, settings);
  const directories = [place, ...before, join(TEST, "stubs"), ...after, ...INCLUDES];
  const system = ["-nostdinc", "-isystem", join(TEST, "libc"), "-isystem", ask("-print-file-name=include")];
  const first = prelude === undefined ? [] : ["-include", prelude];
  const all = [
    ...FLAGS,
    "-fsyntax-only",
    ...system,
    ...first,
    ...directories.map((path) => `-I${path}`),
    ...SOURCES,
    ...SOCKETS,
  ];
  return spawnSync("cc", all, { encoding: "utf8" }).stderr;
}

/** The pool that other settings would give the machine of a build on the fakes. */
export function poolBytesOf(build: string, settings: Readonly<Record<string, string>>): number {
  const place = mkdtempSync(join(build, "pool-"));
  writeSdkconfig(place, "esp32c3", settings);
  const flags = readFileSync(join(build, "metalraft/CMakeFiles/metalraft.dir/flags.make"), "utf8");
  const includes = [place, join(PROJECT, "components/metalraft"), ...INCLUDES].map((path) => `-I${path}`);
  const input = '#include <stdio.h>\n#include "pool.h"\nint main(void) { printf("%ld", (long)(POOL_BYTES)); }';
  const program = join(place, "pool");
  execFileSync("cc", [...(flags.match(/-DMACHINE_\w+_BYTES=\d+/g) ?? []), ...includes, "-o", program, "-xc", "-"], {
    input,
  });
  return Number(execFileSync(program, { encoding: "utf8" }));
}

/** What the crate has of ESP-IDF's real headers, for `compile`. */
export async function realHeaders(target: Target): Promise<Pick<Compilation, "after" | "before" | "prelude">> {
  const crate = await crateDirectory(HEADERS_MANIFEST, "esp-wifi-sys");
  return {
    before: [join(crate, "headers"), join(crate, "headers/local"), join(TEST, "real")],
    after: [join(crate, "include"), join(crate, "include", target)],
    prelude: join(TEST, "real/prelude.h"),
  };
}

/** Names that the objects of some libraries take from elsewhere, but for those of the compiler and its C library's own. */
export function symbolsTaken(libraries: readonly string[]): string[] {
  const namesOf = (which: string) => {
    const lines = spawnSync("nm", [which, ...libraries], { encoding: "utf8" }).stdout.split("\n");
    return new Set(lines.map((line) => line.trim().split(" ").at(-1) ?? ""));
  };
  const own = namesOf("--defined-only");
  return [...namesOf("--undefined-only")].filter((name) => /^[a-zA-Z]\w*$/.test(name) && !own.has(name)).sort();
}
