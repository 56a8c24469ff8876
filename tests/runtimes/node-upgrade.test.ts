/**
 * "Upgrade Node", "Repair diverged replicas" and "Correct one row" of docs/guide/operating-replicas.md, with Node 22
 * and 24.
 */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, vi } from "vitest";
import { RUNTIMES } from "../../host/tools/testing/runtimes.mjs";
import { Reader } from "../e2e/guide/reader.js";
import { snippet } from "../e2e/guide/snippets.js";
import { exhaustiveTest } from "../support/extent.js";
import { run } from "./programs.js";
import { startService } from "./service.js";

const WAIT = { timeout: 90_000, interval: 100 };
const IDS = [1, 2, 3];
const PROGRAM = `
  import { appendFileSync } from "node:fs";
  import { DatabaseSync } from "node:sqlite";
  import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
  import { serveReplica } from "metalraft/server";
  const savings = defineDurableMachine({
    name: "savings",
    ...sqliteStore((file) => new DatabaseSync(file)),
    strict: true,
    initial: (db) => db.exec("CREATE TABLE plans (amount REAL); CREATE TABLE users AS SELECT 7 AS id, '' AS email"),
    commands: {
      ${snippet("operating-replicas", "UPDATE users")}
      plan(db) {
        for (let years = 0; years < 30; years++) db.prepare("INSERT INTO plans VALUES (?)").run(1000 * 1.035 ** years);
      },
    },
    queries: { plans: (db) => db.prepare("SELECT amount FROM plans ORDER BY rowid").all().map(({ amount }) => amount) },
  });
  const id = Number(process.argv[2]);
  const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
  const onNotice = ({ kind, message }) => appendFileSync("notices", kind + ": " + message + "\\n");
  const replica = await startReplica(savings, { id, data: "data/" + id, members, onNotice });
  const listen = ["127.0.0.1:8201", "127.0.0.1:8202", "127.0.0.1:8203"][id - 1];
  await serveReplica(replica, { listen, admin: true, calls: ["correctEmail", "plan", "plans"] });
  process.once("SIGTERM", () => replica.stop().then(() => process.exit()));`;

exhaustiveTest("a rolling upgrade splits a SQLite cluster, and resync mends it", { timeout: 300_000 }, async () => {
  const reader = new Reader();
  const { directory } = reader;
  reader.write("member.mjs", await reader.localized(PROGRAM));
  reader.write("notices", "");
  const request = async (id: number, path: string, method = "GET") =>
    fetch(`http://${await reader.localized(`127.0.0.1:820${id}`)}${path}`, { method }).catch(() => undefined);
  const plansOf = async (id: number) => (await request(id, "/v1/queries/plans", "POST"))?.json();
  const ready = (id: number) => vi.waitUntil(async () => (await request(id, "/readyz"))?.ok, WAIT);
  const notices = () => readFileSync(join(directory, "notices"), "utf8");
  const stops = new Map<number, (signal?: NodeJS.Signals) => Promise<unknown>>();
  const restart = async (id: number, node: keyof typeof RUNTIMES, signal?: NodeJS.Signals) => {
    await stops.get(id)?.(signal);
    stops.set(id, await startService(directory, [RUNTIMES[node], "--no-warnings", "member.mjs", `${id}`]));
  };

  for (const id of IDS) await restart(id, "Node 22");
  for (const id of IDS) await ready(id);
  await restart(3, "Node 24").then(() => ready(3));
  await restart(2, "Node 24").then(() => ready(2));
  expect((await request(1, "/v1/commands/plan", "POST"))?.ok).toBe(true);
  await vi.waitUntil(() => notices().includes("the state of node 1 differs"), WAIT);
  expect(notices()).toMatch(
    /corrupt: .*Node 22\S+ on member 1 and Node 24\S+ on members 2, 3.*metalraft resync --from/,
  );
  const onNode24 = await plansOf(2);

  await restart(1, "Node 24");
  await vi.waitUntil(() => request(1, "/livez"), WAIT);
  const resync = snippet("operating-replicas", "metalraft resync");
  expect(await reader.type("export METALRAFT_NODE=127.0.0.1:8201", resync)).toMatch(
    /member 1 is the one that differs.*\[y\/N\].*all members now have the state/s,
  );
  for (const id of IDS) expect((await request(id, "/readyz"))?.ok).toBe(true);
  const mended = await plansOf(1);
  expect(mended).not.toEqual(onNode24);
  expect(await reader.type(resync)).toContain("all members already have the state");

  const kept = (id: number) => join(directory, `data/${id}/machine/state.db.replaced`);
  const read = `const rows = new (require("node:sqlite").DatabaseSync)(process.argv[1]).prepare("SELECT amount FROM plans").all();
    JSON.stringify({ result: rows.map(({ amount }) => amount) })`;
  expect(IDS.map((id) => existsSync(kept(id)))).toEqual([false, true, true]);
  expect(JSON.parse(await run(directory, RUNTIMES["Node 24"], ["-p", read, kept(2)]))).toEqual(onNode24);

  reader.write("notices", "");
  for (const id of IDS) await restart(id, "Node 24", "SIGKILL");
  for (const id of IDS) await ready(id);
  for (const id of IDS) expect(await plansOf(id)).toEqual(mended);
  expect(await reader.type(snippet("operating-replicas", "commands/correctEmail"))).toContain('"result":1');
  expect(notices()).not.toContain("differ");
});
