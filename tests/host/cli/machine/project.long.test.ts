/** `machine project`, and the room that a machine has to grow. */

import { execFileSync } from "node:child_process";
import { appendFileSync, copyFileSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { machineCommand } from "../../../../host/cli/machine/machine.js";
import { Project, readMachine } from "../../../../host/cli/machine/project-directory.js";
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
    return write.mock.calls.join("");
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
  expect(before.join()).toMatch(/^[0-9a-f]{64},\d+,110$/);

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

test("a project without the pins keeps its main/, and gets a new one once that is moved", patient, async () => {
  const { at, run } = desk();
  expect(await run("project", at("p"), "--wifi", "home", "--wifi-password", "")).not.toContain("main.old");
  rmSync(at("p/main/pins.c"));
  expect(await run("project", at("p"))).toContain("rename main to main.old");
  expect(existsSync(at("p/main/pins.c"))).toBe(false);
  renameSync(at("p/main"), at("p/main.old"));
  await run("project", at("p"));
  expect(existsSync(at("p/main/pins.c"))).toBe(true);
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
