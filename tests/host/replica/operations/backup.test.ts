import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { encodeConfiguration } from "../../../../host/core/configuration.js";
import {
  DiskSnapshotStore,
  defineMachine,
  type Machine,
  MemoryNetwork,
  type ReplicaOptions,
  StorageError,
  startReplica,
} from "../../../../host/index.js";
import { foundDirectory } from "../../../../host/node/initial-directory.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { startServer } from "../../../../host/server/index.js";
import { compileMachine } from "../../../../host/wasm-machine/compile.js";
import { wasmMachine } from "../../../../host/wasm-machine/wasm-machine.js";
import { ignorePauses, until } from "../../../support/clocks.js";
import { longTest } from "../../../support/extent.js";
import { runCli, temporaryDirectory } from "../../../support/processes/harness.js";
import { freePort } from "../../../support/processes/ports.js";
import { complaintOf, responseOf } from "../../cli/complaint.js";
import { identified } from "../identified.js";
import { durableJournal, journal, ledgers } from "../machines.js";

const capacity = { electionTimeout: 200, electionJitter: 200, heartbeat: 40 };
let root = "";
const path = (name: string) => join(root, name);
beforeEach(() => {
  ignorePauses();
  root = temporaryDirectory();
});

async function start<State, C, Q>(machine: Machine<State, C, Q>, options: ReplicaOptions = {}) {
  const replica = await startReplica(machine, { capacity, data: null, ...options });
  onTestFinished(() => replica.stop());
  return replica;
}

async function backUp(machine = journal) {
  const replica = await start(machine, { data: path("old") });
  await replica.commands.add("saved");
  await replica.backup(path("backup"));
  await replica.commands.add("later");
  return replica;
}

function failNextSnapshotRead(): void {
  const error = new StorageError("the disk fails", undefined, undefined, { cause: new Error("EIO") });
  const spy = vi.spyOn(DiskSnapshotStore.prototype, "info").mockRejectedValueOnce(error);
  onTestFinished(() => spy.mockRestore());
}

async function tcpMembers() {
  const address = async () => `127.0.0.1:${await freePort()}`;
  return { 1: await address(), 2: await address(), 3: await address() };
}

