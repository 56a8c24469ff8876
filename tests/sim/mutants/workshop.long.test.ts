/** The checkout that a mutant of a host is made in has all that hosts load, so that a mutant is caught for what it does. */

import { execFile } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { inWorkshop, prepareHosts, takeOrigin } from "../../../sim/mutants/workshop.js";

const ENTRIES = ["dist/host/index.js", "dist/host/server/index.js", "dist/host/cli/command.js", "dist/sim/index.js"];

test("what is published can be loaded from there", async () => {
  await inWorkshop(async (origin) => {
    takeOrigin(origin);
    await inWorkshop(async (directory) => {
      prepareHosts(directory, origin, undefined);
      const imports = ENTRIES.map(
        (entry) => `await import(${JSON.stringify(pathToFileURL(join(directory, entry)).href)});`,
      );
      const program = `process.argv[2] = "--version";\n${imports.join("\n")}`;
      const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program, "x"]);
      expect(stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
    });
  });
});
