/** SQL on each side of the entry that raises the cluster version to EXACT. */

import { beforeEach, expect, it } from "vitest";
import { defineDurableMachine, sqliteStore } from "../../../../host/index.js";
import { ClusterVersion } from "../../../../host/replica/state/cluster-version.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { VirtualCluster } from "../virtual-cluster.js";

beforeEach(({ skip }) => skip(...WITHOUT_SQLITE));

const define = (connect: (file: string) => Database, options = {}) =>
  defineDurableMachine({
    name: "values",
    ...sqliteStore(connect, options),
    migrations: ["CREATE TABLE t (v)"],
    commands: { add: (db, value: string) => void db.exec(`INSERT INTO t VALUES (${value})`) },
    queries: { all: (db) => db.prepare("SELECT group_concat(v) AS list FROM t").get()?.["list"] },
  });
type Values = ReturnType<typeof define>;

/** Starts three members at the cluster version of 2.0.0. `restart` upgrades one. */
async function startEarlier(machineOf: (id: number) => Values) {
  const cluster = new VirtualCluster(3);
  const runtime = { ...cluster.runtime, maxClusterVersion: ClusterVersion.PINNED };
  const replicas = await cluster.settle(
    Promise.all(cluster.ids.map((id) => cluster.open(machineOf(id), id, { runtime }))),
  );
  await cluster.sleep(3000);
  const add = (...values: string[]) =>
    cluster.settle(Promise.all(values.map((value) => replicas[0]?.commands.add(value))));
  const restart = async (id: number) => {
    await cluster.stop(id);
    replicas[id - 1] = await cluster.start(machineOf(id), id);
    await cluster.sleep(2000);
  };
  const compare = async () => {
    await cluster.settle(Promise.all(replicas.map((each) => each.isLeader && each.node.compareStates())));
    await cluster.sleep(1000);
    return replicas[0]?.node.health.corruption;
  };
  const all = () => cluster.settle(Promise.all(replicas.map((each) => each.queries.all())));
  return { add, all, compare, restart };
}

it("SQL that cannot be pinned fails only after the switch", async () => {
  const { add, all, restart } = await startEarlier(() => define(openDatabase, { nativeDates: true }));
  for (const id of [1, 2, 3]) {
    await add("length(date('now'))");
    await restart(id);
  }
  await expect(add("length(date('now'))")).rejects.toThrow("nativeDates");
  expect(await all()).toEqual(Array(3).fill("10,10,10"));
});

it("julianday becomes a real at the switch, also on a connection that has overridden it", async () => {
  /** Like Bun, this driver stores a function's whole result as an integer. */
  function connect(file: string) {
    const db = openDatabase(file);
    const register = Reflect.get(db, "function").bind(db);
    return Object.assign(db, {
      function(name: string, options: object, run: (...args: unknown[]) => unknown) {
        const rounding = (...args: unknown[]) => {
          const result = run(...args);
          return Number.isInteger(result) ? BigInt(result as number) : result;
        };
        return register(name, options, Object.defineProperty(rounding, "length", { value: run.length }));
      },
    });
  }
  const { add, all, restart } = await startEarlier(() => define(connect));
  const weeks = "(julianday('2027-03-11 12:00') - julianday('2027-03-01 12:00')) / 4";
  for (const id of [1, 2, 3]) {
    await add(weeks);
    await restart(id);
  }
  await add(weeks, weeks);
  expect(await all()).toEqual(Array(3).fill("2,2,2,2.5,2.5"));
});

it("members with -0 and with 0 agree on both sides of the switch", async () => {
  const connectOf = (id: number) => (file: string) => {
    const db = openDatabase(file);
    Reflect.get(db, "function").call(db, "zero", () => (id === 3 ? -0 : 0n));
    return db;
  };
  const { add, compare, restart } = await startEarlier((id) => define(connectOf(id)));
  for (const id of [1, 2, 3]) {
    await restart(id);
    await add("zero()");
    expect(await compare()).toBeUndefined();
  }
});
