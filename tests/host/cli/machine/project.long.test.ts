/** `machine project`, and the room that a machine has to grow. */

import { execFileSync } from "node:child_process";
import { appendFileSync, copyFileSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { machineCommand } from "../../../../host/cli/machine/machine.js";
import { Project, readMachine } from "../../../../host/cli/machine/project-directory.js";
import { largestPool } from "../../../../host/cli/machine/ram.js";
import { type Pool, roomOf } from "../../../../host/cli/machine/room.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { COMPILE_TIMEOUT } from "../../wasm-machine/sources.js";

const patient = { timeout: 3 * COMPILE_TIMEOUT };

function desk() {
  const directory = temporaryDirectory();
  const at = (path: string) => join(directory, path);
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const run = async (command: string, ...words: string[]) => {
    write.mockClear();
    await machineCommand().parseAsync([command, at("count.ts"), ...words], { from: "user" });
    return write.mock.calls.map(([text]) => text).join("");
  };
  writeFileSync(at("count.ts"), "let count = 0; export function up(): i32 { return ++count; }\n");
  return { at, run };
}

test("running it again keeps the key, the user's files and the lineage of the machine", patient, async () => {
  const { at, run } = desk();
  const project = new Project(at("p"));
  const settings = () => ["DATAGRAM_KEY", "CLUSTER_ID", "POOL_KIB"].map((name) => project.setting(name));
  const machine = () => readMachine(project.imageMachine ?? "");
  await run("project", at("p"), "--wifi", "home", "--wifi-password", "first secret");
  const [before, first] = [settings(), machine().sha256];
  expect(before.join()).toMatch(/^[0-9a-f]{64},\d+,120$/);

  writeFileSync(at("p/main/main.c"), "mine");
  writeFileSync(at("p/sdkconfig"), 'CONFIG_OTHER=y\n# default:\nCONFIG_METALRAFT_WIFI_SSID="home"\n');
  await run("project", at("p"), "--wifi", '"$&" \\', "--wifi-password", "second secret");
  expect(readFileSync(at("p/sdkconfig"), "utf8")).toContain(
    'CONFIG_OTHER=y\nCONFIG_METALRAFT_WIFI_SSID="\\"$&\\" \\\\"\n',
  );
  expect([settings(), machine().sha256, project.setting("WIFI_SSID")]).toEqual([before, first, '"$&" \\']);

  appendFileSync(at("count.ts"), "export function reset(): void { count = 0; }");
  project.configure("CLUSTER", { POOL_KIB: 20 });
  appendFileSync(at("p/sdkconfig.secrets"), 'CONFIG_METALRAFT_WIFI_SSID="edited"\n');
  expect(await run("project", at("p"))).toMatch(/version 2 takes over.*overrides CONFIG_METALRAFT_WIFI_SSID/s);
  expect([settings(), machine().previous?.sha256]).toEqual([before, first]);
  expect(readFileSync(at("p/main/main.c"), "utf8")).toBe("mine");

  project.writeKeyFile();
  const unignored = ["grep", "--no-index", "--exclude-standard", "-lE", `second secret|${before[0]}|^mine$`];
  expect(execFileSync("git", unignored, { cwd: at("p"), encoding: "utf8" })).toBe("main/main.c\n");
  rmSync(at("p/sdkconfig.secrets"));
  expect(() => project.token("page")).toThrow("copy sdkconfig.secrets");
});

test("an edit follows the version that machine serve saw, and warns of a later image", patient, async () => {
  const { at, run } = desk();
  const project = new Project(at("p"));
  const image = () => readMachine(project.imageMachine ?? "");
  await run("project", at("p"), "--wifi", "");
  project.recordRunning(readFileSync(project.imageMachine ?? ""));
  const first = image();
  appendFileSync(at("count.ts"), "export function two(): void { count = 2; }");
  expect(await run("project", at("p"))).not.toContain("--previous");
  const second = image();
  appendFileSync(at("count.ts"), "export function three(): void { count = 3; }");
  const [, kept = ""] = /--previous '?(.*\.wasm)/.exec(await run("project", at("p"))) ?? [];
  expect(image().previous?.sha256).toBe(first.sha256);
  expect(await run("project", at("p"), "--previous", kept)).not.toContain("--previous");
  expect(image().previous?.sha256).toBe(second.sha256);
});

test("a project keeps its main/, and gets a new one once that is moved", patient, async () => {
  const { at, run } = desk();
  await run("project", at("p"), "--wifi", "home", "--wifi-password", "");
  const pins = () => readFileSync(at("p/main/pins.c"), "utf8");
  const example = pins();
  writeFileSync(at("p/main/pins.c"), "/* edited */");
  await run("project", at("p"));
  expect(pins()).toBe("/* edited */");
  renameSync(at("p/main"), at("p/main.old"));
  await run("project", at("p"));
  expect(pins()).toBe(example);
});

test("a new project has a version, and a margin of static RAM on the plain ESP32", patient, async () => {
  const { at, run } = desk();
  await run("project", at("p"), "--wifi", "");
  expect(readFileSync(at("p/CMakeLists.txt"), "utf8")).toMatch(/^project\(count VERSION [\d.]+\)$/m);
  expect(readFileSync(at("p/sdkconfig.defaults.esp32"), "utf8")).toContain("ASSERTIONS_SILENT=y");
  const { imageMachine = "", pool } = new Project(at("p"));
  const margin = largestPool(readMachine(imageMachine), "hybrid") - (pool?.bytes ?? Number.NaN);
  expect(margin).toBeGreaterThanOrEqual(2048);
});

test("a new project turns WAMR's App framework off, and an older one is told how", patient, async () => {
  const { at, run } = desk();
  const setting = "CONFIG_WAMR_ENABLE_APP_FRAMEWORK";
  expect(await run("project", at("p"), "--wifi", "")).not.toContain(setting);
  writeFileSync(at("p/sdkconfig.defaults"), "");
  expect(await run("project", at("p"))).toContain(`set ${setting}=n`);
  writeFileSync(at("p/sdkconfig"), `${setting}=y`);
  for (const [preset, warnings] of Object.entries({ n: 1, y: 0 })) {
    writeFileSync(at("p/sdkconfig.defaults"), `${setting}=${preset}`);
    expect(new Project(at("p")).checkAppFramework()).toHaveLength(warnings);
  }
});

/** A project for a machine that is too large for the fast interpreter. */
async function largeProject(...flags: string[]) {
  const { at, run } = desk();
  appendFileSync(
    at("count.ts"),
    "const seen = new StaticArray<i32>(3600); export function see(): void { seen[count]++; }",
  );
  const update = (...words: string[]) => run("project", at("p"), ...words);
  await update("--wifi", "", ...flags);
  return { at, run, update, project: new Project(at("p")) };
}

test("--engine wamr takes the classic interpreter where it must, until the engine changes", patient, async () => {
  const { at, project, run, update } = await largeProject();
  const fast = "# CONFIG_WAMR_INTERP_CLASSIC is not set\nCONFIG_WAMR_INTERP_FAST=y\n";
  const sdkconfig = () => readFileSync(at("p/sdkconfig"), "utf8");
  writeFileSync(at("p/sdkconfig"), fast.replaceAll(/.+\n/g, "# default:\n$&").replaceAll("\n", "\r\n"));
  for (const flags of [["--engine", "wamr"], []])
    expect(await update(...flags)).toMatch(/WAMR classic\n(?!.*warning)/s);
  expect(sdkconfig()).toMatch(/^CONFIG_WAMR_INTERP_CLASSIC=y\n# CONFIG_WAMR_INTERP_FAST is not set\n.*INTO_FLASH=y/s);
  expect(await run("build", "-o", at("1.wasm"), "--component", at("p/components/metalraft"))).toMatch(/classic\n$/);

  renameSync(at("p/sdkconfig"), at("sdkconfig"));
  rmSync(at("p/components"), { recursive: true });
  project.configure("CLUSTER", { POOL_KIB: 122 });
  await update();
  expect(project.pool).toMatchObject({ engine: "classic", bytes: 122 * 1024 });
  writeFileSync(at("p/sdkconfig"), fast);
  expect(project.checkPresets().join()).toContain("overrides CONFIG_WAMR_INTERP_CLASSIC");
  renameSync(at("sdkconfig"), at("p/sdkconfig"));
  await update("--engine", "hybrid");
  expect(sdkconfig()).toContain(fast);
});

test.each([
  ["hybrid", "hybrid", 52],
  ["wamr", "fast", 130],
])("an earlier project with %s keeps a pool that has no room for linear memory", patient, async (flag, engine, kib) => {
  const { at, project, update } = await largeProject("--engine", flag);
  const presets = `CONFIG_METALRAFT_CLUSTER_ID=7\nCONFIG_METALRAFT_POOL_KIB=${kib}\n`;
  writeFileSync(at("p/sdkconfig.cluster"), presets);
  for (const flags of [[], ["--engine", flag]]) expect(await update(...flags)).toContain("room to grow: about");
  expect(readFileSync(at("p/sdkconfig.cluster"), "utf8")).toBe(presets);
  expect(project.pool).toMatchObject({ engine, reserve: 20 * 1024 });
});

test("a fixed pool grows if it held the machine only beside a smaller core", patient, async () => {
  const { at, project, update } = await largeProject("--engine", "wamr");
  const room = () => roomOf(readMachine(project.imageMachine ?? ""), project.pool as Pool);
  const presets = (kib: number) => `CONFIG_WAMR_INTERP_CLASSIC=y\nCONFIG_METALRAFT_POOL_KIB=${kib}\n`;
  writeFileSync(at("p/sdkconfig.cluster"), presets(100));
  writeFileSync(at("p/sdkconfig.cluster"), presets(99 - Math.floor(room() / 1024)));
  expect(Math.floor(room() / 1024)).toBe(-1);
  expect(await update()).toMatch(/WAMR classic\n {2}room to grow: about/);
  expect(room()).toBeGreaterThan(0);
});

test.each([
  [[], "give --wifi and --wifi-password"],
  [["--wifi", "\u00e9".repeat(17)], "34 bytes"],
  [["--wifi", "two\nlines"], "setup wifi"],
  [["--wifi", "home", "--wifi-password", "really??!"], "setup password"],
  [["--wifi", "home", "--wifi-password", "a${b"], "setup password"],
])("%j is refused, and nothing is written", patient, async (flags, hint) => {
  const { at, run } = desk();
  await expect(run("project", at("p"), ...flags)).rejects.toThrow(hint);
  expect(existsSync(at("p"))).toBe(false);
});

test.each([' = "ab"', "=ab", "='ab'", '="ab'])("a setting with %s, which ESP-IDF ignores, is refused", (rest) => {
  const { at } = desk();
  const project = new Project(at("."));
  project.configure("SECRETS", { WIFI_SSID: "home" });
  appendFileSync(at("sdkconfig.secrets"), `CONFIG_METALRAFT_DATAGRAM_KEY${rest}\r\n`);
  expect(() => project.token("page")).toThrow('sdkconfig.secrets:3: write NAME="text"');
});

test("another ESP-IDF project is not overwritten", async () => {
  const { at, run } = desk();
  writeFileSync(at("CMakeLists.txt"), "");
  await expect(run("project", at("."))).rejects.toThrow("machine build --component");
});

test("a machine that is too large to interpret is promised no room", patient, async () => {
  const { at, run } = desk();
  const steps = Array.from({ length: 1200 }, (_, step) => `if (count % ${step + 3} == by) count += ${step};`);
  appendFileSync(at("count.ts"), `export function mix(by: i32): void { ${steps.join("\n")} }`);
  expect(await run("build", "-o", at("1.wasm"))).toMatch(/hybrid does not fit(?!.*room to grow)/s);
});

test("a build warns when the machine outgrows the boards of its predecessor", patient, async () => {
  const { at, run } = desk();
  copyFileSync("firmware/examples/door.ts", at("count.ts"));
  expect(await run("build", "-o", at("1.wasm"))).toMatch(/room to grow: about \d+ KiB(?!.*warning)/s);
  appendFileSync(at("count.ts"), "export function show(value: f32): string { return value.toString(); }");
  const { roomBytes, warnings } = JSON.parse(
    await run("build", "-o", at("2.wasm"), "--previous", at("1.wasm"), "--json"),
  );
  expect(roomBytes).toBeLessThan(0);
  expect(warnings).toEqual([expect.stringMatching(/version 1 .* KiB of RAM.*does fit .*machine project/)]);
});
