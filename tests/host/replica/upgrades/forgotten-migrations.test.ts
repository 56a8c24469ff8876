/** A SQLite machine without `strict`, in real bundles. `SELECT *` hides a missing column, so no command would fail. */

import { expect, it, onTestFinished } from "vitest";
import { defineDurableMachine, defineMachine, sqliteStore, startReplica } from "../../../../host/index.js";
import { BETTER_SQLITE, type Database, openDatabase, SQLITE_DRIVER, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { Project } from "../../machine/bundle/project.js";

const DRIVER =
  SQLITE_DRIVER === "node:sqlite" ? 'load("node:sqlite").DatabaseSync' : `load(${JSON.stringify(BETTER_SQLITE)})`;

const source = (columns: string, more = "") => `import { createRequire } from "node:module";
  import { defineDurableMachine, sqliteStore } from "metalraft";
  const load = createRequire(import.meta.url);
  const Database = ${DRIVER};
  export default defineDurableMachine({
    name: "bank",
    ...sqliteStore((file) => new Database(file)),
    initial: (db) => void db.exec("CREATE TABLE accounts (${columns}); INSERT INTO accounts DEFAULT VALUES"),
    commands: { free: (db) => (({ balance, held }) => ${columns.includes("held") ? "balance - held" : "balance"})(db.prepare("SELECT * FROM accounts").get()) },
    ${more}
  });`;

it.skipIf(WITHOUT_SQLITE[0]).each([
  ["the same version", "", /is not activated, because .*accounts.held/],
  ["a higher version", "version: 2, migrate() {}", /leaves out the column accounts.held/],
])("a bundle with %s is refused until it has its migration", async (_, more, reason) => {
  const project = new Project();
  const notices: string[] = [];
  const run = async (out: string, text: string) => {
    const { bundle, machine } = await project.write({ "src/machine.ts": text }).buildQuickly(out);
    const replica = await startReplica(machine, {
      bundle,
      data: project.path("data"),
      onNotice: ({ message }) => void notices.push(message),
    });
    onTestFinished(() => replica.stop());
    return replica.commands["free"]?.().finally(() => replica.stop());
  };
  const columns = "balance DEFAULT 5, held DEFAULT 1";
  expect(await run("a", source("balance DEFAULT 5"))).toBe(5);
  // The second start is no longer the first with this bundle.
  for (const out of ["b", "c"]) expect(await run(out, source(columns, more))).toBe(5);
  expect(notices.join()).toMatch(reason);
  const migrate = 'version: 2, migrate: (db) => void db.exec("ALTER TABLE accounts ADD held DEFAULT 1")';
  expect(await run("d", source(columns, migrate))).toBe(4);
});

it.skipIf(WITHOUT_SQLITE[0]).each([
  ["the same version", "", true],
  ["the same version", "", false],
  ["a higher version", "version: 2, migrate() {}", true],
  ["a higher version", "version: 2, migrate() {}", false],
])("a restore with %s and a forgotten column is refused (%#)", async (_, more, hasBundle) => {
  const project = new Project();
  const start = async (name: string, text: string, restore?: string) => {
    const { bundle, machine } = await project.write({ "src/machine.ts": text }).buildQuickly(name);
    const replica = await startReplica(machine, {
      ...(hasBundle && { bundle }),
      ...(restore && { restore }),
      data: project.path(`data-${name}`),
      onNotice() {},
    });
    onTestFinished(() => replica.stop());
    return replica;
  };
  const first = await start("a", source("balance DEFAULT 5"));
  await first.commands["free"]?.();
  await first.backup(project.path("backup"));
  const text = source("balance DEFAULT 5, held DEFAULT 1", more);
  const second = await start("b", text, project.path("backup")).catch((error) => ({ unreadyReason: String(error) }));
  await expect.poll(() => second.unreadyReason, { timeout: 30_000 }).toContain("the column accounts.held");
});

it("a restore of a state in memory refuses a new field without a migration, but not one that a command has deleted", async () => {
  const project = new Project();
  const tillWith = (fields: object, more = {}) =>
    defineMachine({
      name: "till",
      initial: (): { draft?: number } => ({ draft: 1, ...fields }),
      commands: { close: (till) => void delete till.draft },
      ...more,
    });
  const first = await startReplica(tillWith({}), { data: project.path("first") });
  await first.commands.close();
  await first.backup(project.path("backup"));
  await first.stop();
  const restore = (machine: ReturnType<typeof tillWith>, data: string) =>
    startReplica(machine, { data: project.path(data), restore: project.path("backup"), onNotice() {} }).then(
      (replica) => replica.stop(),
    );
  await restore(tillWith({}), "same");
  for (const [data, more] of Object.entries({ edited: {}, later: { version: 2, migrate: Object } }))
    await expect(restore(tillWith({ fees: 0 }, more), data)).rejects.toThrow('lacks "fees", which initial() has');
  await restore(tillWith({ fees: 0 }, { version: 2, migrate: (old: object) => ({ ...old, fees: 0 }) }), "later");
});

it.skipIf(WITHOUT_SQLITE[0]).each([
  ["DROP TABLE staging", false, true],
  ["DROP TABLE staging", true, false],
  ["ALTER TABLE staging DROP note", false, false],
])("after a command's %s, the next start reports the gap (strict: %s, ready: %s)", async (sql, strict, isReady) => {
  const machine = defineDurableMachine({
    name: "users",
    ...sqliteStore(openDatabase),
    strict,
    initial: (db: Database) => void db.exec("CREATE TABLE staging (name, note)"),
    commands: { drop: (db: Database) => void db.exec(sql) },
  });
  const [data, kinds] = [new Project().path("data"), [] as string[]];
  const first = await startReplica(machine, { data, onNotice: () => undefined });
  await first.commands.drop().finally(() => first.stop());
  const second = await startReplica(machine, { data, onNotice: ({ kind }) => void kinds.push(kind) });
  onTestFinished(() => second.stop());
  await expect.poll(() => kinds).toEqual(["schema-differs"]);
  await expect.poll(() => second.unreadyReason?.includes("staging") ?? "ready").toBe(isReady ? "ready" : true);
});
