/**
 * `npm run bench -- --stalls [--mb N,N]`: the longest wait of a command while a member compares its state, and while it takes a snapshot.
 * The state has rows of 100 bytes, in memory and in SQLite. One durable member runs one command at a time.
 * With `--rate`: a SQLite machine's rate of commands during a comparison, as a share of its usual rate.
 */

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import {
  defineDurableMachine,
  defineMachine,
  type Machine,
  MemoryNetwork,
  type Replica,
  type SqliteDatabase,
  sqliteStore,
  startReplica,
} from "../../../host/index.js";
import { BenchError, BUILT, runBenchmark } from "../programs.js";

const ROWS_PER_MB = 10_000;
const CALLERS = 64;

function inMemory(rows: number) {
  return defineMachine({
    name: "rows",
    initial: () => ({ rows: new Map<number, object>(), count: 0 }),
    commands: {
      fill(state) {
        for (let id = 0; id < rows; id++) state.rows.set(id, { id, body: Buffer.alloc(80, `${id}`).toString() });
      },
      touch: (state) => ++state.count,
    },
  });
}

function inSqlite(rows: number) {
  const Driver = loadDriver();
  const numbers = `WITH RECURSIVE c(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM c WHERE id < ${rows})`;
  return defineDurableMachine({
    name: "rows",
    ...sqliteStore((file) => new Driver(file)),
    initial: (db) => db.exec("CREATE TABLE t (id, body)"),
    commands: {
      fill: (db) => void db.exec(`${numbers} INSERT INTO t SELECT id, printf('%088d', id) FROM c`),
      touch: (db) => void db.exec("UPDATE t SET id = id + 1 WHERE rowid = 1"),
    },
  });
}

function loadDriver(): new (file: string) => SqliteDatabase {
  try {
    return createRequire(`${BUILT}/../runtimes/package.json`)("better-sqlite3");
  } catch {
    throw new BenchError("better-sqlite3 is missing: `npm run test:all -- runtimes` installs it");
  }
}

/** The machine, and a promise of the end of its first comparison. */
function observed(machine: Machine): [Machine, Promise<void>] {
  let done = () => {};
  const compared = new Promise<void>((resolve) => {
    done = resolve;
  });
  const openStore: Machine["openStore"] = async (environment) => {
    const store = await machine.openStore(environment);
    const read = store.comparedState?.bind(store);
    store.comparedState = async function* (resume) {
      yield* read?.(resume) ?? [];
      done();
    };
    return store;
  };
  return [{ ...machine, openStore }, compared];
}

async function longestWait({ commands }: Replica, work: Promise<unknown>): Promise<string> {
  let [isDone, wall, cpu] = [false, 0, 0];
  const load = async () => {
    while (!isDone) {
      const [begun, used] = [performance.now(), process.cpuUsage()];
      await commands["touch"]?.();
      const { system, user } = process.cpuUsage(used);
      wall = Math.max(wall, performance.now() - begun);
      cpu = Math.max(cpu, (system + user) / 1000);
    }
  };
  const finish = () => {
    isDone = true;
  };
  await Promise.all([load(), work.finally(finish)]);
  return `${Math.round(wall)} (${Math.round(cpu)})`;
}

/** @param use gets a replica with its rows, and a function that runs one comparison */
async function withReplica<Result>(
  plain: Machine,
  use: (replica: Replica, compare: () => Promise<void>) => Promise<Result>,
): Promise<Result> {
  mkdirSync(BUILT, { recursive: true });
  const data = mkdtempSync(`${BUILT}/stalls-`);
  const [machine, compared] = observed(plain);
  const replica = await startReplica(machine, { data, network: new MemoryNetwork(), timeout: 600_000 });
  try {
    await replica.commands["fill"]?.();
    // A second member makes the leader begin a comparison.
    return await use(replica, () => replica.node.addMember({ id: 2, address: "absent" }).then(() => compared));
  } finally {
    // This spares the snapshot of a clean stop.
    await replica.node.stop();
    await replica.stop();
    rmSync(data, { recursive: true, force: true });
  }
}

function measure(machine: Machine): Promise<string[]> {
  return withReplica(machine, async (replica, compare) => [
    await longestWait(replica, compare()),
    await longestWait(replica, replica.node.snapshot()),
  ]);
}

/** Commands per second of CPU time, until the work has ended. */
async function rateDuring({ commands }: Replica, work: Promise<unknown>): Promise<number> {
  let isDone = false;
  let count = 0;
  const begun = process.cpuUsage();
  const load = async () => {
    for (; !isDone; count++) await commands["touch"]?.();
  };
  const finish = () => {
    isDone = true;
  };
  await Promise.all([work.finally(finish), ...Array.from({ length: CALLERS }, load)]);
  const { system, user } = process.cpuUsage(begun);
  return (1e6 * count) / (system + user);
}

async function costOfComparison(replica: Replica, compare: () => Promise<void>): Promise<string[]> {
  let usual = 0;
  for (let round = 0; round < 10; round++) usual = Math.max(usual, await rateDuring(replica, sleep(500)));
  const begun = performance.now();
  const during = await rateDuring(replica, compare());
  return [during / usual, (performance.now() - begun) / 1000].map((value) => value.toFixed(2));
}

function printLine(name: string, cells: readonly string[]): void {
  process.stdout.write(`${name.padEnd(34)}${cells.map((cell) => cell.padStart(16)).join("")}\n`);
}

await runBenchmark(async () => {
  const { values } = parseArgs({ options: { mb: { type: "string", default: "10,100" }, rate: { type: "boolean" } } });
  const sizes = values.mb.split(",").map(Number);
  if (!sizes.every((mb) => mb > 0)) throw new BenchError(`--mb is ${values.mb}: give numbers above 0, such as 10,100`);
  if (values.rate === true) {
    printLine("rate of commands / usual rate", ["in a comparison", "which takes s"]);
    for (const mb of sizes)
      printLine(`SQLite, ${mb} MB`, await withReplica(inSqlite(mb * ROWS_PER_MB), costOfComparison));
    return undefined;
  }
  printLine("longest wait in ms (CPU time)", ["comparison", "snapshot"]);
  for (const mb of sizes) printLine(`SQLite, ${mb} MB`, await measure(inSqlite(mb * ROWS_PER_MB)));
  for (const mb of sizes) printLine(`in memory, ${mb} MB`, await measure(inMemory(mb * ROWS_PER_MB)));
  return undefined;
});
