/** The parts of the tools that decide whether a run of the tests has passed, and their style checks. */

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { wasMoved } from "../../host/tools/firmware.mjs";
import { type LockedPackage, lacking } from "../../host/tools/install.mjs";
import { hideDecorators, showDecorators } from "../../host/tools/lint/assembly-format.mjs";
import { withLock } from "../../host/tools/lock.mjs";
import { builtFiles } from "../../host/tools/testing/built-modules.mjs";
import { checkFiles } from "../../host/tools/testing/package-smoke.mjs";
import { PARTS, readAsPect, sum } from "../../host/tools/testing/parts.mjs";
import { runSideBySide } from "../../host/tools/testing/schedule.mjs";
import { conclude, planRun } from "../../host/tools/testing/test.mjs";
import { CI_BUDGET, CI_LIST } from "../../host/tools/testing/tiers.mjs";
import { slowestFiles } from "../../host/tools/testing/timings.mjs";
import { readVitest } from "../../host/tools/testing/vitest.mjs";
import { jsonOf, runProcess, temporaryDirectory } from "../support/processes/harness.js";

describe("as-pect's summary", () => {
  const summary = (passed: number, tests: number) =>
    `\n  [Summary]\n    [Tests]: \u001b[32m${passed}\u001b[39m / ${tests}\n   [Groups]: \u001b[32m2\u001b[39m / 2\n`;

  it("is counted", () => {
    expect(readAsPect(summary(3, 3), 0)).toEqual({ passed: 3, failed: 0 });
    expect(readAsPect(summary(3, 5), 1)).toEqual({ passed: 3, failed: 2 });
  });

  it("fails when a group broke off, when there is none, and when there was no test", () => {
    expect(readAsPect(summary(3, 3), 1)).toEqual({ passed: 3, failed: 1 });
    expect(readAsPect("ERROR TS1005: ';' expected.", 1)).toEqual({ passed: 0, failed: 1 });
    expect(readAsPect(summary(0, 0), 0)).toEqual({ passed: 0, failed: 1 });
  });
});

describe("vitest's report", () => {
  const file = (status: string, ...tests: string[]) => ({
    status,
    name: "/tests/a.test.ts",
    message: "cannot load",
    assertionResults: tests.map((test) => ({ status: test, fullName: "adds", failureMessages: ["1 is not 2\n  at"] })),
  });
  const report = (passed: number, failed: number, files: object[]) =>
    JSON.stringify({
      numPassedTests: passed,
      numFailedTests: failed,
      numPendingTests: 1,
      numTodoTests: 1,
      testResults: files,
    });

  it("is counted", () => {
    const whole = report(2, 0, [file("passed", "passed", "passed")]);
    expect(readVitest(whole, 0)).toEqual({ passed: 2, failed: 0, skipped: 2, failures: [] });
    const part = report(1, 1, [file("failed", "passed", "failed")]);
    const failures = ["a.test.ts > adds: 1 is not 2"];
    expect(readVitest(part, 1)).toEqual({ passed: 1, failed: 1, skipped: 2, failures });
  });

  it("fails for a file that cannot be loaded, beside those with failing tests", () => {
    const files = [file("failed"), file("failed", "failed"), file("passed", "passed")];
    expect(readVitest(report(1, 1, files), 1)).toMatchObject({
      passed: 1,
      failed: 2,
      failures: ["a.test.ts: cannot load", "a.test.ts > adds: 1 is not 2"],
    });
  });

  it("fails when there is none, when there was no test, and when only vitest itself says so", () => {
    expect(readVitest(undefined, 0)).toEqual({
      passed: 0,
      failed: 1,
      failures: [expect.stringContaining("no report")],
    });
    expect(readVitest(report(0, 0, []), 0)).toMatchObject({ passed: 0, failed: 1 });
    expect(readVitest(report(1, 0, [file("passed", "passed")]), 1)).toMatchObject({
      passed: 1,
      failed: 1,
      failures: ["vitest ended with status 1 after 1 passed tests"],
    });
  });

  it("names an error outside of any test, with its stack", async () => {
    const root = temporaryDirectory();
    const body = 'Promise.reject(new Error("stray")); await new Promise(setImmediate);';
    writeFileSync(join(root, "a.test.mjs"), `test("adds", async () => { ${body} });`);
    // In a process of its own, so that the provoked error stays out of this run's output.
    const script = join(root, "run.mjs");
    writeFileSync(
      script,
      `import { runVitest } from "${new URL("../../host/tools/testing/vitest.mjs", import.meta.url)}";
      console.log(JSON.stringify(await runVitest("quick", ...process.argv.slice(2))));`,
    );
    const args = ["--root", root, "--globals"];
    expect(jsonOf(args, await runProcess(args, { script }))).toMatchObject({
      passed: 1,
      failed: 1,
      files: [{ file: expect.stringMatching(/\/a.test.mjs$/), seconds: expect.any(Number) }],
      failures: [expect.stringMatching(/^unhandled error during a.test.mjs > adds: Error: stray\n.*a.test.mjs:1/)],
    });
  });
});

