/** The examples in docs/examples/ are right by the types of the package, except that their parameters have none. */

import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { EXAMPLE_TIMEOUT, ROOT } from "../../support/processes/example.js";

const DIRECTORY = join(ROOT, "docs/examples");
const FLAGS = [
  ...["--noEmit", "--checkJs", "--strict", "--noImplicitAny", "false", "--skipLibCheck"],
  ...["--module", "nodenext", "--target", "es2022", "--types", "node"],
];

it("an editor finds no mistakes in the examples", { timeout: EXAMPLE_TIMEOUT }, () => {
  const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
  const files = readdirSync(DIRECTORY)
    .filter((name) => name.endsWith(".mjs"))
    .map((name) => join(DIRECTORY, name));
  const options = { cwd: ROOT, encoding: "utf8", timeout: EXAMPLE_TIMEOUT } as const;
  expect(execFileSync(process.execPath, [compiler, ...FLAGS, ...files], options)).toBe("");
});
