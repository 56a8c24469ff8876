/** A recovery loses only the commands that it names, and never leaves the new configuration with the old identity. */

import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import {
  encodeEnvelope,
  MemoryNetwork,
  MemoryTransport,
  type Replica,
  StoppedNode,
  startReplica,
} from "../../../host/index.js";
import { ReplicaRecord } from "../../../host/member/directory/replica-record.js";
import { StoppedNode as StoppedLog } from "../../../host/node/stopped-node.js";
import { TICKET } from "../../../host/replica/calls/commands.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { EntryKind, kindOfEntry } from "../../../host/replica/state/entry.js";
import { sessionStandIns } from "../../../host/session/stand-ins.js";
import { NodeFileSystem } from "../../../host/storage/fs/node-file-system.js";
import { OwnerFile } from "../../../host/storage/fs/owner-file.js";
import { longTest } from "../../support/extent.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { identified } from "../replica/identified.js";
import { durableJournal, journal, ledgers } from "../replica/machines.js";

const LINES = ["first", "second", "third"];
type Journal = typeof journal;

async function start(data: string, machine: object = journal) {
  const replica = await startReplica(machine as Journal, { data, onNotice: () => undefined });
  onTestFinished(() => replica.stop());
  return replica;
}

/** A directory whose log alone holds the lines, as after a crash. */
async function filled(machine: object = journal): Promise<string> {
  const data = temporaryDirectory();
  const replica = await start(data, machine);
  for (const line of LINES) await replica.commands.add(line);
  await replica.stop();
  removeSnapshots(data);
  return data;
}

function removeSnapshots(data: string): void {
  for (const name of readdirSync(data).filter((file) => file.endsWith(".image"))) rmSync(join(data, name));
}

function damage(data: string, text: string | Buffer): void {
  const file = join(data, "wal-0000000001.log");
  const bytes = readFileSync(file);
  expect(bytes.includes(text)).toBe(true);
  bytes[bytes.indexOf(text)] = 0;
  writeFileSync(file, bytes);
}

/** @returns the dropped entries */
async function recover(directory: string, more: object = {}) {
  const node = new StoppedNode({ id: 1, directory, acceptsLoss: true, ...more });
  try {
    const { loss } = await node.read();
    await node.write([{ id: 1 }]);
    return loss?.dropped;
  } finally {
    node.release();
  }
}

function recordIn(data: string): ReplicaRecord {
  return new ReplicaRecord(new OwnerFile(data, new NodeFileSystem(), "replica.json"), "journal", 1);
}

test.each([
  ["opens their session", "1/0.", LINES],
  ["activates their version", "needsPrevious", LINES],
  ["holds another command", "second", ["first", "third"]],
])("commands survive the loss of the entry that %s", async (_, text, left) => {
  const data = await filled();
  damage(data, text);
  expect(await recover(data)).toHaveLength(1);
  expect(await (await start(data)).queries.lines()).toEqual(left);
});

test("commands survive a lost activation of which there is no copy", async () => {
  const data = await filled();
  await recordIn(data).update({ versionEntries: {} });
  damage(data, "needsPrevious");
  await recover(data);
  expect(await (await start(data)).queries.lines()).toEqual(LINES);
});

test("a lost activation comes back with its own version", async () => {
  const add = (state: { lines: string[] }, line: string) => state.lines.push(line.toUpperCase());
  const second = { ...journal, version: 2, previous: journal, commands: { ...journal.commands, add } };
  const data = await filled(second);
  damage(data, "needsPrevious");
  await recover(data);
  expect(await (await start(data, second)).queries.lines()).toEqual(["FIRST", "SECOND", "THIRD"]);
});

test("a recovery forgets the results of activations that only the old cluster could have honoured", async () => {
  const data = await filled();
  const record = recordIn(data);
  const founding = Math.max(...Object.keys(record.facts.versionEntries ?? {}).map(Number));
  await record.update({ failedActivations: { 1: "cancelled", [founding]: "stands", 100: "cancelled" } });
  await recover(data);
  expect(await (await start(data)).queries.lines()).toEqual(LINES);
  expect(recordIn(data).facts.failedActivations).toEqual({ 1: "cancelled" });
});

test("a client's commands survive the loss of the entry that opens its session", async () => {
  const data = temporaryDirectory();
  const replica = (await start(data)) as unknown as RunningReplica;
  const session = Buffer.from("client").readUIntLE(0, 6);
  await replica.calls.openSession(session, {});
  for (const sequence of [1, 2, 2, 3]) {
    const options = { timeout: 10_000, [TICKET]: { session, sequence, lowest: 1 } };
    await replica.commands["add"]?.(LINES[sequence - 1], options);
  }
  await replica.stop();
  removeSnapshots(data);
  damage(data, "client");
  expect(await recover(data)).toHaveLength(1);
  expect(await (await start(data)).queries.lines()).toEqual(LINES);
});

