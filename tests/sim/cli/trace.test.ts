/** `metalraft sim` with traces and campaigns, as a command. */

import { spawnSync } from "node:child_process";
import { closeSync, copyFileSync, existsSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { shellWord } from "../../../host/base/text.js";
import { wasmFile } from "../../../host/core/wasm-file.js";
import { MAX_FAILURES } from "../../../sim/campaign/seeds.js";
import { longTest } from "../../support/extent.js";
import { MAIN, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { brokenTrace } from "../trace/broken-trace.js";

describe("metalraft sim --trace", () => {
  it("repeats what --record wrote, draws it, and says where another trace parts", async () => {
    const file = join(temporaryDirectory(), "run.trace");
    const recorded = await runCli(["sim", "--seed", "3", "--nodes", "3", "--steps", "200", "--record", file, "--json"]);
    expect(recorded.code, recorded.stderr).toBe(0);
    const { digest } = JSON.parse(recorded.stdout);
    const again = await runCli(["sim", "--trace", file, "--json"]);
    expect(again.code, again.stderr).toBe(0);
    expect(JSON.parse(again.stdout)).toMatchObject({ digest, steps: 200, skipped: 0, rule: null });
    const drawn = await runCli(["sim", "--trace", file, "--diagram"]);
    expect(drawn.stdout).toContain("election timer fires");
    const same = await runCli(["sim", "--trace", file, "--against", "v8"]);
    expect([same.code, same.stdout]).toEqual([0, "they are equal to the end\n"]);
    const shorter = file.replace("run", "shorter");
    writeFileSync(shorter, readFileSync(file, "utf8").split("\n").slice(0, 60).join("\n"));
    const parted = await runCli(["sim", "--trace", file, "--against", shorter]);
    expect(parted.code).toBe(1);
    expect(parted.stdout).toMatch(/^they differ from step 60 on: /);
  });

  it("compares with a trace of any name", async () => {
    const file = join(temporaryDirectory(), "before the change");
    await runCli(["sim", "--nodes", "3", "--steps", "50", "--record", file]);
    const same = await runCli(["sim", "--trace", file, "--against", file]);
    expect([same.code, same.stdout, same.stderr]).toEqual([0, "they are equal to the end\n", ""]);
  });

  it.each([
    [["--record", "/nowhere/x"], "cannot write to /nowhere/: no such file or directory"],
    [["--record", ""], "the name of the file to write is empty"],
    [["--shrink", "/"], "/ is a directory: give the name of a file"],
    [["--spec-trace", `${fileURLToPath(import.meta.url)}/x`], "not a directory"],
    [["--host", "--shrink", "/nowhere/x"], "cannot write to /nowhere/"],
  ])("refuses %j before the run", async (args, message) => {
    // Windows has no error of its own for a file in place of a directory.
    if (process.platform === "win32" && message === "not a directory") return;
    const { code, stderr, stdout } = await runCli(["sim", "--steps", "50", ...args]);
    expect([code, stdout]).toEqual([1, ""]);
    expect(stderr).toContain(message);
  });

  it("prints commands that run the same core, and can be copied", async () => {
    const directory = temporaryDirectory();
    const [core, broken, shrunk] = ["my core.wasm", "broken.trace", "as short as can be"].map((name) =>
      join(directory, name),
    ) as [string, string, string];
    copyFileSync(wasmFile(), core);
    writeFileSync(broken, brokenTrace());
    const { code, stderr } = await runCli(["sim", "--trace", broken, "--core", core, "--shrink", shrunk]);
    expect(code, stderr).toBe(1);
    expect(stderr).toContain(
      `to see it: metalraft sim --trace ${shellWord(shrunk)} --diagram --core ${shellWord(core)}\n`,
    );
    expect(stderr).toContain(
      `in a browser: metalraft sim --trace ${shellWord(shrunk)} --explore --core ${shellWord(core)}\n`,
    );
  });

  it("ends with the verdict, also after a diagram on standard error", () => {
    const cwd = temporaryDirectory();
    writeFileSync(join(cwd, "broken.trace"), brokenTrace());
    const both = openSync(join(cwd, "output"), "a");
    const args = [MAIN, "sim", "--trace", "broken.trace", "--shrink", "short.trace"];
    spawnSync(process.execPath, args, { cwd, stdio: ["ignore", both, both] });
    closeSync(both);
    expect(readFileSync(join(cwd, "output"), "utf8")).toMatch(/ shrunk to .*\nbroken: [^\n]+\n$/s);
  });

  it("says what is wrong with a trace, or with a core", async () => {
    const missing = await runCli(["sim", "--trace", "/nowhere/x.trace"]);
    expect(missing.code).toBe(1);
    expect(missing.stderr).toContain("cannot read /nowhere/x.trace");
    const core = await runCli(["sim", "--core", "v9"]);
    expect(core.stderr).toContain("v9 is not a core: give v8, wamr");
  });
});

describe("metalraft sim --campaign", () => {
  longTest("runs seeds on several workers, reports them, and names the rare paths that it did not reach", async () => {
    const directory = join(temporaryDirectory(), "failures");
    const common = [
      "sim",
      "--campaign",
      "--seed",
      "500",
      "--runs",
      "6",
      "--minutes",
      "10",
      "--json",
      "--out",
      directory,
    ];
    const args = [...common, "--allow", "electability", "--verbose"];
    const report = async (jobs: number) => {
      const { code, stderr, stdout } = await runCli([...args, "--jobs", `${jobs}`]);
      expect(code, stderr).toBe(0);
      expect(stderr).toContain("a rare path was never reached: ");
      return JSON.parse(stdout.trimEnd().split("\n").at(-1) ?? "");
    };
    const alone = await report(1);
    const together = await report(2);
    expect(alone).toMatchObject({ runs: 6, failures: [], passed: true });
    for (const key of ["runs", "actions", "events", "faults", "probes", "slowestRecovery"]) {
      expect(together[key]).toEqual(alone[key]);
    }
    expect(existsSync(directory)).toBe(false);
  });

  it("has errors among its failures, as many as it bears, and ends with a report", async () => {
    const [file, out] = [join(temporaryDirectory(), "empty.wasm"), join(temporaryDirectory(), "failures")];
    // A module without any of the core's exports.
    writeFileSync(file, Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0));
    const args = ["sim", "--campaign", "--seed", "7", "--runs", "50", "--minutes", "10", "--core", file, "--out", out];
    const { code, stderr, stdout } = await runCli(args);
    expect(code).toBe(1);
    expect(stdout).toContain(`seeds 7 to ${6 + MAX_FAILURES}: ${MAX_FAILURES} runs`);
    expect(stdout).toContain(`FAILED: ${MAX_FAILURES} failures`);
    expect(stderr).toContain("seed 7 ends with an error of the simulator: ");
    expect(stderr).toContain(`to repeat it: metalraft sim --swarm --seed 7 --core ${file}\n`);
    expect(readFileSync(join(out, "seed-7.txt"), "utf8")).toMatch(/\n +at /);
    expect(existsSync(join(out, "seed-7.trace"))).toBe(false);
  });
});
