import { describe, expect, it } from "vitest";
import { defineMachine, type Machine } from "../../../../host/index.js";
import { durableJournal, type Ledger, ledgers } from "../machines.js";
import { VirtualCluster } from "../virtual-cluster.js";

const DAY = 86_400_000;
const LOCAL = { consistency: "local" } as const;

interface Reminders {
  jobs: { at: number; tries: number }[];
  sent: number;
}

/** `late` tells for each ring how many ms after its time it came. */
const alarm = defineMachine({
  name: "alarm",
  initial: () => ({ times: [] as number[], late: [] as number[] }),
  commands: {
    set(state, delays: number[], { now }) {
      state.times = delays.map((ms) => now + ms);
    },
    ring: (state, _, { now }) => state.late.push(now - (state.times.shift() ?? Number.POSITIVE_INFINITY)),
  },
  queries: { late: (state) => state.late },
  due: { ring: (state) => state.times[0] },
});

describe("a due command", () => {
  it("runs once at a time months away, after a restart of all members, and nothing is written meanwhile", async () => {
    const cluster = new VirtualCluster(3);
    await cluster.settle((await cluster.startAll(alarm))[1].commands.set([90 * DAY]));
    const time = Date.now() + 90 * DAY;
    await cluster.stopAll();
    const [leader] = await cluster.startAll(alarm);
    await cluster.sleep(1000);
    const { lastIndex } = leader.node.status;
    cluster.setTimeOfDay(time - 3000);
    await cluster.sleep(2500);
    expect(leader.node.status.lastIndex).toBe(lastIndex);
    await cluster.sleep(2000);
    expect((await leader.queries.late(undefined, LOCAL)).map((ms) => ms >= 0 && ms < 50)).toEqual([true]);
  });

  it("is never early, although commands in flight move its time and leaders change", async () => {
    const cluster = new VirtualCluster(3);
    const replicas = await cluster.startAll(alarm);
    for (let round = 0; round < 300; round++) {
      void replicas[round % 3]?.commands.set([cluster.random.below(12)]);
      if (round % 60 === 0)
        replicas
          .find(({ isLeader }) => isLeader)
          ?.node.transfer()
          .catch(() => undefined);
      await cluster.sleep(cluster.random.below(12));
    }
    await cluster.sleep(1000);
    const late = await cluster.settle(replicas[0].queries.late());
    expect(late.length).toBeGreaterThan(20);
    expect(late.filter((ms) => ms < 0)).toEqual([]);
  });

  it("works through a backlog without backing off, and lets other commands pass", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(alarm);
    await cluster.settle(leader.commands.set(Array.from({ length: 1000 }, (_, at) => at - 1000)));
    await cluster.sleep(500);
    await cluster.settle(follower.commands.set([], { timeout: 100 }));
    expect((await cluster.settle(leader.queries.late())).length).toBeGreaterThan(30);
    expect(cluster.notices).toEqual([]);
  });

  it("works through more equal deadlines than one measurement allows", async () => {
    const cluster = new VirtualCluster(1);
    const { commands, queries } = await cluster.start(alarm, 1);
    await cluster.settle(commands.set(Array(1100).fill(50)));
    await cluster.sleep(5000);
    expect(await queries.late(undefined, LOCAL)).toHaveLength(1100);
    expect(cluster.notices).toEqual([]);
  });

  it("keeps working on a queue that other commands fill faster", async () => {
    const cluster = new VirtualCluster(3);
    const machine = defineMachine({
      name: "m",
      initial: (): number[] => [],
      commands: { add: (queue) => queue.push(1, 2, 3), work: (queue) => void queue.shift() },
      queries: { length: (queue) => queue.length },
      due: { work: (queue) => (queue.length > 0 ? 0 : undefined) },
    });
    const [{ commands, queries }] = await cluster.startAll(machine);
    for (let round = 0; round < 30; round++) await cluster.settle(commands.add());
    await cluster.sleep(1000);
    expect([await queries.length(undefined, LOCAL), cluster.notices]).toEqual([0, []]);
  });

  it.each([
    ["other fields", 1000, (state: Reminders) => state.sent++],
    ["its only job", 1, (state: Reminders) => state.jobs[0] && state.jobs[0].tries++],
  ])("that stays due and changes %s backs off", async (_, length, remind) => {
    const cluster = new VirtualCluster(1);
    const initial = (): Reminders => ({ jobs: Array.from({ length }, () => ({ at: 0, tries: 0 })), sent: 0 });
    const machine = defineMachine({
      name: "m",
      initial,
      commands: { remind },
      due: { remind: ({ jobs }) => jobs[0]?.at },
    });
    const { node } = await cluster.start(machine, 1);
    await cluster.sleep(5000);
    expect(node.status.lastIndex).toBeLessThan(30);
    expect(cluster.notices).toEqual([expect.stringContaining("is still due")]);
  });

  const fail = (): never => {
    throw new Error("broken");
  };
  it.each([
    ["stays due", () => undefined, () => 0, /"tick" is still due/],
    ["throws", fail, () => 0, /"tick" threw.*broken/],
    ["has a timer that throws", () => undefined, fail, /due\.tick failed: broken/],
  ])("that %s backs off, with a notice", async (_, tick, due, notice) => {
    const cluster = new VirtualCluster(1);
    const replica = await cluster.start(
      defineMachine({ name: "m", initial: () => ({}), commands: { tick }, due: { tick: due } }),
      1,
    );
    await cluster.sleep(10_000);
    expect(replica.node.status.lastIndex).toBeLessThan(20);
    expect(cluster.notices).toEqual([expect.stringMatching(notice)]);
  });

  it("runs in an idle cluster although its timer has failed for a while", async () => {
    const cluster = new VirtualCluster(1);
    const readable = Date.now() + 3000;
    const ring = ({ times }: { times: number[] }) => (Date.now() < readable ? fail() : times[0]);
    const { commands, queries } = await cluster.start({ ...alarm, due: { ring } } as typeof alarm, 1);
    await cluster.settle(commands.set([0]));
    await cluster.sleep(5000);
    expect(await queries.late(undefined, LOCAL)).toHaveLength(1);
  });

  it("runs on a durable machine with an asynchronous timer", async () => {
    const [cluster, ledgerOf] = [new VirtualCluster(3), ledgers()];
    const due = { add: async ({ file }: { file: Ledger }) => (file.lines.length === 1 ? 0 : null) };
    const [leader] = await cluster.startAll({ ...durableJournal(ledgerOf), due } as Machine);
    void leader.commands["add"]?.("first");
    await cluster.sleep(1000);
    expect(ledgerOf(2).lines).toEqual(["first", undefined]);
  });

  it.each(["reads", "runs"])("runs if the last command sets it while the leader %s another timer", async (deed) => {
    const [cluster, ledgerOf] = [new VirtualCluster(1), ledgers()];
    const machine = durableJournal(ledgerOf) as Machine;
    const slowly = <Value>(value: Value) => new Promise<Value>((resolve) => setTimeout(resolve, 4, value));
    const due = {
      add: ({ file }: { file: Ledger }) => (file.lines.at(-1) === "last" ? 0 : null),
      other: ({ file }: { file: Ledger }) => slowly(file.lines.at(-1) === "runs" ? 0 : null),
    };
    const other = ({ added }: { added: string[] }) => added.push("other");
    const { commands } = await cluster.start(
      { ...machine, commands: { ...machine.commands, other }, due } as Machine,
      1,
    );
    for (let gap = 0; gap < 40; gap++) {
      void commands["add"]?.(deed);
      setTimeout(() => commands["add"]?.("last"), gap);
      await cluster.sleep(300);
      expect(ledgerOf(1).lines.slice(-2), `${gap} ms apart`).toEqual(["last", undefined]);
    }
  });
});
