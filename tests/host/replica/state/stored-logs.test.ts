/** Entries and snapshots of the first cluster versions keep the meaning that they had when they were stored. */

import { expect, it } from "vitest";
import { TIME_SLICER } from "../../../../host/base/time-slicer.js";
import { defineDurableMachine, defineMachine, type Machine, sqliteStore } from "../../../../host/index.js";
import { concat } from "../../../../host/machine/byte-stream.js";
import { encodeData } from "../../../../host/machine/codec.js";
import { ClusterVersion } from "../../../../host/replica/state/cluster-version.js";
import { Interpreter } from "../../../../host/replica/state/interpreter.js";
import { SESSION_LIMITS } from "../../../../host/session/limits.js";
import { SessionTable } from "../../../../host/session/session-table.js";
import { openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { journal } from "../machines.js";
import { VirtualCluster } from "../virtual-cluster.js";

/** Starts a lone member that offers no later cluster version. */
async function startAt<State, C, Q>(maxClusterVersion: number, machine: Machine<State, C, Q>) {
  const cluster = new VirtualCluster(1);
  return { cluster, replica: await cluster.start(machine, 1, { runtime: { ...cluster.runtime, maxClusterVersion } }) };
}

it("at the first cluster version, a command's BEGIN reaches SQLite and fails, also in a replay", async ({ skip }) => {
  skip(...WITHOUT_SQLITE);
  const machine = defineDurableMachine({
    name: "rows",
    ...sqliteStore(openDatabase),
    initial: (db) => db.exec("CREATE TABLE t (a)"),
    commands: { add: (db) => void db.exec("BEGIN; INSERT INTO t VALUES (1); COMMIT") },
    queries: { count: (db) => db.prepare("SELECT count(*) AS n FROM t").get()?.["n"] },
  });
  const { cluster, replica } = await startAt(ClusterVersion.FIRST, machine);
  await expect(cluster.settle(replica.commands.add())).rejects.toThrow("within a transaction");
  await cluster.stop(1);
  const upgraded = await cluster.start(machine, 1);
  await cluster.settle(upgraded.commands.add());
  expect(await cluster.settle(upgraded.queries.count())).toBe(1);
});

it("below the cluster version of callers, a key and its quoted form are two keys", async () => {
  const { cluster, replica } = await startAt(ClusterVersion.KEYS, journal);
  for (const key of ["k", '"k"']) await cluster.settle(replica.commands.add("line", { key }));
  expect(await cluster.settle(replica.queries.lines())).toEqual(["line", "line"]);
});

it("a snapshot whose state was migrated before the activation is not migrated again", async () => {
  const machine = defineMachine({
    name: "prices",
    version: 2,
    initial: () => ({ cents: 100 }),
    migrate: ({ cents }: { cents: number }) => ({ cents: 100 * cents }),
    commands: {},
  }) as Machine;
  const open = () => machine.openStore({ id: 1, directory: async () => undefined, slicer: TIME_SLICER });
  const [source, store] = [await open(), await open()];
  source.state = { cents: 700 };
  const head = {
    format: ClusterVersion.FIRST,
    index: 5,
    time: 0,
    identity: 0n,
    versions: { version: 1, commands: [], stateVersion: 2 },
    sessions: concat([...new SessionTable(SESSION_LIMITS).pieces()]),
  };
  const interpreter = new Interpreter({
    machine,
    store,
    storedIndex: 0,
    observer: undefined,
    onChange: () => undefined,
  });
  await interpreter.restore(
    encodeData(head),
    source.snapshot(() => undefined),
  );
  expect([interpreter.versions.version, store.state]).toEqual([1, { cents: 700 }]);
});
