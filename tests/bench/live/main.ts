/** `npm run bench -- --live`: the median time from a command to its reader's live query, at 50 commands a second. */

import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { connect } from "../../../host/client/replica/index.js";
import { startReplica } from "../../../host/index.js";
import { BenchError, BUILT, runBenchmark, SQLITE_DRIVER } from "../programs.js";
import { Cluster } from "../replicas/cluster.js";
import { type Message, mailInMemory, mailInSqlite } from "./mail.js";

const READERS = [100, 1000, 10_000];
const CLIENTS = [100, 2000];
const COMMANDS = 100;
const INTERVAL_MS = 20;
const JOINING_AT_ONCE = 100;
/** A prime, so that no reader gets two messages. */
const STRIDE = 7919;
const MEMBER = fileURLToPath(new URL("member.js", import.meta.url));

type Mail = ReturnType<typeof mailInMemory>;
type Inbox = AsyncIterator<number | undefined, void>;
type Send = (message: Message) => Promise<unknown>;
type Rows = Record<string, (readers: number) => Promise<number>>;

async function arrivalIn(inbox: Inbox): Promise<number> {
  await inbox.next();
  // A query is rerun only while its reader waits.
  void inbox.next();
  return performance.now();
}

/** Readers are numbered from 1. */
async function medianDelay(readers: number, watch: (reader: number) => Inbox, send: Send): Promise<number> {
  // A warm-up, for a reader who is not online. It also opens a client's session.
  for (let number = 0; number < COMMANDS; number++) await send({ to: 0, number });
  const arrivals: Promise<number>[] = [];
  while (arrivals.length < readers) {
    const inboxes = Array.from({ length: JOINING_AT_ONCE }, (_, at) => watch(arrivals.length + at + 1));
    await Promise.all(inboxes.map((inbox) => inbox.next()));
    arrivals.push(...inboxes.map(arrivalIn));
  }
  await sleep(500);
  const deliver = async (number: number) => {
    await sleep(number * INTERVAL_MS);
    const at = (number * STRIDE) % readers;
    const sent = performance.now();
    await send({ to: at + 1, number });
    return Number(await arrivals[at]) - sent;
  };
  const delays = await Promise.all(Array.from({ length: COMMANDS }, (_, number) => deliver(number)));
  return Float64Array.from(delays).sort()[COMMANDS / 2] as number;
}

async function atOneReplica(machine: Mail, readers: number, isOwn = false): Promise<number> {
  mkdirSync(BUILT, { recursive: true });
  const data = mkdtempSync(`${BUILT}/live-`);
  const replica = await startReplica(machine, { data, onNotice() {} });
  try {
    const send: Send = (message) => replica.commands.send(message, { caller: isOwn ? message.to : 0 });
    return await medianDelay(readers, (caller) => replica.watch.latest(undefined, { caller }), send);
  } finally {
    await replica.stop();
    rmSync(data, { recursive: true });
  }
}

async function atThreeMembers(readers: number): Promise<number> {
  const cluster = await Cluster.start([process.execPath, MEMBER]);
  const clients: { close(): void }[] = [];
  try {
    const urls = await cluster.askAll("url");
    const open = (reader: number) => {
      const client = connect<Mail>(urls[reader % urls.length] ?? "", { headers: { reader: `${reader}` } });
      clients.push(client);
      return client;
    };
    return await medianDelay(readers, (reader) => open(reader).watch.latest(), open(readers + 1).commands.send);
  } finally {
    for (const client of clients) client.close();
    await cluster.stop();
  }
}

async function printTable(title: string, sizes: number[], rows: Rows, only: string): Promise<void> {
  const print = (...cells: string[]) => process.stdout.write(`| ${cells.join(" | ")} |\n`);
  print(title, ...sizes.map((size) => size.toLocaleString("en")), "last to first");
  process.stdout.write(`|${"---|".repeat(sizes.length + 2)}\n`);
  for (const [name, measure] of Object.entries(rows)) {
    if (!name.includes(only)) continue;
    const delays: number[] = [];
    for (const size of sizes) delays.push(await measure(size));
    print(name, ...delays.map((ms) => `${ms.toFixed(1)} ms`), (Number(delays.at(-1)) / Number(delays[0])).toFixed(1));
  }
  process.stdout.write("\n");
}

await runBenchmark(async () => {
  const { only } = parseArgs({ options: { only: { type: "string", default: "" } } }).values;
  if (!existsSync(SQLITE_DRIVER))
    throw new BenchError("better-sqlite3 is missing: `npm run test:all -- runtimes` installs it");
  const rowsOf = (store: string, define: typeof mailInMemory): Rows => ({
    [`${store}, with tags`]: (readers) => atOneReplica(define(true), readers),
    [`${store}, no tags, the reader's own command`]: (readers) => atOneReplica(define(false), readers, true),
    [`${store}, no tags, another user's command`]: (readers) => atOneReplica(define(false), readers),
  });
  const rows = { ...rowsOf("SQLite", mailInSqlite), ...rowsOf("in memory", mailInMemory) };
  // Cold code would make the first figure worse, and so its ratio better.
  await atOneReplica(mailInSqlite(true), 1000);
  await printTable("readers at one replica", READERS, rows, only);
  await printTable("`connect` clients on three members", CLIENTS, { "SQLite, with tags, HTTP": atThreeMembers }, only);
  return undefined;
});