describe("a replica's backup", () => {
  it.each([
    ["plain", () => journal],
    ["durable", () => durableJournal(ledgers()) as unknown as typeof journal],
  ])("of a %s machine founds a cluster, and is not needed at later starts", async (_, create) => {
    const old = await backUp(create());
    const [machine, options] = [create(), { id: 7, data: path("new"), restore: path("backup") }];
    const restored = await start(machine, options);
    await restored.commands.add("new");
    expect(restored.node.term).toBeGreaterThan(old.node.term + 1000);
    await restored.stop();
    rmSync(path("backup"));
    expect(await (await start(machine, options)).queries.lines()).toEqual(["saved", "new"]);
  });

  it("that is restored twice gives higher fencing tokens the second time, also in a hundred years", async () => {
    await backUp(journal);
    vi.useFakeTimers({ toFake: ["Date"] });
    onTestFinished(() => void vi.useRealTimers());
    const tokens: number[] = [];
    for (const year of [2030, 2031, 2130]) {
      vi.setSystemTime(Date.UTC(year, 0));
      const options = { data: path(`${year}`), restore: path("backup") };
      for (const _ of ["restore", "restart"]) {
        const restored = await start(journal, options);
        await restored.commands.add("new");
        tokens.push(restored.node.term);
        await restored.stop();
      }
    }
    expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
  });

  longTest("of a .wasm machine is restored and inspected", async () => {
    const source =
      "let n: u32 = 0;\nexport function add(by: u32): u32 { return (n += by); }\n/** @query */\nexport function total(): u32 { return n; }";
    writeFileSync(path("counter.ts"), source);
    writeFileSync(path("counter.wasm"), await compileMachine(path("counter.ts")));
    const machine = wasmMachine(readFileSync(path("counter.wasm"))) as unknown as Machine;
    const old = await start(machine, { data: path("old") });
    await old.commands["add"]?.({ by: 5 });
    await old.backup(path("backup"));
    await old.stop();
    expect(await (await start(machine, { restore: path("backup") })).commands["add"]?.({ by: 1 })).toBe(6);
    expect((await runCli(["inspect", path("old"), "--machine", path("counter.wasm")])).stdout).toContain("total: 5");
  });

  it("is restored by three members, none of which can restore it a second time", async () => {
    await backUp();
    const shared = { network: new MemoryNetwork(), members: { 1: "a", 2: "b", 3: "c" }, restore: path("backup") };
    const member = (id: number) => start(journal, { ...shared, id, data: path(`${id}`) });
    const [first, second] = await Promise.all([member(2), member(3)]);
    const late = await member(1);
    await first.commands.add("new");
    expect(await late.queries.lines()).toEqual(["saved", "new"]);
    await late.stop();
    rmSync(path("1"), { recursive: true });
    await expect(member(1)).rejects.toThrow("its data is gone");

    // The refusal holds without the members that know of the loss, and also without the option.
    await Promise.all([first.stop(), second.stop()]);
    const refusal = "stays out until that directory is emptied";
    await expect(member(1)).rejects.toThrow(refusal);
    await expect(start(journal, { ...shared, id: 1, data: path("1"), restore: undefined })).rejects.toThrow(refusal);
    for (const id of ["1", "2", "3"]) rmSync(path(id), { recursive: true });
    const [again] = await Promise.all([member(1), member(2), member(3)]);
    expect(await again.queries.lines()).toEqual(["saved"]);
  });

  it("is not served by a majority of its members, which names the missing one and the way out", async () => {
    await backUp();
    const messages: string[] = [];
    const shared = { network: new MemoryNetwork(), restore: path("backup") };
    const startBoth = (members: Record<number, string>, attempt: string) => {
      const onNotice = ({ message }: { message: string }) => messages.push(message);
      const member = (id: number) => start(journal, { ...shared, id, members, data: path(attempt + id), onNotice });
      return Promise.all([member(1), member(2)]);
    };
    const waiting = await startBoth({ 1: "a", 2: "b", 3: "c" }, "first");
    await until(() => /waits for member 3.*empty directories and without member 3/.test(messages.join()));
    expect(waiting.map(({ leader }) => leader)).toEqual([0, 0]);
    await Promise.all(waiting.map((replica) => replica.stop()));
    const [restored] = await startBoth({ 1: "a", 2: "b" }, "second");
    expect(await restored.queries.lines()).toEqual(["saved"]);
  });

  longTest("gives two clusters if it is restored twice at the same addresses", async () => {
    await backUp();
    const shared = { members: await tcpMembers(), restore: path("backup") };
    const kinds: string[] = [];
    const member = (attempt: string, id: number) =>
      start(journal, { ...shared, id, data: path(`${attempt}-${id}`), onNotice: ({ kind }) => kinds.push(kind) });
    for (const attempt of ["first", "second"]) {
      const replicas = await Promise.all([1, 2, 3].map((id) => member(attempt, id)));
      await replicas[0]?.commands.add(attempt);
      await identified(replicas);
      await Promise.all(replicas.map((replica) => replica.stop()));
    }
    const [kept, ...returned] = await Promise.all([member("second", 1), member("first", 2), member("first", 3)]);
    await returned[0].commands.add("returned");
    await until(() => kinds.includes("refused"));
    await Promise.all(returned.map((replica) => replica.stop()));
    await member("second", 2);
    expect(await kept.queries.lines()).toEqual(["saved", "second"]);
  });

  for (const over of ["TCP", "a memory network"]) {
    longTest(`is refused beside a majority that has started without it, over ${over}`, async () => {
      await backUp();
      const network = over === "TCP" ? undefined : new MemoryNetwork();
      const shared = { members: await tcpMembers(), network, onNotice() {} };
      const { 1: _, ...members } = shared.members;
      await identified(await Promise.all([2, 3].map((id) => start(journal, { ...shared, members, id }))));
      await expect(start(journal, { ...shared, id: 1, restore: path("backup") })).rejects.toThrow(
        /members 2, 3 run another cluster.*join it under a new id/,
      );
    });
  }

  longTest("reaches members that start later without it", async () => {
    await backUp();
    const shared = { members: await tcpMembers(), onNotice() {} };
    const first = await start(journal, { ...shared, id: 1, restore: path("backup") });
    const others = await Promise.all([2, 3].map((id) => start(journal, { ...shared, id })));
    await identified([first, ...others]);
    expect(await others[0]?.queries.lines()).toEqual(["saved"]);
  });

  it("is not skipped in silence by a member that has waited without it, or has restored another", async () => {
    await (await backUp()).backup(path("newer"));
    const waiting = { id: 1, data: path("1"), network: new MemoryNetwork(), members: { 1: "a", 2: "b" } };
    await (await start(journal, waiting)).stop();
    await expect(start(journal, { ...waiting, restore: path("backup") })).rejects.toThrow(
      "would found an empty cluster",
    );
    const ignored: string[] = [];
    for (const file of ["backup", "backup", "newer"]) {
      const onNotice = ({ kind }: { kind: string }) => kind === "restore-ignored" && ignored.push(file);
      await (await start(journal, { data: path("new"), restore: path(file), onNotice })).stop();
    }
    expect(ignored).toEqual(["newer"]);
  });

  it("is read to its end, while commands and newer snapshots follow", async () => {
    const replica = await start(journal, { data: path("old") });
    const snapshots = () => readdirSync(path("old")).filter((name) => name.endsWith(".image"));
    await replica.commands.add("saved");
    const text = await (replica as unknown as RunningReplica).operations.backup(async (_, pieces) => {
      for (let round = 0; round < 3; round++) await replica.commands.add("newer").then(() => replica.node.snapshot());
      const parts = [];
      for await (const piece of pieces) parts.push(piece);
      return Buffer.concat(parts).toString();
    });
    expect([text.includes("saved"), text.includes("newer"), snapshots().length]).toEqual([true, false, 2]);
  });

  it("fails if a snapshot of the same index replaces its own", async () => {
    const replica = await start(journal, { data: path("old") });
    await replica.commands.add("saved");
    await identified([replica]);
    const backup = (replica as unknown as RunningReplica).operations.backup(async (_, pieces) => {
      await replica.node.renewSnapshot();
      for await (const _piece of pieces);
    });
    await expect(backup).rejects.toThrow("take the backup again");
  });

  it("founds no empty cluster if its snapshot cannot be read at the first start", async () => {
    await (await backUp()).stop();
    const options = { data: path("new"), restore: path("backup") };
    failNextSnapshotRead();
    await expect(start(journal, options)).rejects.toThrow("cannot be read");
    expect(await (await start(journal, options)).queries.lines()).toEqual(["saved"]);
  });

  it("overwrites no file, and needs a leader", async () => {
    const replica = await backUp();
    await expect(replica.backup(path("backup"))).rejects.toThrow("is there already");
    await expect(replica.backup(path("missing/backup"))).rejects.toThrow("there is no directory");
    rmSync(path("backup"));
    const both = await Promise.allSettled([1, 2].map(() => replica.backup(path("backup"))));
    expect(both.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
    const alone = await start(journal, { id: 1, network: new MemoryNetwork(), members: { 1: "a", 2: "b" } });
    await expect(alone.backup(path("other"), { timeout: 30 })).rejects.toThrow("needs a majority");
    expect(alone.unreadyReason).toBe("no leader is known");
    expect(readdirSync(root).sort()).toEqual(["backup", "old"]);
  });

  it("is checked to its end by inspect, which says how to read it", async () => {
    const replica = await start(journal, { data: path("old") });
    for (let i = 0; i < 40; i++) await replica.commands.add("x".repeat(60_000));
    await replica.backup(path("backup"));
    const inspect = ["inspect", path("backup")];
    const facts = { machine: journal.name, version: 1, time: expect.stringMatching(/^2.*Z$/), checksums: "correct" };
    expect(JSON.parse(await responseOf([...inspect, "--json"]))).toMatchObject(facts);
    expect(await responseOf(inspect)).toMatch(/backup of a replica.*restore: /s);
    expect(await complaintOf([...inspect, "--query", "all"])).toMatch(/is a backup.*restore: /s);
    const bytes = readFileSync(path("backup"));
    writeFileSync(path("backup"), bytes.fill("?", bytes.length - 1));
    expect(await complaintOf(inspect)).toContain("is damaged at byte");
  });

  it("is told from a SQLite file", async () => {
    writeFileSync(path("old.db"), "SQLite format 3".padEnd(4096, "\0"));
    const hint = /is a SQLite database.*machine\/state\.db/;
    await expect(start(journal, { data: path("new"), restore: path("old.db") })).rejects.toThrow(hint);
    expect(await complaintOf(["inspect", path("old.db")])).toMatch(hint);
  });

  it("leaves nothing behind if it is damaged or cut short", async () => {
    await backUp();
    const intact = readFileSync(path("backup"));
    for (let at = 0; at < intact.length; at += 7) {
      for (const bytes of [intact.subarray(0, at), intact.map((byte, i) => (i === at ? byte ^ 1 : byte))]) {
        writeFileSync(path("bad"), bytes);
        await expect(start(journal, { data: path("new"), restore: path("bad") })).rejects.toThrow("is damaged");
      }
    }
    expect(existsSync(path("new"))).toBe(false);
  });

  it("is refused by another machine and by a server, and a server's by a replica", async () => {
    await backUp();
    const other = defineMachine({ name: "other", initial: () => ({}), commands: {} });
    await expect(start(other, { data: path("new"), restore: path("backup") })).rejects.toThrow('of machine "journal"');
    const namesake = { ...durableJournal(ledgers()), name: "journal" };
    await expect(start(namesake, { data: path("new"), restore: path("backup") })).rejects.toThrow("this is durable");
    const flags = ["--data", path("new"), "--cluster", "c", "--members", "1=127.0.0.1:1,http=127.0.0.1:2"];
    const snapshot = path(`old/${readdirSync(path("old")).find((name) => name.endsWith(".image"))}`);
    expect((await runCli(["restore", path("backup"), ...flags])).stderr).toContain("the option restore");
    expect((await runCli(["restore", snapshot, ...flags])).stderr).toContain("another state machine");
    const port = await freePort();
    const server = await startServer({ port });
    await runCli(["backup", path("kv"), "--node", `127.0.0.1:${port}`]).finally(() => server.stop());
    await expect(start(journal, { data: path("new"), restore: path("kv") })).rejects.toThrow("key-value server");
    expect(await responseOf(["inspect", path("kv")])).toMatch(/key-value server.*metalraft restore/s);
    expect(await complaintOf(["inspect", snapshot])).toContain("inspect its data directory");
    expect(existsSync(path("new"))).toBe(false);
  });

  it("replaces neither a member's own data nor a store that is ahead of it", async () => {
    const machine = durableJournal(ledgers()) as unknown as typeof journal;
    await (await backUp(machine)).stop();
    await expect(start(machine, { data: path("new"), restore: path("backup") })).rejects.toThrow("store");
    const kinds: string[] = [];
    const again = await start(machine, {
      data: path("old"),
      restore: path("backup"),
      onNotice: ({ kind }) => kinds.push(kind),
    });
    expect(await again.queries.lines()).toEqual(["saved", "later"]);
    expect(kinds).toContain("restore-ignored");
  });
});

it("a server's restore fails if its snapshot cannot be read back", async () => {
  const members = [{ id: 1 }];
  const image = encodeConfiguration(members);
  const backup = { info: { index: 9, term: 1, bytes: image.length }, pieces: () => [image] };
  failNextSnapshotRead();
  await expect(foundDirectory(root, 1, members, backup)).rejects.toThrow("cannot be read");
});
