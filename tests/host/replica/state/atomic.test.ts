/** Only a command that returns changes the state, and a replay writes what the first run wrote. */

import { describe, expect, it } from "vitest";
import { defineDurableMachine, defineMachine, type Machine, sqliteStore } from "../../../../host/index.js";
import { ClusterVersion } from "../../../../host/replica/state/cluster-version.js";
import { openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { Deployment } from "../upgrades/deployment.js";
import { VirtualCluster } from "../virtual-cluster.js";

class Receipt {}

const login = (atomic = true) =>
  defineMachine({
    name: "login",
    atomic,
    initial: () => ({ failures: 0, waiting: ["zoe", "ada"], seen: new Set<number>() }),
    commands: {
      fail(state) {
        state.failures++;
        throw new Error("wrong password");
      },
      receipt: (state) => [state.failures++, new Receipt()],
      later: (state) => Promise.resolve(state.failures++),
      see: ({ seen }) => seen.add(seen.size).size,
    },
    queries: {
      failures: ({ failures }) => failures,
      byName: ({ waiting }) => waiting.sort(),
      waiting: ({ waiting }) => waiting,
    },
    due: { see: ({ waiting }) => void (atomic && waiting.push("timer")) },
  });

async function startAt<State, C, Q>(maxClusterVersion: number, machine: Machine<State, C, Q>) {
  const cluster = new VirtualCluster(1);
  const replica = await cluster.start(machine, 1, { runtime: { ...cluster.runtime, maxClusterVersion } });
  const errorOf = (call: Promise<unknown>) => cluster.settle(call.then(String, String));
  return { cluster, errorOf, replica };
}

describe.each([
  { version: ClusterVersion.EXACT, atomic: true, left: 0 },
  { version: ClusterVersion.EXACT, atomic: false, left: 1 },
  { version: ClusterVersion.PINNED, atomic: true, left: 1 },
])("at cluster version $version, with atomic: $atomic, $left writes stay of a command", ({ atomic, left, version }) => {
  const effect = left === 0 ? "was undone, because it" : "has taken effect, but";

  it.each([
    ["fail", "wrong password"],
    ["receipt", `${effect} cannot return its result`],
    ["later", "is async"],
  ] as const)("in memory that fails: %s", async (name, message) => {
    const { cluster, errorOf, replica } = await startAt(version, login(atomic));
    expect(await errorOf(replica.commands[name]())).toContain(message);
    expect(await cluster.settle(replica.queries.failures())).toBe(left);
  });

  it.for(["now", "later"] as const)("in SQLite that returns an instance %s", async (name, { skip }) => {
    skip(...WITHOUT_SQLITE);
    const now = (db: ReturnType<typeof openDatabase>) => [db.exec("INSERT INTO t VALUES (1)") && 0, new Receipt()];
    const machine = defineDurableMachine({
      name: "rows",
      atomic,
      ...sqliteStore(openDatabase),
      migrations: ["CREATE TABLE t (a)"],
      commands: { now, later: async (db) => now(db) },
      queries: { count: (db) => db.prepare("SELECT count(*) AS n FROM t").get()?.["n"] },
    });
    const { cluster, errorOf, replica } = await startAt(version, machine);
    expect(await errorOf(replica.commands[name]())).toContain(`${effect} cannot return its result`);
    expect(await cluster.settle(replica.queries.count())).toBe(left);
  });
});

it("undoes the writes of a query and of a timer's function, and names both", async () => {
  const { cluster, replica } = await startAt(ClusterVersion.EXACT, login());
  await cluster.settle(replica.commands.see());
  await cluster.sleep(500);
  expect(await cluster.settle(replica.queries.byName())).toEqual(["ada", "zoe"]);
  expect(await cluster.settle(replica.queries.waiting())).toEqual(["zoe", "ada"]);
  expect(cluster.notices).toEqual([
    expect.stringContaining("due.see has changed the state, which was undone"),
    expect.stringContaining('query "byName" has changed the state, which was undone'),
  ]);
});

it("lets a migration, and a version with atomic: false, change collections that commands have used", async () => {
  const cluster = new Deployment(3);
  const first = login();
  const definition = { name: "login", initial: () => ({ seen: new Set<number>() }) };
  const commands = { see: ({ seen }: { seen: Set<number> }) => seen.add(seen.size).size };
  const second = defineMachine({ ...definition, commands, version: 2, previous: first, atomic: false });
  const migrate = (state: { seen: Set<number> }) => ({ seen: state.seen.add(-1) });
  const third = defineMachine({ ...definition, commands, version: 2, previous: first, migrate });
  for (const [machine, size] of [
    [second, 2],
    [third, 3],
  ] as const) {
    cluster.disks.clear();
    cluster.outcomes.clear();
    await cluster.startAll(first);
    await cluster.roll(machine, 1, 2);
    await cluster.command(1, "see");
    await cluster.roll(machine, 3);
    await cluster.until(() => cluster.member(1).version === 2);
    expect(await cluster.command(1, "see")).toBe(size);
    // A member whose migration fails would copy the state of a peer.
    expect(cluster.told).not.toContain("only while a command runs");
    await cluster.stopAll();
  }
});

it("refuses an option atomic that is no boolean", () => {
  expect(() => login("no" as never)).toThrow('atomic of machine "login" is');
});

describe("a command without a result", () => {
  type Account = { cents: number };
  const bankWith = (fee: number, atomic = true) =>
    defineMachine({
      name: "bank",
      atomic,
      initial: () => ({ cents: 1000 }),
      commands: {
        withdraw(account, cents: number) {
          if (cents > account.cents) throw new Error("too much");
          account.cents -= cents + fee;
        },
      },
      queries: { cents: ({ cents }) => cents },
    });

  async function afterWithdrawal(size: number, machine = bankWith(1)): Promise<Deployment> {
    const cluster = new Deployment(size);
    await cluster.startAll(machine);
    await cluster.command(1, "withdraw", 10);
    await expect(cluster.command(1, "withdraw", 5000)).rejects.toThrow("too much");
    await cluster.sleep(100);
    return cluster;
  }

  it("stops a replay in which it writes something else, until the earlier program has stopped cleanly", async () => {
    const cluster = await afterWithdrawal(1);
    await cluster.crash(1);
    await expect(cluster.start(bankWith(5), 1)).rejects.toThrow(
      /"withdraw" at index \d+ .*Only its writes.*atomic: false/,
    );
    await cluster.start(bankWith(1), 1);
    await cluster.roll(bankWith(5), 1);
    expect(await cluster.queryAll("cents")).toEqual([989]);
  });

  it.each([true, false])("replays after atomic was switched from %s", async (atomic) => {
    const cluster = await afterWithdrawal(1, bankWith(1, atomic));
    await cluster.crash(1);
    await cluster.start(bankWith(1, !atomic), 1);
    expect(await cluster.queryAll("cents")).toEqual([989]);
  });

  it.each([
    ["another fee", bankWith(5), true],
    ["atomic: false", bankWith(1, false), false],
  ])("on a member with %s: named within seconds is %s", async (_, machine, isNamed) => {
    const cluster = await afterWithdrawal(3);
    await cluster.roll(machine, 3);
    await cluster.command(1, "withdraw", 10);
    await expect(cluster.command(1, "withdraw", 5000)).rejects.toThrow("too much");
    await cluster.sleep(3000);
    expect(cluster.told.includes('command "withdraw" at index')).toBe(isNamed);
  });

  it("may write other fields of a state that was migrated before its version is active", async () => {
    const renamed = defineMachine({
      name: "bank",
      version: 2,
      initial: () => ({ balance: 1000 }),
      migrate: (old) => ({ balance: (old as Account).cents }),
      commands: {
        withdraw(account, cents: number) {
          if (cents > account.balance) throw new Error("too much");
          account.balance -= cents + 1;
        },
      },
      queries: { cents: ({ balance }) => balance },
    });
    const cluster = await afterWithdrawal(3);
    await cluster.crash(3);
    await cluster.start(renamed, 3);
    await cluster.command(1, "withdraw", 10);
    await cluster.sleep(3000);
    expect(await cluster.queryAll("cents")).toEqual([978, 978, 978]);
    expect(cluster.told).not.toContain("outcome");
  });
});