it("vitest leaves only built files to Node, also in a checkout below a directory named build", () => {
  const files = ["tests/a.test.ts", "host/build.ts", "dist/host/a.js", "build/packages/a.js"];
  const built = files.filter((file) => builtFiles("/build/c++ (1)/").test(`/build/c++ (1)/${file}`));
  expect(built).toEqual(["dist/host/a.js", "build/packages/a.js"]);
});

describe("what an install lacks", () => {
  const { arch: cpu, platform: os } = process;
  const here = { version: "1", optional: true, os: [os], cpu: [cpu] };
  const wanted = new Map<string, LockedPackage>(
    Object.entries({
      a: { version: "1", integrity: "x" },
      "a-here": { ...here, libc: ["one"] },
      "a-elsewhere": { ...here, os: ["beos"] },
      "a-other-libc": { ...here, libc: ["other"] },
      "b-here": here,
    }),
  );
  const found = new Map([...wanted].filter(([name]) => ["a", "a-here", "b-here"].includes(name)));

  it("is nothing when all is there that this system needs", () => {
    expect(lacking(wanted, found, () => true)).toEqual([]);
  });

  it("is what is missing, has another version, does not belong there, or was deleted", () => {
    const without = new Map([...found].filter(([name]) => name !== "b-here"));
    expect(lacking(wanted, without, () => true)).toEqual(["b-here"]);
    expect(lacking(wanted, new Map([...found, ["a", { version: "2", integrity: "x" }]]), () => true)).toEqual(["a"]);
    expect(lacking(wanted, new Map([...found, ["c", { version: "1" }]]), () => true)).toEqual(["c"]);
    // It comes with another one, whether the lock file lists it or not.
    expect(lacking(wanted, new Map([...found, ["a/c", { version: "1", inBundle: true }]]), () => true)).toEqual([]);
    expect(lacking(wanted, found, (name) => name !== "a")).toEqual(["a"]);
  });
});

describe("two runs in a checkout", () => {
  function directory() {
    const made = mkdtempSync(join(tmpdir(), "metalraft-turn-"));
    onTestFinished(() => rmSync(made, { recursive: true }));
    return made;
  }

  it("alternate", async () => {
    const where = { directory: directory() };
    let running = 0;
    const act = async () => {
      running++;
      await new Promise((resolve) => setImmediate(resolve));
      return running--;
    };
    expect(await Promise.all([withLock(act, where), withLock(act, where), withLock(act, where)])).toEqual([1, 1, 1]);
    expect(readdirSync(where.directory)).toEqual([]);
  });

  it("do not wait for one that was killed", async () => {
    const where = { directory: directory(), lookMs: 1 };
    writeFileSync(join(where.directory, "turn.killed"), "");
    expect(await withLock(async () => "done", where)).toBe("done");
  });
});

describe("the parts of npm test", () => {
  it("have names of their own", () => {
    expect(new Set(PARTS.map(({ name }) => name)).size).toBe(PARTS.length);
  });

  it("are summed up", () => {
    const tallies = [
      { passed: 1, failed: 2 },
      { passed: 3, failed: 0, skipped: 4 },
    ];
    expect(sum(tallies)).toEqual({ passed: 4, failed: 2, skipped: 4 });
  });
});

