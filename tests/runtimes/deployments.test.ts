/** Good and bad releases of an application with common packages, deployed as docs/guide/operating-replicas.md says. */

import { spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { expect, it } from "vitest";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { BUNDLE, block, Hosts, IDS } from "../e2e/guide/hosts.js";
import { Reader } from "../e2e/guide/reader.js";
import { MAIN } from "../support/processes/harness.js";

type Ledger = {
  commands: { transfer(state: unknown, input: undefined): string };
  queries: { balance(state: unknown, input: undefined): string[] };
};

const PACKAGES = ["better-sqlite3", "drizzle-orm", "luxon", "pino"];
const CREATE = "CREATE TABLE payments (id INTEGER PRIMARY KEY, label TEXT)";
/** It passes in the build's empty database, and fails on the members' rows. */
const FAILING = "CREATE UNIQUE INDEX labels ON payments (label)";
/** The build has no such variable, so only a member crashes, once it has kept its copy of the bundle. */
const CRASH = `if (process.env.DATA && import.meta.url.includes("/bundles/")) process.exit(7);`;

const machineOf = (name: string, prelude: string) => `
  import { fileURLToPath } from "node:url";
  import Database from "better-sqlite3";
  import { drizzle } from "drizzle-orm/better-sqlite3";
  import { migrate } from "drizzle-orm/better-sqlite3/migrator";
  import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
  import { DateTime } from "luxon";
  import { defineDurableMachine, sqliteStore } from "metalraft/replica";
  import pino from "pino";
  import journal from "./migrations/meta/_journal.json" with { type: "json" };
  ${prelude}
  const log = pino({ transport: { target: "pino/file", options: { destination: 2 } } });
  const payments = sqliteTable("payments", { id: integer().primaryKey(), label: text() });
  const update = (db) => migrate(drizzle(db), { migrationsFolder: fileURLToPath(new URL("migrations", import.meta.url)) });
  const receiptOf = ({ id, label }) => id + " " + label;
  export const bank = defineDurableMachine({
    name: "bank",
    version: journal.entries.length,
    ...sqliteStore((file) => new Database(file)),
    atomic: true,
    strict: true,
    initial: update,
    migrate: update,
    commands: {
      transfer(db) {
        const label = "${name} " + DateTime.utc(2030, 3).setLocale("de").toFormat("MMMM");
        log.debug(label);
        return receiptOf(drizzle(db).insert(payments).values({ label }).returning().get());
      },
    },
    queries: { balance: (db) => drizzle(db).select().from(payments).orderBy(payments.id).all().map(receiptOf) },
  });`;

/** The members run as nobody if this user may switch to it, and if nobody can read this checkout. */
function nodeOfService(): string[] {
  const flags = ["--reuid=65534", "--regid=65534", "--clear-groups", process.execPath];
  return spawnSync("setpriv", [...flags, "--check", MAIN]).status === 0 ? ["setpriv", ...flags] : [process.execPath];
}

it("a good release, a crashing one and a failing migration show in exit statuses, and are rolled back", async () => {
  const reader = new Reader(
    Object.fromEntries(PACKAGES.map((name) => [name, join(RUNTIMES_DIRECTORY, "node_modules", name)])),
  );
  const hosts = new Hosts(reader, nodeOfService());
  const rollout = block("rollout dist/machine --node").trim();
  const write = (file: string, text: string) => writeFileSync(join(reader.directory, file), text);
  const build = (name: string, { migrations = [CREATE], prelude = "" } = {}) => {
    const entries = migrations.map((_, idx) => ({ idx, when: idx + 1, tag: `${idx}` }));
    mkdirSync(join(reader.directory, "migrations/meta"), { recursive: true });
    write("migrations/meta/_journal.json", JSON.stringify({ entries }));
    for (const [at, sql] of migrations.entries()) write(`migrations/${at}.sql`, sql);
    write("machine.mjs", machineOf(name, prelude));
    return reader.type(`${BUNDLE} --include migrations`);
  };
  const restartAll = async () => {
    for (const id of IDS) await hosts.restart(id);
  };
  await build("first");
  await hosts.install();
  const client = await hosts.connect<Ledger>(...IDS);
  const receipts = [await client.commands.transfer()];
  const done = new AbortController();
  const traffic = (async () => {
    for (; !done.signal.aborted; await setTimeout(250)) receipts.push(await client.commands.transfer());
  })();
  // If the test fails, its client is closed.
  traffic.catch(() => undefined);

  await build("second");
  await restartAll();
  const active = await reader.type(rollout).then((output) => /bundle \w+ is active/.exec(output)?.[0]);
  expect(active).toBeDefined();
  await reader.type("mkdir good && cp -a dist machine.mjs migrations good");

  const rollBack = async (ids: readonly number[]) => {
    await reader.type("rm -r dist migrations && cp -a good/* .");
    for (const id of ids) await hosts.restart(id);
    expect(await reader.type(rollout)).toContain(active);
  };
  await build("crashing", { prelude: CRASH });
  await hosts.type(3, "systemctl restart app");
  expect(await hosts.service(3).ended).toMatchObject({ code: 7 });
  expect(await reader.typeFailing(`${rollout} --timeout 1`)).toContain("member 3 does not respond");
  await rollBack([3]);

  await build("migrating", { migrations: [CREATE, FAILING] });
  await restartAll();
  expect(await reader.typeFailing(rollout)).toContain(FAILING);
  await rollBack(IDS);

  done.abort();
  await traffic;
  expect([...new Set(receipts.map((receipt) => receipt.replace(/\d+ /, "")))]).toEqual(["first März", "second März"]);
  for (const id of IDS) expect(await (await hosts.connect<Ledger>(id)).queries.balance()).toEqual(receipts);
});
