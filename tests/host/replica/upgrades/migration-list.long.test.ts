/** The option `migrations` on real databases, whose files rule out the virtual clock. */

import { rmSync } from "node:fs";
import { beforeEach, expect, expectTypeOf, it, onTestFinished } from "vitest";
import {
  defineDurableMachine,
  defineMachine,
  type Machine,
  MemoryNetwork,
  type Replica,
  type ReplicaOptions,
  sqliteStore,
  startReplica,
} from "../../../../host/index.js";
import { serveReplica } from "../../../../host/server/index.js";
import { simulate } from "../../../../sim/index.js";
import { ignorePauses } from "../../../support/clocks.js";
import { makeProject } from "../../../support/processes/example.js";
import { freePorts } from "../../../support/processes/ports.js";
import { BETTER_SQLITE, type Database, openDatabase, SQLITE_DRIVER, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { complaintOf, responseOf } from "../../cli/complaint.js";
import { Project } from "../../machine/bundle/project.js";

beforeEach(({ skip }) => skip(...WITHOUT_SQLITE));

const CREATE = "CREATE TABLE seats (n); INSERT INTO seats VALUES (1)";
const DOUBLE = "UPDATE seats SET n = n * 2";
const INDEX = "CREATE INDEX by_n ON seats (n)";
const REFUSAL = `migration 2 (${INDEX}) differs from the one that has run: put the original back, and append`;

const add = (db: Database) => void db.exec("UPDATE seats SET n = n + 1");
const count = (db: Database) => Number(db.prepare("SELECT n FROM seats").get()?.["n"]);
const BASE = { name: "seats", ...sqliteStore(openDatabase), strict: true, commands: { add }, queries: { count } };
const define = (more: object) => defineDurableMachine({ ...BASE, ...more }) as Machine;
const listed = (...migrations: string[]) => define({ migrations });

class Cluster extends Project {
  readonly running = new Map<number, Replica>();
  readonly notices: string[] = [];
  readonly network = new MemoryNetwork();
  #builds = 0;

  constructor(readonly members?: Record<number, string>) {
    super(makeProject({ "better-sqlite3": BETTER_SQLITE }));
    ignorePauses();
    onTestFinished(() => this.stop());
  }

  async stop(): Promise<void> {
    await Promise.all([...this.running.values()].map((replica) => replica.stop()));
  }

  async start(machine: Machine, { id = 1, ...more }: ReplicaOptions = {}): Promise<Replica> {
    await this.running.get(id)?.stop();
    const { members, network, notices } = this;
    const options = {
      id,
      data: this.path(`data-${id}`),
      ...(members && { members, network }),
      timeout: 60_000,
      ...more,
    };
    const replica = await startReplica(machine, { ...options, onNotice: ({ kind }) => notices.push(kind) });
    this.running.set(id, replica);
    return replica;
  }

  async counts(): Promise<string> {
    return (await Promise.all([...this.running.values()].map(({ queries }) => queries["count"]?.()))).join();
  }

  /** @returns the machine and the options of its bundle */
  async release(schema: string | string[]) {
    const fields = typeof schema === "string" ? schema : `migrations: ${JSON.stringify(schema)}`;
    const source = `import { defineDurableMachine, sqliteStore } from "metalraft/replica"; 
      import ${SQLITE_DRIVER === "node:sqlite" ? "{ DatabaseSync as Driver }" : "Driver"} from "${SQLITE_DRIVER}";
      export default defineDurableMachine({ name: "seats", ...sqliteStore((file) => new Driver(file)), strict: true,
        commands: { add: ${add} }, queries: { count: ${count} }, ${fields} });`;
    const { bundle, machine } = await this.write({ "src/machine.ts": source }).build(`dist/${++this.#builds}`);
    return [machine, { bundle }] as const;
  }
}

it.each([
  [{ migrations: CREATE }, "must be an array of SQL strings"],
  [{ migrations: [] }, "is empty"],
  [{ migrations: [CREATE, add] }, 'migration 2 of machine "seats" is a function'],
  [{ migrations: [" -- later"] }, "has no statement"],
  [{ migrations: [CREATE], version: 1 }, "leave version out"],
  [{ migrations: [CREATE], initial: add }, "leave initial out"],
  [{ migrations: [CREATE], migrate: add }, "leave migrate out"],
  [{ migrations: [CREATE, INDEX, DOUBLE], previous: listed(CREATE, DOUBLE) }, REFUSAL],
])("a bad definition is refused: %#", (fields, message) => expect(() => define(fields)).toThrow(message));

it("the option needs SQLite, and keeps the types", () => {
  const migrations = [CREATE] as const;
  expect(() => defineMachine({ name: "a", migrations } as never)).toThrow("no field migrations");
  expect(() => defineDurableMachine({ name: "a", migrations } as never)).toThrow("needs sqliteStore");
  const machine = defineDurableMachine({ ...BASE, migrations, commands: { own: (db) => db } });
  expectTypeOf(machine.commands.own).returns.toEqualTypeOf<Database>();
});

it("a digest ignores the layout of SQL, and stays the same in all releases", () => {
  const digestOf = (sql: string) => listed(sql).migrations?.[0]?.digest;
  for (const sql of ["SELECT f(a,'b c')", "\ufeffSELECT\tf( -- it's\r\n a , /* or */ 'b c'\n);\n"])
    expect(digestOf(sql)).toBe("281c338abe8f754a");
  const edits = ["a b", "ab", "a - b", "a + b", "'a b'", "'a  b'", "a -- c b"];
  expect(new Set(edits.map(digestOf)).size).toBe(edits.length);
});

it("without bundles, a start or a restore with another list fails, and loses nothing", async () => {
  const lone = new Cluster();
  await expect(lone.start(listed(`${CREATE}; TYPO`))).rejects.toThrow("in migration 1");
  await (await lone.start(listed(CREATE))).commands["add"]?.();
  await expect(lone.start(listed(CREATE, DOUBLE, "TYPO"))).rejects.toThrow("in migration 3");
  const restored = { restore: lone.path("backup"), data: lone.path("restored") };
  await (await lone.start(listed(CREATE, DOUBLE))).backup(restored.restore);
  for (const machine of [listed(CREATE), listed(CREATE, INDEX)])
    await expect(lone.start(machine, { development: true })).rejects.toThrow(/migration 2.*delete the data directory/);
  for (const options of [{}, restored]) {
    for (const rest of [[], [DOUBLE]])
      await expect(lone.start(listed(CREATE, INDEX, ...rest), options)).rejects.toThrow(REFUSAL);
    await lone.start(listed(CREATE, DOUBLE, INDEX), options);
    expect(await lone.counts()).toBe("4");
  }
});

it("scripts that 1.0.0 may have run as one are named only in a restored cluster", async () => {
  const first = `${CREATE}; CREATE TABLE a (id INTEGER PRIMARY KEY); CREATE TABLE b (id REFERENCES a ON DELETE CASCADE)`;
  const scripts = ["INSERT INTO a VALUES (1); INSERT INTO b VALUES (1); DELETE FROM a", DOUBLE];
  const lone = new Cluster();
  const restored = { restore: lone.path("backup"), data: lone.path("restored") };
  const isNamed = async (list: string[], options = {}) => {
    lone.notices.length = 0;
    await (await lone.start(listed(first, ...list), options)).commands["add"]?.();
    return lone.notices.includes("migration-ambiguous");
  };
  await (await lone.start(listed(first))).backup(restored.restore);
  expect(await isNamed(scripts)).toBe(false);
  expect(await isNamed(scripts, restored)).toBe(true);
  const restoredFirst = { ...restored, data: lone.path("restored-first") };
  expect(await isNamed([], restoredFirst)).toBe(false);
  expect(await isNamed(scripts, restoredFirst)).toBe(true);
});

it("without bundles, inspect compares the list with the member's own database", async () => {
  const lone = new Cluster();
  const replica = await lone.start(listed(CREATE, DOUBLE));
  await replica.node.stop();
  await replica.stop();
  const [, { bundle }] = await lone.release([CREATE, INDEX]);
  expect((await lone.run("inspect", "data-1", "--machine", bundle)).stderr).toContain(REFUSAL);
});

it.each(["the same", "a greater"])("members move to a list of %s length one by one, and stay equal", async (length) => {
  const cluster = new Cluster({ 1: "a", 2: "b" });
  const old = define({ initial: (db: Database) => db.exec(CREATE) });
  const next = (sql: string) => define({ migrations: [CREATE, sql], previous: old });
  await Promise.all([1, 2].map((id) => cluster.start(old, { id })));
  await cluster.running.get(1)?.commands["add"]?.();
  if (length === "the same") {
    // Member 2 rebuilds its database from the log, and is then the only one with the table.
    await cluster.running.get(2)?.node.stop();
    await cluster.running.get(2)?.stop();
    rmSync(cluster.path("data-2/machine"), { recursive: true });
    for (const id of [2, 1]) await cluster.start(listed(CREATE), { id });
    expect(await cluster.counts()).toBe("2,2");
  }
  // Two lists of one length do not make a version.
  await cluster.start(next(INDEX), { id: 2 });
  await cluster.start(next(DOUBLE));
  cluster.notices.length = 0;
  await expect.poll(() => cluster.notices).toContain("upgrade-waits");
  await cluster.start(next(DOUBLE), { id: 2 });
  await expect.poll(() => cluster.counts()).toBe("4,4");
  const joining = { members: undefined, join: { id: 1, address: "a" }, address: "c" };
  await expect(cluster.start(next(INDEX), { ...joining, id: 3 })).rejects.toThrow("migration 2 differs");
  await cluster.start(next(DOUBLE), { ...joining, id: 4 });
  expect(await cluster.counts()).toBe("4,4,4");
  expect(cluster.notices.join()).not.toMatch(/corrupt|differs/);
});

it("with bundles, the old code keeps serving, and rollout, simulate, inspect and a restore fail", async () => {
  const cluster = new Cluster({ 1: "a", 2: "b" });
  const listen = `127.0.0.1:${await freePorts(1)}`;
  const old = await cluster.release(`version: 2, initial: (db) => db.exec("${CREATE}; ${DOUBLE}")`);
  const moved = await cluster.release([CREATE, DOUBLE]);
  const merged = await cluster.release([CREATE, INDEX, DOUBLE]);
  const good = await cluster.release([CREATE, DOUBLE, DOUBLE]);
  const deploy = async ([machine, { bundle }]: typeof old, run = responseOf) => {
    await cluster.start(machine, { bundle, id: 2 });
    const server = await serveReplica(await cluster.start(machine, { bundle }), { listen });
    return run(["rollout", bundle, "--node", listen]).finally(() => server.stop());
  };
  for (const release of [old, moved]) await deploy(release);
  expect(await deploy(merged, complaintOf)).toContain(REFUSAL);
  await deploy(good);
  expect(await deploy(moved, complaintOf)).toContain("it has version 2, and the state has version 3");
  expect(await deploy(merged, complaintOf)).toContain(REFUSAL);
  await cluster.running.get(1)?.commands["add"]?.();
  expect(await cluster.counts()).toBe("5,5");

  const lone = new Cluster();
  const restore = lone.path("backup");
  await cluster.running.get(1)?.backup(restore);
  await cluster.stop();
  await expect(lone.start(merged[0], { ...merged[1], restore })).rejects.toThrow(REFUSAL);
  await lone.start(good[0], { ...good[1], restore });
  expect(await lone.counts()).toBe("5");

  const inspect = ([, { bundle }]: typeof old) => ["inspect", cluster.path("data-1"), "--machine", bundle];
  expect((await cluster.run(...inspect(good))).code).toBe(0);
  expect(await cluster.run(...inspect(merged))).toMatchObject({ code: 1, stderr: expect.stringContaining(REFUSAL) });
  await expect(simulate(merged[0], { upgradeFrom: good[1].bundle })).rejects.toThrow(REFUSAL);
  await simulate(good[0], { upgradeFrom: moved[1].bundle, runs: 1 });
});
