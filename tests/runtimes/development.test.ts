/** The daily loop of docs/guide/embedding.md: edits under Vite's development server, and unit tests in vitest and Jest. */

import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { Reader } from "../e2e/guide/reader.js";
import { snippet } from "../e2e/guide/snippets.js";
import { ROOT } from "../support/processes/example.js";
import { freePort } from "../support/processes/ports.js";
import { startService } from "./service.js";

const installed = (name: string) => join(RUNTIMES_DIRECTORY, "node_modules", name);
const block = (phrase: string) => snippet("embedding", phrase);

it("an application under Vite is edited five times, gains a column, and keeps its data", async () => {
  const reader = new Reader({ "better-sqlite3": installed("better-sqlite3"), vite: join(ROOT, "node_modules/vite") });
  const port = await freePort();
  reader.write(
    "dev.mjs",
    `import { createServer } from "vite";
    delete process.env.NODE_ENV; // Vite sets it, unless it is inherited from vitest.
    const configureServer = (vite) => void vite.middlewares.use(async (request, response) => {
      try {
        const { edit, replica } = await vite.ssrLoadModule("/app.js");
        if (request.method === "POST") await replica.commands.push("job " + edit);
        response.end(JSON.stringify({ edit, rows: await replica.queries.all() }));
      } catch (error) {
        response.end(JSON.stringify({ error: error.message }));
      }
    });
    const server = { host: "127.0.0.1", port: ${port}, watch: { awaitWriteFinish: { stabilityThreshold: 100 } } };
    const plugins = [{ name: "app", configureServer }];
    await (await createServer({ logLevel: "silent", plugins, server, ssr: { external: true } })).listen();`,
  );
  let source = `import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft/replica";
    ${block("sqliteStore")}${block("development:")}`;
  const request = async (method = "GET") => (await fetch(`http://127.0.0.1:${port}`, { method })).json();
  const served = (expected: object) => vi.waitFor(async () => expect(await request()).toMatchObject(expected), 60_000);
  const save = (edit: number) => reader.write("app.js", `${source}export const edit = ${edit};`);
  const start = () => startService(reader.directory, [process.execPath, "dev.mjs"]);
  const edits: [string | RegExp, string][] = [
    ["run(body)", "run(body.toUpperCase())"],
    ["commands: {", 'commands: { clear: (db) => void db.exec("DELETE FROM jobs"),'],
    [/ *migrations:.*\n/, block("ADD COLUMN").replace("ALTER", "ALTAR")],
    ["ALTAR", "ALTER"],
    ["(body) VALUES (?)", "VALUES (?, 7)"],
  ];

  save(0);
  const stop = await start();
  await served({ edit: 0 });
  await request("POST");
  for (const [at, [before, after]] of edits.entries()) {
    source = source.replace(before, after);
    save(at + 1);
    await served(source.includes("ALTAR") ? { error: expect.stringContaining('near "ALTAR"') } : { edit: at + 1 });
    await request("POST");
  }
  const rows = ["job 0", "JOB 1", "JOB 2", "JOB 4", "JOB 5"].map((body, at) => ({ body, priority: at < 4 ? 0 : 7 }));
  await served({ rows });

  // A rebuild must not run earlier commands with the edited code.
  await stop("SIGKILL");
  await reader.type("rm -r data/machine");
  await start();
  await served({ rows });
});

it("the unit test moves the time past a timer in vitest", async () => {
  const reader = new Reader({ vitest: join(ROOT, "node_modules/vitest") });
  reader.write("seat.test.js", block("useFakeTimers"));
  reader.write("vitest.config.js", "export default { test: { server: { deps: { external: [/dist/] } } } };");
  expect(await reader.type("node node_modules/vitest/vitest.mjs run --testTimeout 60000")).toContain("1 passed");
});

it("in Jest it does so with the setting that the error names", async () => {
  const reader = new Reader();
  const test = block("useFakeTimers")
    .replace(/import .*"vitest"/, 'import { jest } from "@jest/globals"')
    .replace('toFake: ["Date"]', "advanceTimers: true")
    .replaceAll("vi.", "jest.");
  const frozen = `test("frozen timers", async () => {
    jest.useFakeTimers();
    await expect(startReplica(seat)).rejects.toThrow("jest.useFakeTimers({ advanceTimers: true })");
  });`;
  reader.write("seat.test.js", test + frozen);
  reader.write("jest.config.json", JSON.stringify({ transform: {}, testTimeout: 60_000, watchman: false }));
  expect(await reader.type(`node --experimental-vm-modules "${installed("jest/bin/jest.js")}"`)).toContain("2 passed");
});

it.each([{}, { enableGlobally: true, advanceTimers: true }])(
  "Jest's fake timers %j do not slow asynchronous SQLite calls",
  async (fakeTimers) => {
    const reader = new Reader({ "better-sqlite3": installed("better-sqlite3") });
    const test = `
    import { jest } from "@jest/globals";
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft/replica";
    test("steps of the fake clock", async () => {
      if (!process.nextTick.clock) jest.useFakeTimers({ advanceTimers: true });
      const store = sqliteStore((file) => new Database(file));
      const replica = await startReplica(defineDurableMachine({ name: "a", ...store, commands: { async wait() {} } }));
      const fake = jest.spyOn(process.nextTick.clock, "nextTick");
      await replica.commands.wait();
      expect(fake.mock.calls.length).toBeLessThan(4);
      await replica.stop();
    });`;
    reader.write("steps.test.js", test);
    reader.write(
      "jest.config.json",
      JSON.stringify({ fakeTimers, transform: {}, testTimeout: 60_000, watchman: false }),
    );
    expect(await reader.type(`node --experimental-vm-modules "${installed("jest/bin/jest.js")}"`)).toContain(
      "1 passed",
    );
  },
);
