/** SQLite replicas with an ORM that queues its statements, in a container, and when data must be erased. */

import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES, RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { snippet } from "../e2e/guide/snippets.js";
import { projectWithPrograms, run } from "./programs.js";

const PACKAGES = Object.fromEntries(
  ["better-sqlite3", "kysely"].map((name) => [name, join(RUNTIMES_DIRECTORY, "node_modules", name)]),
);
const UNSHARE = ["--map-root-user", "--mount"];
const hasNamespaces = spawnSync("unshare", [...UNSHARE, "true"]).status === 0;
/** In a mount namespace of its own, only `volume` is writable among the places that SQLite tries. */
const CONTAINER = `mkdir volume; mount -t tmpfs -o size=24m tmpfs volume; unset TMPDIR SQLITE_TMPDIR
  for d in "$PWD" /tmp /var/tmp; do mount --rbind "$d" "$d"; mount -o remount,bind,ro "$d"; done
  cd "$PWD"; exec "$0" "$@"`;

it("statements that Kysely has queued stay in their command, query or migration", async () => {
  const args = ["--test-reporter=tap", "sqlite-kysely.mjs"];
  expect(await run(projectWithPrograms(PACKAGES), process.execPath, args)).toMatch(/^# fail 0$/m);
});

it("the guide's command with Kysely returns its row's id", async () => {
  const source = `
    import Database from "better-sqlite3";
    import { Kysely, SqliteDialect } from "kysely";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    ${snippet("embedding", "new Kysely")}
    const store = sqliteStore((file) => new Database(file));
    const migrations = ["CREATE TABLE jobs (body)"];
    const jobs = defineDurableMachine({ name: "jobs", ...store, migrations, commands: { push } });
    const replica = await startReplica(jobs);
    console.log(JSON.stringify(await Promise.all(["a", "b"].map((body) => replica.commands.push(body)))));
    await replica.stop();`;
  const printed = await run(projectWithPrograms(PACKAGES), process.execPath, ["--input-type=module", "-e", source]);
  expect(JSON.parse(printed)).toEqual([{ id: 1 }, { id: 2 }]);
});

it.runIf(hasNamespaces).each([
  { driver: "better-sqlite3", program: process.execPath },
  { driver: "node:sqlite", program: RUNTIMES["Node 24"] },
])("$driver: a replica works with a read-only root and a small volume", async ({ driver, program }) => {
  const args = [...UNSHARE, "sh", "-ec", CONTAINER, program, "--test-reporter=tap", "sqlite-container.mjs", driver];
  expect(await run(projectWithPrograms(PACKAGES), "unshare", args)).toMatch(/^# fail 0$/m);
});

it.runIf(hasNamespaces).each([
  { volume: "16m", temporary: "64m", user: "the program's own database" },
  { volume: "64m", temporary: "4m", user: "the replica" },
])("temporary files of $user find room with a volume of $volume and a TMPDIR of $temporary", async (sizes) => {
  const directory = projectWithPrograms(PACKAGES);
  const source = `
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    const fill = (db, mib) => void db.exec(\`CREATE TABLE t AS WITH RECURSIVE n(i) AS
      (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < \${mib * 10}) SELECT zeroblob(100000) AS body FROM n\`);
    const commands = { fill, change: (db) => void db.exec("UPDATE t SET body = randomblob(100000)") };
    const machine = defineDurableMachine({ name: "small", ...sqliteStore((file) => new Database(file)), commands });
    const replica = await startReplica(machine, { data: "volume/data" });
    if (process.argv[2] === "the replica") await replica.commands.fill(8).then(() => replica.commands.change());
    else [(db) => fill(db, 40), (db) => db.exec("VACUUM")].forEach((step) => step(new Database("own.db")));
    await replica.stop();
    console.log("done");`;
  writeFileSync(join(directory, "main.mjs"), source);
  const script = `mkdir volume tmp; mount -t tmpfs -o size=${sizes.volume} tmpfs volume
    mount -t tmpfs -o size=${sizes.temporary} tmpfs tmp; unset SQLITE_TMPDIR; TMPDIR="$PWD/tmp" exec "$0" main.mjs "$1"`;
  expect(await run(directory, "unshare", [...UNSHARE, "sh", "-ec", script, process.execPath, sizes.user])).toBe("done");
});

it.runIf(hasNamespaces)("a replica whose temporary files lack room restarts with a larger SQLITE_TMPDIR", async () => {
  const directory = projectWithPrograms(PACKAGES);
  const source = `
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    const commands = { exec: (db, sql) => db.prepare(sql).run().changes };
    const machine = defineDurableMachine({ name: "small", ...sqliteStore((file) => new Database(file)), commands });
    const replica = await startReplica(machine, { data: "data" });
    await replica.commands.exec(process.argv[2]);
    console.log("rows: " + await replica.commands.exec("UPDATE t SET body = randomblob(8000000)").catch(String));
    await replica.stop();`;
  writeFileSync(join(directory, "main.mjs"), source);
  const script = `mkdir small large; mount -t tmpfs -o size=1m tmpfs small
    SQLITE_TMPDIR=small "$0" main.mjs "CREATE TABLE t AS SELECT zeroblob(8000000) AS body" 2>&1 ||
    SQLITE_TMPDIR=large "$0" main.mjs "INSERT INTO t VALUES (1)"`;
  const output = await run(directory, "unshare", [...UNSHARE, "sh", "-ec", script, process.execPath]);
  expect(output).toMatch(/database or disk is full.*rows: 2$/s);
});

it("the manual's steps erase a person from all files of all members", async () => {
  const directory = projectWithPrograms(PACKAGES);
  const steps = `
    export const commands = { ${snippet("reference/replica-admin", "DELETE FROM users")} };
    export async function purge(startReplica, app, options) {
      ${snippet("reference/replica-admin", "keepEntries")}
      return replica;
    }`;
  writeFileSync(join(directory, "steps.mjs"), steps);
  const { before, after } = JSON.parse(await run(directory, process.execPath, ["sqlite-erasure.mjs"]));
  for (const kind of ["wal-", "snapshot-", "responses", "state.db"]) expect(before.join()).toContain(kind);
  expect(after).toEqual([]);
});
