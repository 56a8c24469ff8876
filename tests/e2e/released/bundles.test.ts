/** The directory of a killed replica of 0.6.0. It has a bundle, a snapshot of format 4, and a skipped command in a record of format 2. */

import { cpSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { startReplica } from "../../../host/index.js";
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
