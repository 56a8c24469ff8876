/**
 * The directory of a killed replica of 0.6.0. It has a bundle, a snapshot of format 4, and a skipped command in a record of format 2.
 * And a bundle of 1.4.0 that uses all that its loader gives it.
 */

import { cpSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { startReplica } from "../../../host/index.js";
import { loadBundle } from "../../../host/machine/bundle/load.js";
import { listSource, Project } from "../../host/machine/bundle/project.js";

it("a directory of 0.6.0 replays with its own bundle, and goes on with a new one", async () => {
  const project = new Project().write({ "src/machine.ts": listSource('"new"') });
  const { bundle, machine } = await project.build("dist/machine");
  cpSync(fileURLToPath(new URL("0.6.0/bundled", import.meta.url)), project.path("data"), { recursive: true });
  const replica = await startReplica(machine, { bundle, data: project.path("data") });
  onTestFinished(() => replica.stop());
  await replica.commands["add"]?.();
  expect(await replica.queries["all"]?.()).toBe("old,old,old,new");
});

it("a bundle of 1.4.0 finds its included files and its external package, and takes no pin", async () => {
  const project = new Project().write({
    "node_modules/zones/package.json": '{ "exports": { "import": "./index.mjs", "require": "./index.cjs" } }',
    "node_modules/zones/index.mjs": 'export const zone = "imported";',
    "node_modules/zones/index.cjs": 'exports.zone = "required";',
  });
  const bundle = fileURLToPath(new URL("1.4.0/bundle", import.meta.url));
  const { isEarlierBundle, queries, withPin } = await loadBundle(bundle, { application: project.directory });
  expect(queries["all"]?.({}, undefined, undefined as never)).toEqual([
    "imported",
    "included",
    "src",
    "machine.js",
    "index.mjs",
  ]);
  expect(withPin).toBeUndefined();
  expect(isEarlierBundle).toBe(true);
});