describe("jobs side by side", () => {
  /** Runs jobs, each given as its name, its cores and what it waits for, and tells who ran beside whom. */
  async function together(...jobs: readonly [name: string, cores: number, ...after: string[]][]): Promise<string[]> {
    const running = new Set<string>();
    const seen: string[] = [];
    const made = jobs.map(([name, cores, ...after]) => ({
      name,
      cores,
      after,
      run: async () => {
        running.add(name);
        seen.push([...running].join("+"));
        await new Promise((resolve) => setImmediate(resolve));
        running.delete(name);
        return name;
      },
    }));
    expect(await runSideBySide(made, 2)).toEqual(jobs.map(([name]) => name));
    return seen;
  }

  it("take no more cores than there are, and those that fit go before wider ones", async () => {
    expect(await together(["a", 1], ["b", 1], ["c", 2], ["d", 1])).toEqual(["a", "a+b", "b+d", "c"]);
    expect(await together(["wide", 8], ["a", 1])).toEqual(["wide", "a"]);
  });

  it("begin once those that they wait for have ended", async () => {
    expect(await together(["a", 1, "b"], ["b", 1, "not in the list"])).toEqual(["b", "a"]);
    await expect(together(["a", 1, "b"], ["b", 1, "a"])).rejects.toThrow("jobs wait for each other: a, b");
  });
});

describe("the end of npm test", () => {
  const passed = { name: "vitest", leftOut: undefined, tally: { passed: 3, failed: 0, skipped: 1 }, seconds: 120 };
  const failed = {
    name: "as-pect",
    leftOut: undefined,
    tally: { passed: 1, failed: 2, failures: ["a > b: c"] },
    seconds: 7,
  };
  const leftOut = { name: "wamr", leftOut: "apt-get install cmake", tally: { passed: 0, failed: 0 }, seconds: 0 };

  it("tells the failed tests, every part, and the sums alone in the last line", () => {
    expect(conclude([passed, failed, leftOut], false)).toEqual({
      text: [
        "",
        "failed: a > b: c",
        "vitest          120 s  3 passed, 0 failed, 1 skipped",
        "as-pect           7 s  1 passed, 2 failed",
        "left out: wamr: install with apt-get install cmake",
        "",
        "4 passed, 2 failed",
        "",
      ].join("\n"),
      ok: false,
    });
  });

  it("takes a part left out for a failure under CI only", () => {
    expect(conclude([passed, leftOut], false).ok).toBe(true);
    expect(conclude([passed, leftOut], true).ok).toBe(false);
    expect(conclude([passed], true).ok).toBe(true);
  });
});

describe("the timings of a run", () => {
  const files = [
    { file: "tests/gate/gate.test.ts", seconds: 2.4 },
    { file: "tests/gate/abi.test.ts", seconds: 130 },
    { file: "tests/core/arena.test.ts", seconds: 7 },
    { file: "tests/contract/guards.test.ts", seconds: 0.2 },
  ].map((file) => ({ ...file, slowTests: [] }));
  const results = [{ name: "vitest", leftOut: undefined, tally: { passed: 9, failed: 0, files }, seconds: 140 }];

  it("show the slowest files first", () => {
    expect(slowestFiles(results).slice(0, 2)).toEqual([
      "  130 s  tests/gate/abi.test.ts",
      "    7 s  tests/core/arena.test.ts",
    ]);
  });
});

describe("the package's files", () => {
  const whole = [
    ...["package.json", "README.md", "LICENSE", "build/metalraft.wasm"],
    ...["build/packages/LICENCES.md", "build/program/page.js"],
    "dist/host/cli/main.js",
    ...["firmware/ports/esp-idf/main/main.c", "firmware/ports/esp-idf/sdkconfig.defaults"],
    ...["docs/guide/embedding.md", "docs/guide/operations.md"],
    ...["dist/host/index.js", "dist/host/index.d.ts", "dist/sim/index.js", "dist/sim/index.d.ts"],
  ];

  it("are those that a user needs", () => {
    expect(checkFiles(whole)).toBeUndefined();
    expect(checkFiles(whole.filter((file) => file !== "LICENSE"))).toBe("missing from the package: LICENSE");
  });

  it.each([
    "dist/tests/a.js",
    "dist/host/tools/run.mjs",
    "assembly/index.ts",
    "dist/.tsbuildinfo",
    "dist/host/index.js.map",
    "build/metalraft.wat",
  ])("are not %s", (file) => {
    expect(checkFiles([...whole, file])).toBe(`does not belong into the package: ${file}`);
  });
});