test("whichever entry of a replica is dropped, all other commands survive", async () => {
  const original = temporaryDirectory();
  const replica = (await start(original)) as unknown as RunningReplica;
  await identified([replica]);
  await replica.calls.openSession(77, {});
  const lines: string[] = [];
  for (const sequence of [1, 2]) {
    for (const options of [{}, { key: `key-${sequence}` }, { [TICKET]: { session: 77, sequence, lowest: 1 } }]) {
      lines.push(`line ${lines.length}`);
      await replica.commands["add"]?.(lines.at(-1), { timeout: 10_000, ...options });
    }
  }
  await replica.stop();
  removeSnapshots(original);
  const stopped = new StoppedLog({ id: 1, directory: original });
  const entries = await stopped.replay((log) => Array.from(log.commands(), ({ command }) => Buffer.from(command)));
  stopped.release();
  expect(new Set(entries.map(kindOfEntry))).toEqual(new Set(Object.values(EntryKind)));
  for (const entry of entries) {
    const data = temporaryDirectory();
    cpSync(original, data, { recursive: true });
    damage(data, entry);
    await recover(data);
    const recovered = await start(data);
    expect(await recovered.queries.lines(), `kind ${kindOfEntry(entry)}`).toEqual(
      lines.filter((line) => !entry.includes(line)),
    );
    await recovered.stop();
  }
});

test("a session of a SessionMachine is opened again, at the first time after the gap", () => {
  const use = (index: number, session: number) => ({
    index,
    command: encodeEnvelope({ kind: "keepAlive", time: 100 * index, session, lowest: 1 }),
  });
  const log = {
    snapshotIndex: 0,
    dropped: [{ first: 3, last: 4 }],
    isDropped: (index: number) => index === 3 || index === 4,
    commands: () => [use(2, 1), use(5, 1), use(6, 4)],
  };
  expect([...sessionStandIns(log)]).toEqual([[4, encodeEnvelope({ kind: "register", time: 500 })]]);
});

test("a durable store with a dropped command is refused, and an empty one is rebuilt", async () => {
  const machine = durableJournal(ledgers());
  const data = await filled(machine);
  damage(data, "second");
  await recover(data);
  await recover(data);
  await expect(start(data, machine)).rejects.toMatchObject({ name: "StoreAheadError" });
  const rebuilt = durableJournal(ledgers());
  await (await start(data, rebuilt)).stop();
  expect(await (await start(data, rebuilt)).queries.lines()).toEqual(["first", "third"]);
});

test("a leader whose store is ahead of its log stops, however often it is restarted", async () => {
  const ledgerOf = ledgers();
  const machine = durableJournal(ledgerOf);
  const data = await filled(machine);
  ledgerOf(1).index += 2;
  for (let starts = 0; starts < 4; starts++)
    await expect(start(data, machine)).rejects.toMatchObject({
      name: "StoreAheadError",
      message: expect.stringMatching(/copied while.*backup/),
    });
});

longTest("members that have got only a part of the recovered log elect no leader", async () => {
  const data = temporaryDirectory();
  const network = new MemoryNetwork();
  const capacity = { electionTimeout: 150, electionJitter: 150, heartbeat: 30, maxMessage: 2048 };
  const lines = LINES.map((line) => line.padEnd(1500));
  const alone = await start(data);
  for (const line of lines) await alone.commands.add(line);
  await alone.stop();
  removeSnapshots(data);
  const stopped = new StoppedNode({ id: 1, directory: data });
  await stopped.write([1, 2, 3].map((id) => ({ id, address: `${id}` }))).finally(() => stopped.release());

  let isCut = true;
  const open = async (id: number): Promise<Replica<Journal>> => {
    const transport = new MemoryTransport(network, id);
    const send = transport.send.bind(transport);
    // Member 1 gets the first line through, and then falls silent.
    transport.send = (to, bytes) => {
      if (!isCut || id !== 1 || !(hasPart() || Buffer.from(bytes).includes("second"))) send(to, bytes);
    };
    const options = {
      id,
      members: { 1: "1", 2: "2", 3: "3" },
      capacity,
      transport: () => transport,
      onNotice: () => undefined,
    };
    const replica = await startReplica(journal, { ...options, data: id === 1 ? data : null });
    onTestFinished(() => replica.stop());
    return replica;
  };
  const second = await open(2);
  const hasPart = () => second.node.status.lastIndex > 0;
  await open(1);
  await eventually("a part of the log", () => hasPart() || undefined);
  await open(3);
  await setTimeout(8 * capacity.electionTimeout);
  isCut = false;
  expect(await second.queries.lines()).toEqual(lines);
});

test("the identity is new before the log changes", async () => {
  const data = await filled();
  const { identity } = recordIn(data);
  const storage = () => {
    throw new Error("power fails");
  };
  await expect(recover(data, { storage })).rejects.toThrow("power fails");
  expect([identity, 0n]).not.toContain(recordIn(data).identity);
});

test("a damaged record gets a new identity too, and a later format is refused", async () => {
  const data = await filled();
  writeFileSync(join(data, "replica.json"), '{"format": 99}');
  await expect(start(data)).rejects.toThrow("has format 99");
  writeFileSync(join(data, "replica.json"), "garbage");
  await recover(data);
  expect(recordIn(data).identity).not.toBe(0n);
  expect(await (await start(data)).queries.lines()).toEqual(LINES);
});

longTest("a server's requests survive the loss of the entry that raises the cluster version", async () => {
  const { startServer } = await import("../../../host/server/index.js");
  const data = temporaryDirectory();
  const before = await startServer({ data });
  for (const line of LINES)
    await fetch(`${before.url}/v3/kv/put`, {
      method: "POST",
      body: JSON.stringify({ key: btoa(line), value: btoa(line) }),
    });
  await before.stop();
  removeSnapshots(data);
  const file = join(data, "wal-0000000001.log");
  const bytes = readFileSync(file);
  writeFileSync(file, bytes.fill(0x5a, 64, bytes.indexOf("first")));
  await recover(data);
  const after = await startServer({ data });
  onTestFinished(() => after.stop());
  expect(await (await fetch(`${after.url}/v1/kv/third`)).text()).toBe("third");
});
