import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, expect, it, onTestFinished } from "vitest";
import { startReplica } from "../../../../host/index.js";
import { KeyLimitError, KeyReusedError } from "../../../../host/replica/errors.js";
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
    expect(await cluster.settle(queries.lines())).toEqual(["a", "before the error"]);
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
