/** `npm test -- --changed` finds the changed files, and the tests that belong to them. */

import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { beforeEach, expect, it } from "vitest";
import { AREAS, changedFiles, nearestTestsOf, testsOf } from "../../host/tools/testing/changed.mjs";
import { planRun } from "../../host/tools/testing/test.mjs";
import { skipWithoutGit } from "../support/git.js";
import { temporaryDirectory } from "../support/processes/harness.js";

beforeEach(({ skip }) => skipWithoutGit({ skip }));

function repository(files: Record<string, string>) {
  const root = temporaryDirectory();
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"];
  const git = (...args: string[]) => execFileSync("git", [...identity, ...args], { cwd: root, stdio: "pipe" });
  const write = (file: string, text = file) => {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), text);
  };
  for (const [file, text] of Object.entries(files)) write(file, text);
  git("init", "--quiet", "--initial-branch=main");
  git("add", ".");
  git("commit", "--message=First");
  return { root, git, write };
}

it("counts unpushed, renamed, edited, deleted and untracked files as changed", () => {
  const { root, git, write } = repository({ ".gitignore": "ignored", old: "1", edited: "2", deleted: "3", kept: "4" });
  git("branch", "pushed");
  git("branch", "--set-upstream-to=pushed");
  expect(changedFiles(undefined, root)).toEqual([]);
  git("mv", "old", "renamed");
  git("commit", "--message=Second");
  for (const file of ["edited", "new/José", "ignored"]) write(file);
  rmSync(join(root, "deleted"));
  expect(changedFiles(undefined, root)).toEqual(["deleted", "edited", "old", "renamed", "new/José"]);
  expect(changedFiles("HEAD", root)).toEqual(["deleted", "edited", "new/José"]);
  expect(() => changedFiles("mian", root)).toThrow("has the commit mian");
});

it.each([
  ["host/groups/deep.ts", "tests/host/groups tests/runtimes/a.test.ts tests/sim/a.long.test.ts"],
  ["host/groups/deleted.ts", "tests/host/groups"],
  ["docs/adr/a.md", "site tests/runtimes/a.test.ts"],
  ["tests/runtimes/programs/a.mjs", "tests/runtimes"],
  ["tests/e2e/etcd/a.test.ts", "tests/e2e/etcd/a.test.ts"],
  ["tests/host/groups/deleted.test.ts", ""],
  ["tests/firmware/a.test.ts", "firmware tests/firmware/a.test.ts"],
  ["sim/simulate/a.ts", "campaign runtimes tests/sim/cli"],
])("chooses for %s: %s", async (file, expected) => {
  const { root } = repository({
    "host/groups/deep.ts": "export const a = 1;",
    "host/groups/host.ts": 'export * from "./deep.js";',
    "tests/host/groups/a.test.ts": 'import "../../../host/groups/host.js";',
    "tests/sim/a.long.test.ts": 'await import("../../host/groups/host.js");',
    "tests/e2e/etcd/a.test.ts": 'import "../../../host/groups/host.js";',
    "tests/firmware/a.test.ts": "",
    "tests/runtimes/a.test.ts": 'import "./pages.js"; import "../../host/groups/host.js";',
    "tests/runtimes/pages.ts": 'read("docs/adr"); read("sim/simulate/a.ts");',
  });
  const always = await testsOf(["LICENSE"], root);
  expect((await testsOf([file], root)).filter((name) => !always.includes(name)).join(" ")).toBe(expected);
});

it.each([
  ["host/a/one.ts", "dynamic one own star"],
  ["host/a/two.ts", "dynamic own star two"],
  ["host/replica.ts", "dynamic own star two"],
  ["host/index.ts", "dynamic one own star two"],
])("follows names through index files to %s", async (file, expected) => {
  const from = 'from "../../host/index.js";';
  const { root } = repository({
    "host/a/one.ts": "export const first = 1;",
    "host/a/two.ts": "export const two = 2; export type Two = 2;",
    "host/replica.ts": 'export { type Two, two } from "./a/two.js";',
    "host/index.ts": 'export { first as one } from "./a/one.js";\nexport * from "./replica.js";\nexport const own = 3;',
    "tests/b/one.test.ts": `import {\n  one as it,\n  type Two,\n} ${from} use(it);`,
    "tests/b/two.test.ts": `import { two } ${from} use(two);`,
    "tests/b/own.test.ts": `import { own } ${from} use(own);`,
    "tests/b/star.test.ts": `import * as all ${from} use(all);`,
    "tests/b/dynamic.test.ts": `import { one } ${from} use(one, await import("../../host/index.js"));`,
  });
  const tests = (await testsOf([file], root)).flatMap((test) => /^tests\/b\/(\w+)/.exec(test)?.[1] ?? []);
  expect(tests.join(" ")).toBe(expected);
});

it.each([
  ["host/a/deep/x.ts", "tests/host/a/deep/one.test.ts tests/sim/catches.test.ts"],
  ["host/a/untested/x.ts", "tests/host/a/one.test.ts"],
  ["tests/sim/catches.test.ts", "tests/sim/catches.test.ts"],
  ["tests/runtimes/a.test.ts", ""],
  ["host/b/x.ts", ""],
])("the nearest tests of %s are: %s", async (file, expected) => {
  const tests = ["tests/sim/catches.test.ts", "tests/sim/host-world/a.test.ts"];
  const others = ["host/a/one", "host/a/deep/one", "host/a/deep/one.long", "host/top", "runtimes/a"];
  const { root } = repository({
    ...Object.fromEntries([...tests, ...others.map((name) => `tests/${name}.test.ts`)].map((test) => [test, ""])),
    "sim/mutants/hosts.ts": `export const HOST_MUTANTS = ${JSON.stringify([{ file: "host/a/deep/x.ts", tests }])};`,
  });
  expect((await nearestTestsOf([file], root)).join(" ")).toBe(expected);
});

it("names only parts and paths that exist, and reads this repository's imports", async () => {
  expect(() => planRun(AREAS.flatMap(([, tests]) => tests.split(" ")))).not.toThrow();
  expect(await testsOf(["tests/support/garbage.ts"])).toContain("tests/host/kv/memory.long.test.ts");
});
