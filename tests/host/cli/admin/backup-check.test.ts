/** A part of a backup never passes as a whole one. */

import { once } from "node:events";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { createServer, get } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { describe, expect, onTestFinished, test } from "vitest";
import { checkBackup } from "../../../../host/cli/admin/backup-check.js";
import { TIMEOUT_HEADER } from "../../../../host/client/headers.js";
import { defineDurableMachine, sqliteStore, startReplica } from "../../../../host/index.js";
import { streamOf } from "../../../../host/machine/byte-stream.js";
import { writeBackup } from "../../../../host/member/backup-file.js";
import { serveReplica, startServer } from "../../../../host/server/index.js";
import type { SnapshotFile } from "../../../../host/storage/snapshot/file.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { durableJournal, journal, ledgers } from "../../replica/machines.js";
import { complaintOf, responseOf } from "../complaint.js";

const MACHINES = {
  plain: () => journal,
  durable: () => durableJournal(ledgers()),
  SQLite: () =>
    defineDurableMachine({
      name: "journal",
      ...sqliteStore(openDatabase),
      initial: (db: Database) => void db.exec("CREATE TABLE lines (line TEXT)"),
      commands: { add: (db: Database, line: string) => void db.prepare("INSERT INTO lines VALUES (?)").run(line) },
      queries: {},
    }),
};
type Kind = "server" | keyof typeof MACHINES;
const machineOf = (kind: keyof typeof MACHINES) => MACHINES[kind]() as unknown as typeof journal;

/** Starts a member whose state has every part that a backup can have. Returns its URL. */
async function serve(kind: Kind, value: string): Promise<string> {
  const data = temporaryDirectory();
  if (kind !== "server") {
    const replica = await startReplica(machineOf(kind), { data, onNotice() {} });
    const served = await serveReplica(replica, { listen: "127.0.0.1:0" });
    onTestFinished(() => served.stop().then(() => replica.stop()));
    await replica.commands.add(value, { key: "once" });
    return served.url;
  }
  const server = await startServer({ data });
  onTestFinished(() => server.stop());
  const { url } = server;
  await fetch(`${url}/v1/leases`, { method: "POST", body: '{"ttl":600}' });
  for (const key of "abc")
    await fetch(`${url}/v1/kv/${key}`, { method: "PUT", body: value, headers: { "idempotency-key": key } });
  await fetch(`${url}/v3/kv/compaction`, { method: "POST", body: '{"revision":3}' });
  await fetch(`${url}/v1/kv/a`, { method: "DELETE" });
  return url;
}

async function streamFrom(kind: Kind, value: string) {
  const response = await fetch(`${await serve(kind, value)}/v1/backup`, { headers: { [TIMEOUT_HEADER]: "30000" } });
  const headers = Object.fromEntries([...response.headers].filter(([name]) => name.startsWith("metalraft-")));
  return { headers, body: new Uint8Array(await response.arrayBuffer()) };
}

/** Starts a proxy that ends its response properly, whatever it has got. Returns the flag that names it. */
async function proxyOf(headers: Record<string, string>, body: Uint8Array): Promise<string[]> {
  const proxy = createServer((_, response) => response.writeHead(200, headers).end(body)).listen(0, "127.0.0.1");
  onTestFinished(() => void proxy.close());
  await once(proxy, "listening");
  return ["--node", `127.0.0.1:${(proxy.address() as AddressInfo).port}`];
}

describe.each<Kind>(["server", "plain", "SQLite", "durable"])("a backup of the kind %s", (kind) => {
  test("leaves no file if it is cut, and then comes from the next node", async ({ skip }) => {
    if (kind === "SQLite") skip(...WITHOUT_SQLITE);
    const { body, headers } = await streamFrom(kind, "x".repeat(400_000));
    const directory = temporaryDirectory();
    const command = ["backup", join(directory, "file")];
    for (const length of [0, 4, 100, 64 << 10, 256 << 10, body.length - 4096, body.length - 1])
      command.push(...(await proxyOf(headers, body.subarray(0, length))));
    expect((await complaintOf(command)).match(/no backup from .*not a whole state/g)).toHaveLength(7);
    expect(readdirSync(directory)).toEqual([]);
    expect(await responseOf([...command, ...(await proxyOf(headers, body))])).toContain(`${body.length} bytes`);
    expect(await responseOf(["inspect", join(directory, "file")])).toContain("correct");
  });

  if (kind === "durable") return;

  test("is refused if it was cut at any byte before it got its checksums", async ({ skip }) => {
    if (kind === "SQLite") skip(...WITHOUT_SQLITE);
    const { body } = await streamFrom(kind, "value");
    const check = (bytes: number) =>
      checkBackup({
        name: "file",
        info: { bytes },
        pieces: () => [body.subarray(0, bytes)].values(),
      } as unknown as SnapshotFile);
    check(body.length);
    for (let bytes = 0; bytes < body.length; bytes += bytes < 2000 ? 1 : 97)
      expect(() => check(bytes)).toThrow("whole state");

    const [file, data] = [join(temporaryDirectory(), "file"), join(temporaryDirectory(), "data")];
    await writeBackup(file, { index: 9, term: 1 }, streamOf([body.subarray(0, -1)]));
    expect(await complaintOf(["inspect", file])).toContain("cut short");
    const target = ["--data", data, "--cluster", "new", "--members", "1=127.0.0.1:8201,http=127.0.0.1:8101"];
    if (kind === "server") expect(await complaintOf(["restore", file, ...target])).toContain("cut short");
    else await expect(startReplica(machineOf(kind), { data, restore: file })).rejects.toThrow("cut short");
    expect(existsSync(data)).toBe(false);
  });
});

test.each([
  { format: "JSON", bytes: [...Buffer.from('{"lines":[]}')] },
  { format: "two counters", bytes: [200, 0, 0, 0, 0x82, 0, 0, 0] },
  { format: "one byte", bytes: [7] },
  { format: "no bytes", bytes: [] },
])("the backup of a hand-written store in memory is restored: $format", async ({ bytes }) => {
  const restored: number[] = [];
  const machine: typeof journal = {
    ...journal,
    openStore: async (environment) => ({
      state: (await journal.openStore(environment)).state,
      snapshot: () => streamOf([Uint8Array.from(bytes)]),
      async restore(pieces) {
        for await (const piece of pieces) restored.push(...piece);
      },
    }),
  };
  const file = join(temporaryDirectory(), "file");
  const replica = await startReplica(machine, { data: temporaryDirectory() });
  await replica.backup(file).finally(() => replica.stop());
  // Without the machine, so short a state looks exactly like one that is cut at its start.
  if (bytes.length < 7) expect(await complaintOf(["inspect", file])).toContain("cut short");
  else expect(await responseOf(["inspect", file])).toContain("correct");
  await (await startReplica(machine, { data: temporaryDirectory(), restore: file })).stop();
  expect(restored).toEqual(bytes);
});

test.each(["plain", "server"] as const)("%s: a client without any header gets the whole file", async (kind) => {
  const [response] = await once(get(`${await serve(kind, "value")}/v1/backup`), "response");
  const [file, bytes] = [join(temporaryDirectory(), "downloaded"), await buffer(response)];
  expect(response.headers["content-length"]).toBe(String(bytes.length));
  writeFileSync(file, bytes);
  expect(await responseOf(["inspect", file])).toContain("correct");
});
