/** The CPU time of single calls at one durable replica, each beside its floor in the same process. */

import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import * as cbor from "#included/cborg";
import { connect } from "../../../host/client/replica/index.js";
import {
  callHandler,
  defineDurableMachine,
  defineMachine,
  type ReplicaOptions,
  sqliteStore,
  startReplica,
} from "../../../host/index.js";
import { decodeData, encodeData } from "../../../host/machine/codec.js";
import { serveReplica } from "../../../host/server/index.js";
import { SQLITE_DRIVER } from "../programs.js";

const TEXT = "x".repeat(128);
const BURST = 256;
const SMALL_QUERIES = 20_000;
const REQUESTER = fileURLToPath(new URL("requester.js", import.meta.url));
const ROWS = Array.from({ length: 10_000 }, (_, id) => ({ id, name: `user ${id}`, score: id * 1.5, isActive: true }));

const table = defineMachine({
  name: "table",
  initial: () => ({ count: 0, rows: ROWS }),
  commands: { push: (state, _text: string) => ++state.count },
  queries: { rows: (state) => state.rows, row: (state, id: number) => state.rows[id] },
});
const startTable = (options: ReplicaOptions) => startReplica(table, options);
type TableReplica = Awaited<ReturnType<typeof startTable>>;

interface Job {
  readonly name: string;
  readonly runs: number;
  /** The operations of one run. */
  readonly size: number;
  run(): unknown;
}

/** Sends queries with the input 7 from another process. */
export async function sendQueries(url: string, count: number): Promise<void> {
  await promisify(execFile)(process.execPath, [REQUESTER, url, String(count)]);
}

/** Runs the jobs in turn, and takes the least time of each. The first job is the floor of the others. */
async function compare(rounds: number, jobs: readonly Job[]): Promise<string[]> {
  const least = jobs.map(() => Number.POSITIVE_INFINITY);
  for (let round = 0; round < rounds; round++) {
    for (const [at, { run, runs, size }] of jobs.entries()) {
      const begun = process.cpuUsage();
      for (let count = 0; count < runs; count++) await run();
      const { system, user } = process.cpuUsage(begun);
      least[at] = Math.min(least[at] ?? 0, (system + user) / runs / size);
    }
  }
  return least.map((time, at) => `| ${jobs[at]?.name} | ${time.toFixed(1)} | ${(time / (least[0] ?? 0)).toFixed(2)} |`);
}

async function commandCosts(plain: TableReplica, directory: string, rounds: number): Promise<string[]> {
  if (!existsSync(SQLITE_DRIVER)) return ["| commands: they need `npm run test:all -- runtimes` first | | |"];
  const Database = createRequire(import.meta.url)(SQLITE_DRIVER);
  const db = new Database(join(directory, "bare.db"));
  db.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
  db.exec("CREATE TABLE t (body); CREATE TABLE applied (id INTEGER PRIMARY KEY, entry)");
  const [insert, mark] = [db.prepare("INSERT INTO t VALUES (?)"), db.prepare("REPLACE INTO applied VALUES (1, 1)")];
  const one = db.transaction(() => [mark.run(), insert.run(TEXT)]);
  const many = db.transaction(() => Array.from({ length: 64 }, () => one()));
  let statement: typeof insert | undefined;
  const machine = defineDurableMachine({
    name: "table",
    ...sqliteStore((file) => new Database(file)),
    initial: (store) => void store.exec("CREATE TABLE t (body)"),
    commands: {
      push(store, text: string) {
        statement ??= store.prepare("INSERT INTO t VALUES (?)");
        return statement.run(text).changes;
      },
    },
  });
  const durable = await startReplica(machine, { data: join(directory, "sqlite") });
  const burst = (push: (text: string) => Promise<number>) => () =>
    Promise.all(Array.from({ length: BURST }, () => push(TEXT)));
  const rows = await compare(rounds, [
    { name: "**a command** in memory", runs: 50, size: BURST, run: burst(plain.commands.push) },
    { name: "in SQLite", runs: 50, size: BURST, run: burst(durable.commands.push) },
    { name: "bare SQLite, a transaction each", runs: 5000, size: 1, run: one },
    { name: "bare SQLite, 64 savepoints in one", runs: 100, size: 64, run: many },
  ]);
  db.close();
  await durable.stop();
  return rows;
}

function codecCosts(rounds: number): Promise<string[]> {
  const inputs = ROWS.slice(0, BURST).map((row) => ({ ...row, text: TEXT }));
  const job = (name: string, copy: (input: object) => unknown): Job => ({
    name,
    runs: 100,
    size: BURST,
    run: () => inputs.map(copy),
  });
  return compare(rounds, [
    job("**an object** as CBOR, there and back, by cborg", (input) => cbor.decode(cbor.encode(input))),
    job("by the replica's codec", (input) => decodeData(encodeData(input))),
  ]);
}

function largeQueryCosts(replica: TableReplica, url: string, rounds: number): Promise<string[]> {
  const client = connect<typeof table>(url);
  const job = (name: string, run: () => unknown): Job => ({ name, runs: 10, size: 1, run });
  return compare(rounds, [
    job("**10,000 rows** as JSON, there and back", () => JSON.parse(JSON.stringify(ROWS))),
    job("as a query", () => replica.queries.rows()),
    job("by `fetch`, in JSON", async () => (await fetch(`${url}/v1/queries/rows`, { method: "POST" })).json()),
    job("by `connect`", () => client.queries.rows()),
  ]).finally(client.close);
}

async function smallQueryCosts(replica: TableReplica, url: string, rounds: number): Promise<string[]> {
  const bare: RequestListener = (request, response) => {
    let body = "";
    request.on("data", (chunk) => {
      body += chunk;
    });
    request.on("end", () => {
      void replica.queries
        .row(JSON.parse(body))
        .then((result) => response.setHeader("content-type", "application/json").end(JSON.stringify({ result })));
    });
  };
  const listeners = [bare, callHandler(replica, { calls: true, authorize: () => true }).node];
  const servers = listeners.map((listener) => createServer(listener).listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const [bareUrl, handlerUrl] = servers.map((server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const job = (name: string, origin: string | undefined): Job => ({
    name,
    runs: 1,
    size: SMALL_QUERIES,
    run: () => sendQueries(`${origin}/v1/queries/row`, SMALL_QUERIES),
  });
  return compare(rounds, [
    job("**a small query** at a bare `node:http` server", bareUrl),
    job("at `serveReplica`", url),
    job("at `handler.node`", handlerUrl),
  ]).finally(() => servers.map((server) => server.close()));
}

export async function measureCosts(rounds: number): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-costs-"));
  const replica = await startTable({ data: join(directory, "plain") });
  const served = await serveReplica(replica, { listen: "127.0.0.1:0", calls: true });
  try {
    return [
      "| one replica | µs of CPU | ratio |",
      "|---|---|---|",
      ...(await commandCosts(replica, directory, rounds)),
      ...(await codecCosts(rounds)),
      ...(await largeQueryCosts(replica, served.url, rounds)),
      ...(await smallQueryCosts(replica, served.url, rounds)),
    ].join("\n");
  } finally {
    await Promise.all([served.stop(), replica.stop()]);
    rmSync(directory, { recursive: true });
  }
}
