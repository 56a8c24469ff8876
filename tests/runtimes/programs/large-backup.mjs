/** One step with a large SQLite store: "fill", "backup", "download" or "restore". It prints the memory that the step has added. */

// @ts-nocheck: it imports the built package
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import Database from "better-sqlite3";
import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
import { serveReplica } from "metalraft/server";

const [step, mib] = process.argv.slice(2);
const blobs = defineDurableMachine({
  name: "blobs",
  ...sqliteStore((file) => new Database(file)),
  initial: (db) => db.exec("CREATE TABLE blobs (body BLOB)"),
  commands: { add: (db, bytes) => db.prepare("INSERT INTO blobs VALUES (zeroblob(?))").run(bytes).changes },
  queries: { mib: (db) => db.prepare("SELECT sum(length(body)) >> 20 AS mib FROM blobs").get().mib },
});

let replica = step === "restore" ? undefined : await startReplica(blobs, { data: "data" });
const STEPS = {
  async fill() {
    for (let row = 0; row < Number(mib); row++) await replica.commands.add(1 << 20);
  },
  backup: () => replica.backup("blobs.backup"),
  async download() {
    const { url } = await serveReplica(replica, { listen: "127.0.0.1:0" });
    const command = "node_modules/metalraft/dist/host/cli/main.js";
    await promisify(execFile)(process.execPath, [command, "backup", "blobs.backup", "--node", url, "--timeout", "250"]);
  },
  async restore() {
    replica = await startReplica(blobs, { data: "restored", restore: "blobs.backup" });
  },
};

const before = process.memoryUsage.rss();
const working = STEPS[step]().then(() => true);
let commands = 0;
while (!(await Promise.race([working, sleep(20)]))) commands += (await replica?.commands.add(0)) ?? 0;
const addedMib = Math.round((process.resourceUsage().maxRSS * 1024 - before) / 2 ** 20);
console.log(JSON.stringify({ step, mib: await replica.queries.mib(), addedMib, commands }));
await replica.stop();
