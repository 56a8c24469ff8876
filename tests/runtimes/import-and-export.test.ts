/** docs/guide/import-and-export.md, with the durable machine of the embedding guide. */

import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { Reader } from "../e2e/guide/reader.js";
import { snippet } from "../e2e/guide/snippets.js";

const block = (phrase: string) => snippet("import-and-export", phrase);

it("imported rows reach a report and the copy of a backup, each of them once", async () => {
  const reader = new Reader({ "better-sqlite3": join(RUNTIMES_DIRECTORY, "node_modules/better-sqlite3") });
  const head = `import { mkdirSync } from "node:fs";
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft/replica";
    ${snippet("embedding", "sqliteStore")}`;
  reader.write("report.mjs", head + block("count(*)"));
  const count = await reader.run(
    head,
    `import { execFileSync } from "node:child_process";
    const source = new Database("old.db");
    source.exec("PRAGMA journal_mode = WAL; CREATE TABLE jobs (body TEXT); INSERT INTO jobs VALUES ('old')");`,
    block("old.backup"),
    'const replica = await startReplica(jobs, { data: "data" }), rows = [{ id: 1, body: "new" }];',
    block("of rows").repeat(2),
    'execFileSync(process.execPath, ["report.mjs"], { stdio: "inherit" });',
    'await replica.backup("monday.backup"); await replica.stop();',
  );
  expect(count).toBe("2");
  expect(await reader.type(block("metalraft inspect"))).toMatch(/machine +jobs\n.*copy\/machine\/state\.db/s);
  expect(await reader.run(head, block("restore:"))).toBe("[ { body: 'old' }, { body: 'new' } ]");
  expect(await reader.run(head, block("count(*)").replace("data/", "copy/"))).toBe("2");
});

it("a state moves from memory to SQLite, as the refusal of its directory says", async () => {
  const reader = new Reader({ "better-sqlite3": join(RUNTIMES_DIRECTORY, "node_modules/better-sqlite3") });
  const output = await reader.run(
    `import Database from "better-sqlite3";
    import { defineDurableMachine, defineMachine, sqliteStore, startReplica } from "metalraft/replica";
    const jobsInMemory = defineMachine({
      name: "jobs",
      initial: () => [{ body: "old" }],
      commands: { push: (all, body) => all.push({ body }) },
      queries: { all: (all) => all },
    });`,
    snippet("embedding", "sqliteStore"),
    `await (await startReplica(jobsInMemory, { data: "data" })).stop();
    await startReplica(jobs, { data: "data" }).catch((error) => console.log(error.message));`,
    block("jobsInMemory"),
    "console.log(await replica.queries.all()); await replica.stop();",
  );
  expect(output).toMatch(/holds the data of a machine in memory.*from memory to SQLite.*\n\[ { body: 'old' } \]$/);
});
