/** METALRAFT_SKIP, on the virtual clock. The world of replicas applies it under faults, and the guide's test with real processes. */

import { describe, expect, it, vi } from "vitest";
import type { Machine } from "../../../../host/index.js";
import { ByteReader } from "../../../../host/machine/byte-stream.js";
import { decodeData } from "../../../../host/machine/codec.js";
import { ReplicaRecord } from "../../../../host/member/directory/replica-record.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { ClusterVersion } from "../../../../host/replica/state/cluster-version.js";
import { entryIn, SkipRules } from "../../../../host/replica/state/skip-rules.js";
import { Skips } from "../../../../host/replica/state/skips.js";
import { STALL_MS } from "../../../../host/replica/state/stall-monitor.js";
import { type Ledger, ledgers } from "../machines.js";
import { Bundled } from "../upgrades/bundled.js";
import { never, shop } from "./shop.js";

const FAULTY = "0123456789abcdef";
const CORRECTED = "fedcba9876543210";
const SKIPPED = { name: "CommandSkippedError" };
/** Release 0.6.0 refuses a snapshot with a later format than this, and ignores fields that it does not know. */
const SNAPSHOT_FORMAT_OF_0_6 = 4;

const slowly = () => new Promise((done) => setTimeout(done, STALL_MS + 1000));
const operationsOf = (replica: unknown) => (replica as RunningReplica).operations;

class Shop extends Bundled {
  readonly fileOf = ledgers();

  release(bundle: string, wait: (id: number) => unknown = never, more?: object): Machine {
    return { ...shop(this.fileOf, wait, more), bundle } as Machine;
  }

  /** The values that the last notice has printed. */
  get advice(): string[] {
    return [...this.told.matchAll(/METALRAFT_SKIP=(\S+)$/gm)].at(-1)?.[1]?.split(",") ?? [];
  }

  add(id: number, line: string, key?: string): Promise<unknown> {
    return this.settle(Promise.resolve(this.member(id).commands["add"]?.(line, { key })));
  }

  /**
   * Runs until the command "slow" has stalled.
   * @param absent members that crash before the command
   */
  async stall(machine: Machine, ...absent: number[]): Promise<void> {
    await this.startAll(machine);
    await this.add(1, "first", "old-key");
    // These members have no files for their responses.
    await this.sleep(100);
    await this.settle(Promise.all([...this.running.values()].map(({ node }) => node.snapshot())));
    await this.crash(...absent);
    this.member(1)
      .commands["add"]?.("slow")
      .catch(() => undefined);
    await this.sleep(STALL_MS + 500);
  }

  async restart(machine: Machine, skipValues: string[], ...ids: number[]): Promise<void> {
    for (const id of ids) {
      await this.crash(id);
      await this.start(machine, id, { skipValues });
      await this.sleep(800);
    }
  }

  /** For each member, whether its record has a rule. */
  haveRules(): boolean[] {
    return [...this.disks.values()].map(({ record }) => "skipRules" in JSON.parse(record ?? "").facts);
  }
}

it("a command is off while its bundle is active, also if only one member has the variable", async () => {
  const cluster = new Shop(3);
  const faulty = cluster.release(FAULTY);
  await cluster.stall(faulty);
  expect(cluster.advice).toEqual([expect.stringMatching(/^add@\d+\.\d+$/)]);
  await cluster.restart(faulty, cluster.advice, 1);
  expect(cluster.told).toMatch(/restart member 2, which then skips it too/);
  await cluster.restart(faulty, [], 2, 3);
  await expect(cluster.add(2, "later", "new-key")).rejects.toMatchObject(SKIPPED);
  expect(await cluster.add(3, "first", "old-key")).toBe("first");
  expect(operationsOf(cluster.member(2)).skipped).toEqual([{ kind: "command", name: "add" }]);

  await cluster.settle(cluster.member(1).node.snapshot());
  await cluster.restart(faulty, [], 1, 2);
  await cluster.start(faulty, 4, { contact: 1 });
  for (const id of [1, 2, 4]) await expect(cluster.add(id, "slow")).rejects.toMatchObject(SKIPPED);
  expect(cluster.haveRules()).toEqual([true, true, true, true]);

  await cluster.roll(
    cluster.release(CORRECTED, () => undefined),
    1,
    2,
    3,
    4,
  );
  expect(await cluster.add(2, "later", "new-key")).toBe("later");
  await cluster.roll(faulty, 1, 2, 3, 4);
  await expect(cluster.add(3, "again")).rejects.toMatchObject(SKIPPED);
  expect(await cluster.queryAll("lines")).toEqual(Array(4).fill(["first", "later"]));
  expect(cluster.told).not.toMatch(/differ|has applied/);
});

