import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { Readable } from "node:stream";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { succeeds } from "../../../../host/base/runtime.js";
import { BusyError, defineMachine, startReplica } from "../../../../host/index.js";
import { ByteReader } from "../../../../host/machine/byte-stream.js";
import { KeyLimitError, KeyReusedError } from "../../../../host/replica/errors.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { ClusterVersion } from "../../../../host/replica/state/cluster-version.js";
import { Deduplication, encodeKeyedCommand, markRoom } from "../../../../host/replica/state/deduplication.js";
import { decodeEntry, EntryKind, encodeEntry } from "../../../../host/replica/state/entry.js";
import { durableJournal, journal, ledgers } from "../machines.js";
import { VirtualCluster } from "../virtual-cluster.js";

const key = { key: "k" };

describe("a command with a key", () => {
  it("takes effect once, on whichever member, across snapshots and restarts", async () => {
    const cluster = new VirtualCluster(3);
    const before = await cluster.startAll(journal);
    expect(await cluster.settle(Promise.all(before.map(({ commands }) => commands.add("a", key))))).toEqual([1, 1, 1]);
    await expect(cluster.settle(before[0].commands.refuse(undefined, { key: "r" }))).rejects.toThrow("not today");
    await cluster.settle(Promise.all(before.map(({ node }) => node.snapshot())));
    await cluster.stopAll();
    const [, { commands, queries }] = await cluster.startAll(journal);
    expect(await cluster.settle(commands.add("a", key))).toBe(1);
    await expect(cluster.settle(commands.refuse(undefined, { key: "r" }))).rejects.toMatchObject({ code: "NO" });
    expect(await cluster.settle(queries.lines())).toEqual(["a"]);
  });

  it("is appended later if the log was full, although another entry has taken its index", async () => {
    const cluster = new VirtualCluster(3);
    const [{ commands, node }, follower] = await cluster.startAll(journal);
    await cluster.settle(commands.add("a"));
    await cluster.sleep(2000);
    const append = vi.spyOn(node, "append").mockImplementationOnce(() => {
      void node.removeMember(follower.id);
      return new BusyError();
    });
    expect(await cluster.settle(commands.add("b", key))).toBe(2);
    expect(append).toHaveBeenCalledTimes(2);
  });

  it("is refused with another command or input, but not for the order of fields", async () => {
    const cluster = new VirtualCluster(1);
    const { commands } = await cluster.start(journal, 1);
    const long = "x".repeat(100_000);
    await cluster.settle(commands.echo({ a: 1, long }, key));
    expect(await cluster.settle(commands.echo({ long, a: 1 }, key))).toEqual({ a: 1, long });
    await expect(cluster.settle(commands.echo({ a: 2, long }, key))).rejects.toThrow(KeyReusedError);
    await expect(cluster.settle(commands.draw({ a: 1, long }, key))).rejects.toThrow(KeyReusedError);
    await expect(commands.add("a", { key: 5 as never })).rejects.toThrow("is 5: give a string");
    await expect(commands.add("a", { key: "" })).rejects.toThrow("1 to 255");
  });

  it("is refused at the limit of memory, and no key is forgotten before its own lifetime ends", async () => {
    const cluster = new VirtualCluster(3);
    const [one, other] = await cluster.startAll(journal, (id) => ({ keys: { maxBytes: 2200, lifetime: id * 2000 } }));
    const [short, long] = one.id < other.id ? [one, other] : [other, one];
    await cluster.settle(long.commands.add("a", key));
    for (const each of ["b", "c", "d"]) await cluster.settle(short.commands.add(each, { key: each }));
    await expect(cluster.settle(short.commands.add("e", { key: "e" }))).rejects.toThrow(KeyLimitError);
    expect(await cluster.settle(short.commands.add("b", { key: "b" }))).toBe(2);
    await cluster.sleep(short.id * 2000);
    expect(await cluster.settle(short.commands.add("e", { key: "e" }))).toBe(5);
    expect(await cluster.settle(short.commands.add("a", key))).toBe(1);
  });

  it("tells the operator before the memory is full, when it is, and again after it has had room", async () => {
    const cluster = new VirtualCluster(3);
    const [, follower] = await cluster.startAll(journal, () => ({ keys: { maxBytes: 20_000, lifetime: 60_000 } }));
    const told = () =>
      cluster.notices.flatMap((notice) => /^the idempotency keys (use 8|fill)/.exec(notice)?.[1] ?? []);
    const fill = async (prefix: string) => {
      for (let count = 0; count < 50; count++) {
        const before = told();
        const isDone = await cluster.settle(succeeds(follower.commands.add("a", { key: prefix + count })));
        if (!isDone) expect(before).toContain("use 8");
      }
    };
    await fill("first");
    expect(told()).toEqual(["use 8", "fill"]);
    await cluster.sleep(61_000);
    expect((follower as unknown as RunningReplica).calls.stats()).toMatchObject({ keyBytes: 0, maxKeyBytes: 20_000 });
    await fill("second");
    expect(told()).toEqual(["use 8", "fill", "use 8", "fill"]);
  });

  it.each([0, 20])("stays within the memory in a burst of large outcomes, after %i small ones", async (small) => {
    const cluster = new VirtualCluster(3);
    const commands = { pad: (_: object, length: number) => new Uint8Array(length) };
    const machine = defineMachine({ name: "m", initial: () => ({}), commands });
    const replicas = await cluster.startAll(machine, () => ({ keys: { maxBytes: 1 << 20, lifetime: 2000 } }));
    const burst = async (prefix: string, length: number, bytes: number) => {
      const calls = Array.from({ length }, (_, at) => replicas[at % 3]?.commands.pad(bytes, { key: prefix + at }));
      const refused = (await cluster.settle(Promise.allSettled(calls))).filter((call) => call.status === "rejected");
      expect(refused.filter(({ reason }) => !(reason instanceof KeyLimitError))).toEqual([]);
      return length - refused.length;
    };
    expect(await burst("small", small, 1)).toBe(small);
    expect(await burst("large", 400, 50_000)).toBe(20);
    await cluster.sleep(2000);
    expect(await burst("later", 400, 50_000)).toBe(20);
  });

  it("is the same in quotes, from cluster version 3 on", () => {
    const areOne = (first: string, second: string, version: number) => {
      const table = new Deduplication();
      return [first, second].some((each) => {
        const entry = decodeEntry(encodeEntry(EntryKind.KEYED_COMMAND, encodeKeyedCommand(each, 0, Uint8Array.of(0))));
        markRoom(entry, true);
        const decision = table.decide(entry, 0, version);
        if ("keep" in decision) decision.keep(Uint8Array.of(1));
        return "response" in decision;
      });
    };
    for (const plain of ["k", 'a"b\\']) {
      expect(areOne(plain, JSON.stringify(plain), ClusterVersion.CALLERS)).toBe(true);
      expect(areOne(JSON.stringify(plain), plain, ClusterVersion.CALLERS)).toBe(true);
      expect(areOne(plain, JSON.stringify(plain), ClusterVersion.KEYS)).toBe(false);
    }
    expect(areOne("k", '"k', ClusterVersion.CALLERS)).toBe(false);
  });

  it("enters a snapshot in small pieces, while later keys come and go", async () => {
    const [before, after] = [new Deduplication(), new Deduplication()];
    const isNew = (table: Deduplication, number: number, now = 0) => {
      const body = encodeKeyedCommand(`key-${number}`, 0, Uint8Array.of(0), { lifetime: 10 + (number % 2) });
      const entry = decodeEntry(encodeEntry(EntryKind.KEYED_COMMAND, body));
      markRoom(entry, true);
      const decision = table.decide(entry, now, ClusterVersion.CALLERS);
      if ("keep" in decision) decision.keep(new Uint8Array(1000));
      return "keep" in decision;
    };
    const numbers = Array.from({ length: 500 }, (_, at) => at);
    for (const number of numbers) isNew(before, number);
    const saved = before.save();
    isNew(before, 500);
    isNew(before, 501, 20);
    const pieces = [...saved];
    expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(70_000);
    await after.load(new ByteReader(Readable.from(pieces)), 0);
    expect([...numbers, 500, 501].filter((number) => isNew(after, number))).toEqual([500, 501]);
  });

  it("keeps its outcome on a durable machine, and does not run again if that is damaged", async () => {
    const data = mkdtempSync(`${tmpdir()}/metalraft-keys-`);
    onTestFinished(() => rmSync(data, { recursive: true }));
    const calls: string[] = [];
    const machine = durableJournal(ledgers(), calls);
    const addOnce = async (line: string, takesSnapshot = false) => {
      const replica = await startReplica(machine, { data });
      if (takesSnapshot) await replica.node.snapshot();
      return replica.commands.add(line, { key: line }).finally(() => replica.stop());
    };
    expect([await addOnce("a"), await addOnce("a"), await addOnce("b", true), await addOnce("a")]).toEqual([
      1, 1, 2, 1,
    ]);
    expect(readdirSync(data).filter((name) => name.startsWith("responses"))).toEqual(["responses-2"]);
    writeFileSync(`${data}/responses-2`, "rot", { flag: "r+" });
    await expect(addOnce("b")).rejects.toThrow("has run before");
    expect(calls).toEqual(["1 adds a", "1 adds b"]);
  });
});
