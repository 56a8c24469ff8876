/** The login's edits of the starter. tests/runtimes/starter/login.test.ts runs the result. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { applyChanges } from "../../../../host/cli/init/changes.js";
import { starterFiles } from "../../../../host/cli/init/starter.js";
import { ROOT } from "../../../support/processes/example.js";

it.each([9, 10])("the login fits the starter for Node-API %i, and pins its packages", (nodeApi) => {
  const files = starterFiles(ROOT, { name: "app", archive: "vendor/a.tgz", nodeApi, login: true });
  expect(files.get("package.json")).toMatch(/"better-auth": "[\d.]+".*"kysely": "[\d.]+"/s);
  expect(files.get("src/machine.ts")).toContain("userOf(db, caller)");
  expect(files.has("changes.diff")).toBe(false);
});

it("the login also fits a project that was created without it", () => {
  const files = starterFiles(ROOT, { name: "app", archive: "vendor/a.tgz", nodeApi: 9 });
  const diff = readFileSync(join(ROOT, "docs/examples/starter-login/changes.diff"), "utf8").replaceAll("\r", "");
  expect(applyChanges(diff, (path) => files.get(path) ?? "").get("package.json")).toContain("kysely");
});

it.each(["other\n", "old\nold\n"])("refuses an edit without a unique place in %j", (text) => {
  expect(() => applyChanges("@@ a.ts @@\n-old\n+new\n", () => text)).toThrow(/fits [02] places in a.ts/);
});