it.each<[string, (id: number) => unknown, number, RegExp]>([
  ["was only slow", slowly, 2000, /ignores "add@.*has finished/],
  [
    "hung on one member",
    (id) => id === 1 && never(),
    0,
    /member 1 takes the state .* a peer has finished command "add"/,
  ],
])("the variable undoes nothing if the command %s", async (_, wait, ms, notice) => {
  const cluster = new Shop(3);
  const machine = cluster.release(FAULTY, wait);
  await cluster.stall(machine);
  await cluster.sleep(ms);
  await cluster.add(2, "acknowledged");
  await cluster.restart(machine, cluster.advice, 1, 2, 3);
  await cluster.add(1, "last");
  expect(await cluster.queryAll("lines")).toEqual(Array(3).fill(["first", "slow", "acknowledged", "last"]));
  expect(cluster.told).toMatch(notice);
  expect(cluster.haveRules()).toEqual([false, false, false]);
});

it.each(["transactions", "outcomes"])("a slow command stays finished if a power failure takes the %s", async (lost) => {
  const cluster = new Shop(1);
  const machine = cluster.release(FAULTY, slowly);
  await cluster.stall(machine);
  const [{ advice }, unsynced] = [cluster, structuredClone(cluster.fileOf(1))];
  await cluster.add(1, "acknowledged");
  await cluster.crash(1);
  if (lost === "outcomes") cluster.outcomes.clear();
  else Object.assign(cluster.fileOf(1), unsynced);
  await cluster.start(machine, 1, { skipValues: advice });
  await cluster.add(1, "last");
  expect(await cluster.queryAll("lines")).toEqual([["first", "slow", "acknowledged", "last"]]);
});

it("a command that hung once stays finished, even if only the store knows of it", async () => {
  const cluster = new Shop(1);
  await cluster.stall(cluster.release(FAULTY));
  const [{ advice }, machine] = [cluster, cluster.release(FAULTY, () => undefined)];
  await cluster.restart(machine, [], 1);
  await cluster.add(1, "acknowledged");
  await cluster.crash(1);
  cluster.outcomes.clear();
  await cluster.start(machine, 1, { skipValues: advice });
  await cluster.add(1, "last");
  expect(await cluster.queryAll("lines")).toEqual([["first", "slow", "acknowledged", "last"]]);
});

it("a member skips nothing before a majority has given its verdict", async () => {
  const cluster = new Shop(3);
  const machine = cluster.release(FAULTY, (id) => id === 1 && never());
  await cluster.stall(machine);
  cluster.onCreated = (replica) => {
    const poll = vi.spyOn(operationsOf(replica)["guards"].monitor, "poll").mockResolvedValue(undefined);
    setTimeout(() => poll.mockRestore(), 3000);
  };
  await cluster.restart(machine, cluster.advice, 1);
  await cluster.add(1, "last");
  expect(await cluster.queryAll("lines")).toEqual(Array(3).fill(["first", "slow", "last"]));
});

it("members say that they differ if the only one that has finished the command was unreachable", async () => {
  const cluster = new Shop(3);
  const machine = cluster.release(FAULTY, (id) => id !== 3 && never());
  await cluster.stall(machine);
  cluster.isolated.add(3);
  await cluster.restart(machine, cluster.advice, 1, 2);
  await expect(cluster.add(1, "later")).rejects.toMatchObject(SKIPPED);
  cluster.isolated.clear();
  await cluster.sleep(1000);
  expect(cluster.told).toMatch(
    /member 1 skips the command at index \d+, which member 3 has applied: .*resync --from 3/,
  );
});

it("a value with another seed skips nothing", async () => {
  const cluster = new Shop(1);
  const machine = cluster.release(FAULTY, slowly);
  await cluster.stall(machine);
  await cluster.restart(machine, [`${cluster.advice[0]?.replace(/\d+$/, "1")}`], 1);
  expect(await cluster.queryAll("lines")).toEqual([["first", "slow"]]);
});

it.each(["log", "transfer"])("a store gets past the entry only after the rule is durable (by the %s)", async (way) => {
  const cluster = new Shop(3);
  const faulty = cluster.release(FAULTY);
  await cluster.stall(faulty, 3);
  await cluster.sleep(1000);
  const [{ advice }, text] = [cluster, cluster.disks.get(3)?.record];
  await cluster.restart(faulty, advice, 1, 2);
  await expect(cluster.add(1, "later")).rejects.toMatchObject(SKIPPED);
  if (way === "transfer") {
    // A member with an empty store copies the state of a leader that has restarted.
    await cluster.restart(faulty, advice, 1, 2);
    await expect(cluster.add(1, "latest")).rejects.toMatchObject(SKIPPED);
    Object.assign(cluster.fileOf(3), { index: 0, lines: [] });
  }
  const write = (facts: string) =>
    new Promise<void>((done) => setTimeout(done, facts.includes("skipRules") ? 3000 : 0));
  await cluster.start(faulty, 3, { record: new ReplicaRecord({ read: () => text, write }, "shop", 3) });
  await cluster.sleep(2000);
  expect(cluster.fileOf(3).index).toBeLessThan(Number(/@(\d+)/.exec(`${advice}`)?.[1]));
  await expect(cluster.add(3, "last")).rejects.toMatchObject(SKIPPED);
});

it("a release without rules would refuse the snapshot with a rule, and none before", async () => {
  const cluster = new Shop(1);
  const faulty = cluster.release(FAULTY);
  const isRefused = async () => {
    const snapshot = operationsOf(cluster.member(1))["context"].queue.snapshotStream();
    const head = decodeData(await cluster.settle(new ByteReader(snapshot).value())) as { format: number };
    await snapshot.return?.();
    return head.format > SNAPSHOT_FORMAT_OF_0_6;
  };
  Object.assign(cluster.runtime, { maxClusterVersion: ClusterVersion.BUNDLES });
  await cluster.startAll(faulty, () => ({ skipValues: [`hang@${FAULTY}`, "add@1000.1"] }));
  expect(await isRefused()).toBe(false);
  await cluster.stop(1);
  await cluster.stall(faulty);
  await cluster.restart(faulty, cluster.advice, 1);
  expect(await isRefused()).toBe(true);
});

it("the timer of a command that is off rests", async () => {
  const cluster = new Shop(1);
  const faulty = cluster.release(FAULTY, never, { commands: { add: never }, due: { add: () => 0 } });
  await cluster.startAll(faulty);
  await cluster.sleep(STALL_MS + 500);
  await cluster.restart(faulty, cluster.advice, 1);
  const { lastIndex } = cluster.member(1).node.status;
  await cluster.sleep(STALL_MS);
  expect([cluster.member(1).isReady, cluster.member(1).node.status.lastIndex]).toEqual([true, lastIndex]);
});

it("a query is off only while its bundle is active", async () => {
  const cluster = new Shop(1);
  await cluster.start(cluster.release(FAULTY), 1, { skipValues: [`lines@${FAULTY}`] });
  await expect(cluster.queryAll("lines")).rejects.toMatchObject({ name: "QuerySkippedError" });
  await cluster.restart(cluster.release(CORRECTED), [`lines@${FAULTY}`], 1);
  expect(await cluster.queryAll("lines")).toEqual([[]]);
});

it("a slow command that finishes after a peer has skipped it has no effect", async () => {
  const cluster = new Shop(3);
  const machine = cluster.release(FAULTY, () => new Promise((done) => setTimeout(done, STALL_MS + 5000)));
  await cluster.stall(machine);
  await cluster.restart(machine, cluster.advice, 1);
  await cluster.sleep(6000);
  expect(await cluster.queryAll("lines")).toEqual(Array(3).fill(["first"]));
  expect([cluster.haveRules(), cluster.failures]).toEqual([[true, true, true], []]);
});

it("a query and a timer's function are off on all members, and the variable keeps its earlier values", async () => {
  const cluster = new Shop(3);
  const faulty = cluster.release(FAULTY, never, { due: { add: never } });
  await cluster.startAll(faulty);
  await cluster.sleep(STALL_MS + 500);
  expect(cluster.advice).toEqual([`due.add@${FAULTY}`]);
  await cluster.restart(faulty, cluster.advice, 1, 2, 3);
  cluster
    .member(1)
    .queries["hang"]?.()
    .catch(() => undefined);
  await cluster.sleep(STALL_MS + 500);
  expect(cluster.advice).toEqual([`due.add@${FAULTY}`, `hang@${FAULTY}`]);
  await cluster.restart(faulty, [...cluster.advice, "hang"], 1);
  expect(cluster.told).toMatch(/member 1 ignores "hang" in METALRAFT_SKIP/);
  for (const { queries, watch } of cluster.running.values())
    for (const call of [queries["hang"]?.(), watch["hang"]?.().next()].map((each) => each?.catch((error) => error)))
      expect(await cluster.settle(Promise.resolve(call))).toMatchObject({
        name: "QuerySkippedError",
        code: "QUERY_SKIPPED",
      });
  expect(await cluster.add(2, "served")).toBe("served");
  expect(cluster.haveRules()).toEqual([false, false, false]);
});

it("without bundles, the variable only causes a notice", async () => {
  const cluster = new Shop(1);
  await cluster.start(shop(cluster.fileOf), 1, { bundles: undefined, skipValues: ["add@3.4"] });
  expect(await cluster.add(1, "runs")).toBe("runs");
  expect(cluster.told).toMatch(/ignores "add@3.4" in METALRAFT_SKIP, because it needs the option bundle/);
});

it.each([
  ["has finished", (value: string) => value],
  ["is mistyped", (value: string) => value.slice(0, -1)],
  ["is mistyped", (value: string) => value.replace("@", "@99")],
])("the notice of an ignored value says that it %s", async (reason, type) => {
  const cluster = new Shop(1);
  const machine = cluster.release(FAULTY, slowly);
  await cluster.stall(machine);
  await cluster.sleep(2000);
  await cluster.restart(machine, cluster.advice.map(type), 1);
  await cluster.sleep(2 * STALL_MS);
  expect(/ignores "add@.*/.exec(cluster.told)?.[0].match(/has finished|is mistyped/g)).toEqual([reason]);
});

describe("a member that has finished a command which the others skip", () => {
  const CHOICE = /member \d skips the command at index \d+, which member 3 has applied: .*resync --from 3/;

  /** Member 3 is down, and the others have refused a later call. */
  async function dispute(cluster = new Shop(3), isRunning = false) {
    const machine = cluster.release(FAULTY, (id) => id !== 3 && never());
    if (isRunning) await cluster.add(3, "slow").then(() => cluster.sleep(STALL_MS + 500));
    else await cluster.stall(machine);
    await cluster.crash(3);
    await cluster.restart(machine, cluster.advice, 1, 2);
    await expect(cluster.add(1, "later")).rejects.toMatchObject(SKIPPED);
    return { cluster, machine };
  }

  it("keeps its state until the operator has chosen, although the others lend it their outcomes", async () => {
    const { cluster, machine } = await dispute();
    await cluster.restart(machine, cluster.advice, 1, 2);
    await cluster.start(machine, 3);
    await cluster.sleep(2000);
    expect(cluster.told).toMatch(CHOICE);
    await cluster.settle(operationsOf(cluster.member(3)).resync(3, 20_000));
    expect(await cluster.queryAll("lines")).toEqual(Array(3).fill(["first", "slow", "later"]));
  });

  it("also keeps it after metalraft skip, which only changes the outcomes of later commands", async () => {
    const cluster = new Shop(3);
    const count = ({ file }: { file: Ledger }) => file.lines.length;
    const plain = cluster.release(FAULTY, (id) => id !== 3 && never());
    const machine = cluster.release(FAULTY, never, { commands: { ...plain.commands, count } });
    await cluster.stall(machine);
    await cluster.crash(1, 2, 3);
    const [index = 0, seed = 0] = entryIn(`${cluster.advice}`) ?? [];
    for (const id of [1, 2]) await cluster.editRecord(id, { skipped: { [index]: seed } });
    await cluster.restart(machine, [], 1, 2);
    await cluster.command(1, "count");
    await cluster.restart(machine, [], 1, 2, 3);
    expect(cluster.fileOf(3).lines).toEqual(["first", "slow"]);
  });

  it("lends no outcomes to members that have yet to reach their skip", async () => {
    const cluster = new Shop(3);
    const count = ({ file }: { file: Ledger }) => file.lines.length;
    const plain = cluster.release(FAULTY, (id) => id !== 3 && never());
    const machine = cluster.release(FAULTY, never, { commands: { ...plain.commands, count } });
    await cluster.stall(machine);
    await cluster.command(3, "count");
    await cluster.crash(1, 2, 3);
    const [index = 0, seed = 0] = entryIn(`${cluster.advice}`) ?? [];
    for (const id of [1, 2]) await cluster.editRecord(id, { skipped: { [index]: seed } });
    await Promise.all([3, 1, 2].map((id) => cluster.start(machine, id)));
    await cluster.sleep(5000);
    expect(cluster.told).toMatch(CHOICE);
    expect([1, 2, 3].map((id) => cluster.fileOf(id).lines)).toEqual([["first"], ["first"], ["first", "slow"]]);
  });

  it.each([3, 2])("is not blamed on the previous of member %i during a roll-out", async (upgraded) => {
    const cluster = new Shop(3);
    const previous = shop(cluster.fileOf, (id) => id !== 3 && never()) as Machine;
    const upgrade = shop(cluster.fileOf, never, { version: 2, previous, migrate() {} }) as Machine;
    const asked = vi.spyOn(Skips.prototype, "has");
    await cluster.startAll(previous);
    await cluster.restart(upgrade, [], upgraded);
    await cluster.add(3, "slow");
    const [{ seedLow } = { seedLow: 0 }, index = 0] = asked.mock.lastCall ?? [];
    asked.mockRestore();
    await cluster.crash(1, 2);
    for (const id of [1, 2]) await cluster.editRecord(id, { skipped: { [index]: seedLow } });
    for (const id of cluster.ids) await cluster.restart(id === upgraded ? upgrade : previous, [], id);
    expect(cluster.told).toMatch(CHOICE);
    expect(cluster.told).not.toContain("as it was deployed");
    expect(cluster.fileOf(3).lines).toEqual(["slow"]);
  });

  it("takes the rule in a resync, although the digests are equal", async () => {
    const cluster = new Shop(3);
    const machine = cluster.release(FAULTY, (id) => id !== 3 && never(), { digest: () => "equal" });
    await cluster.stall(machine);
    await cluster.crash(3);
    await cluster.restart(machine, cluster.advice, 1, 2);
    await cluster.restart(machine, [], 3);
    expect(await cluster.settle(operationsOf(cluster.member(1)).resync(1, 20_000))).toMatchObject({ differing: [3] });
    await cluster.until(() => cluster.told.includes("member 3 now has the state"));
    await expect(cluster.add(3, "later")).rejects.toMatchObject(SKIPPED);
  });

  it("says that the effect is lost if it needs the leader's snapshot", async () => {
    const { cluster, machine } = await dispute();
    await cluster.settle(Promise.all([1, 2].map((id) => cluster.member(id).node.renewSnapshot())));
    await cluster.restart(machine, cluster.advice, 1, 2);
    await cluster.start(machine, 3);
    await cluster.sleep(2000);
    expect(cluster.told).toMatch(/member 3 had applied the command at index \d+, and has since loaded/);
    expect(await cluster.queryAll("lines")).toEqual(Array(3).fill(["first"]));
  });

  it("is named although a member that was removed has never finished a resync", async () => {
    const cluster = new Shop(4);
    await cluster.startAll(cluster.release(FAULTY, (id) => id !== 3 && never()));
    await cluster.crash(4);
    await cluster.sleep(1000);
    await cluster.settle(operationsOf(cluster.member(1)).resync(1, 20_000));
    await cluster.remove(4);
    const { machine } = await dispute(cluster, true);
    await cluster.start(machine, 3);
    await cluster.sleep(2000);
    expect(cluster.told).toMatch(CHOICE);
  });
});

it("a command is skipped after all if the only member that has finished it is removed before its copy", async () => {
  const cluster = new Shop(3);
  const faulty = cluster.release(FAULTY, (id) => (id === 1 ? undefined : never()));
  await cluster.stall(faulty);
  cluster.drops = (from, _, bytes) => from === 1 && Buffer.from(bytes).includes("sessions");
  await cluster.restart(faulty, cluster.advice, 2, 3);
  await cluster.until(() => cluster.told.match(/must not undo it/g)?.length === 2);
  await cluster.crash(1);
  await cluster.remove(1);
  await cluster.sleep(3000);
  expect(cluster.failures).toEqual([]);
  expect(await cluster.queryAll("lines")).toEqual([["first"], ["first"]]);
  expect(cluster.told).toContain("The member that had finished it is gone");
});

it("a loaded state replaces this member's skips up to its index, and leaves the later ones", () => {
  const record = {
    facts: { skipRules: { 4: 40, 5: 50, 6: 60 } },
    update: async (change: object) => void Object.assign(record.facts, change),
  };
  const rules = new SkipRules(record);
  rules.load(5, [{ index: 3, seed: 30, command: "add", bundle: FAULTY }]);
  expect([3, 4, 5, 6].filter((index) => rules.isGranted(index, 10 * index))).toEqual([3, 6]);
});