describe("decorators, for the formatter", () => {
  const source = `
/** @param x is no decorator */
@external("storage", "append")
declare function append(a: usize): void;
@final @unmanaged
class A {
  @inline get b(): u32 { return 1; }
  // an address@domain
}
  @inline export const C: u32 = 1;
`;

  it("become comments", () => {
    expect(hideDecorators(source)).toBe(`
/** @param x is no decorator */
//@external("storage", "append")
declare function append(a: usize): void;
//@final @unmanaged
class A {
  /*@inline*/ get b(): u32 { return 1; }
  // an address@domain
}
  /*@inline*/ export const C: u32 = 1;
`);
  });

  it("come back, in the core's sources as in this one", () => {
    expect(showDecorators(hideDecorators(source))).toBe(source);
    const directory = new URL("../../assembly/", import.meta.url);
    const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
    expect(names.length).toBeGreaterThan(0);
    for (const name of names) {
      const text = readFileSync(new URL(name, directory), "utf8");
      expect(showDecorators(hideDecorators(text)), name).toBe(text);
    }
  });
});

it("a build of the firmware begins anew once its directory has been moved or copied", () => {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  expect(wasMoved(directory)).toBe(false);
  const cache = (made: string) =>
    writeFileSync(
      join(directory, "CMakeCache.txt"),
      `# made by CMake\nCMAKE_CACHEFILE_DIR:INTERNAL=${made}\nOTHER:BOOL=ON\n`,
    );
  cache(directory);
  expect(wasMoved(directory)).toBe(false);
  cache("/elsewhere/build/firmware/posix-fast");
  expect(wasMoved(directory)).toBe(true);
});

describe("the arguments of npm test", () => {
  const partsOf = (...args: string[]) => planRun(args).parts.map(({ name }) => name);

  it("choose a tier, or the tests under a path", () => {
    expect(partsOf()).toEqual(["build", "vitest", "as-pect"]);
    expect(partsOf("--portable")).toContain("style");
    expect(partsOf("tests/core")).toEqual(["build", "vitest"]);
    expect(planRun(["tests/core"]).parts[1]).toMatchObject({ tier: "long", selection: ["tests/core"] });
    expect(() => planRun(["tests/cor"])).toThrow("tests/cor does not exist");
  });

  it("lead a path of a separate suite to its part", () => {
    expect(partsOf("./tests/runtimes/")).toEqual(["build", "runtimes"]);
    expect(partsOf("tests/e2e/upgrade/boards.test.ts")).toEqual(["build", "wamr", "upgrade"]);
    expect(partsOf("tests/e2e/systems/wine.test.ts")).toEqual(["build", "wine"]);
  });

  it("give CI the portable tier, and only the listed long tests, within their budget", () => {
    expect(partsOf("--ci")).toEqual(expect.arrayContaining(["portable", "style", "generated"]));
    const long = planRun(["--ci"]).parts.filter(({ name, tier }) => tier === "long" && name !== "build");
    const entries = long.flatMap(({ name, selection }) => (selection.length > 0 ? selection : name));
    expect(entries.sort()).toEqual(Object.keys(CI_LIST).sort());
    expect(Object.values(CI_LIST).reduce((total, seconds) => total + seconds)).toBeLessThanOrEqual(CI_BUDGET);
  });

  it("name every part in the workflow on GitHub", () => {
    const jobs = readFileSync(".github/workflows/ci.yml", "utf8").match(/\{ parts:.*/g) ?? [];
    const named = [...partsOf("--portable"), ...jobs.flatMap((job) => job.split(/[ ,]/))];
    expect(named).toEqual(expect.arrayContaining(partsOf("--all")));
  });
});
