/** Strict SQLite machines: programs/sqlite-strict.mjs with each driver, and the guide's snippets. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES, RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { snippet } from "../e2e/guide/snippets.js";
import { projectWithPrograms, run } from "./programs.js";

const PACKAGES = Object.fromEntries(
  ["better-sqlite3", "kysely"].map((name) => [name, join(RUNTIMES_DIRECTORY, "node_modules", name)]),
);

it.each([
  { driver: "better-sqlite3", program: process.execPath, tests: "." },
  { driver: "node:sqlite", program: RUNTIMES["Node 24"], tests: "built-in|orphans|misses a column" },
])("$driver: deployments are guarded as the manual says", async ({ driver, program, tests }) => {
  const args = ["--test-reporter=tap", `--test-name-pattern=${tests}`, "sqlite-strict.mjs", driver];
  expect(await run(projectWithPrograms(PACKAGES), program, args)).toMatch(/^# fail 0$/m);
});

it("the guide's machine takes the guide's migration, unless that leaves out a column", async () => {
  const directory = projectWithPrograms(PACKAGES);
  const source = `
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    ${snippet("reference/changing/migrations", "strict: true")}
    ${snippet("reference/changing/migrations", "new_users")}
    const next = (columns) => defineDurableMachine({
      name: "shop", ...sqliteStore((file) => new Database(file)), strict: true, version: 2, migrate, commands: shop.commands,
      initial: (db) => db.exec("CREATE TABLE users " + columns),
    });
    const use = (replica) => replica.commands.register("ada").then(() => replica.version).finally(() => replica.stop());
    for (const machine of [shop, next("(id, name, email)"), next("(id, name)")])
      console.log(await startReplica(machine, { data: "data" }).then(use, String));`;
  writeFileSync(join(directory, "shop.mjs"), source);
  expect(await run(directory, process.execPath, ["shop.mjs"])).toMatch(/^1\n.*the column users.email.*\n2$/);
});
