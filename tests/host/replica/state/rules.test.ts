/** Each rule on both sides of its cluster version, in each place where an application's code runs. */

import { types } from "node:util";
import { describe, expect, it, vi } from "vitest";
import {
  type CommandContext,
  defineDurableMachine,
  defineMachine,
  type Machine,
  type Replica,
  sqliteStore,
} from "../../../../host/index.js";
import type { Pin } from "../../../../host/machine/pin.js";
import { ClusterVersion, NEWEST_CLUSTER_VERSION, rulesOf } from "../../../../host/replica/state/cluster-version.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { Deployment } from "../upgrades/deployment.js";

const { EXACT, IRREGULAR_VALUES, KEYS, PINNED } = ClusterVersion;
const NEVER = Number.POSITIVE_INFINITY;
const VERSIONS = Object.values(ClusterVersion);

const throws = (call: () => unknown) => {
  try {
    call();
    return false;
  } catch {
    return true;
  }
};

class Receipt {}

/** A lone replica whose release offers one cluster version. */
class Release extends Deployment {
  constructor() {
    super(1);
  }

  async run(machine: unknown, maxClusterVersion: number): Promise<Replica> {
    if (this.running.has(1)) await this.crash(1);
    return this.start(machine as Machine, 1, { runtime: { ...this.runtime, maxClusterVersion } });
  }

  query(name: string): Promise<unknown> {
    return this.queryAll(name).then(([result]) => result);
  }

  /** Runs a command that adds to the state and then fails. Returns whether it was undone. */
  async isUndone(command: string): Promise<boolean> {
    const before = await this.query("size");
    await expect(this.command(1, command)).rejects.toThrow();
    return before === (await this.query("size"));
  }
}

/** Whether each rule holds at a cluster version, if it begins at the given one. */
const at = (version: number, since: Record<string, number>) =>
  Object.fromEntries(Object.entries(since).map(([name, first]) => [name, version >= first]));

it.each(VERSIONS)("cluster version %i has these rules, and a bundle of 2.0.0 has none after its own", (version) => {
  const since = {
    undoesInMemory: EXACT,
    undoesBadResults: EXACT,
    refusesSends: EXACT,
    refusesUnpinned: EXACT,
    pinsDateFormats: EXACT,
    hasKeyedRandom: EXACT,
    hasFaithfulSql: EXACT,
    joinsScripts: IRREGULAR_VALUES,
  };
  expect([rulesOf(version), rulesOf(version, true)]).toEqual([at(version, since), at(PINNED, since)]);
});

describe.each(VERSIONS)("at cluster version %i", (version) => {
  it("a machine in memory follows its rules, and a replay under a later release keeps them", async () => {
    const cluster = new Release();
    const seen: Record<string, boolean> = {};
    let pin: Pin | undefined;
    const see = (place: string, state: unknown) => {
      seen[`a view in ${place}`] = types.isProxy(state);
      seen[`a pin in ${place}`] = pin !== undefined;
      seen[`refusals in ${place}`] = pin?.rules.refusesUnpinned === true;
    };
    const withPin: Machine["withPin"] = (given, call) => {
      pin = given;
      try {
        return call();
      } finally {
        pin = undefined;
      }
    };
    const define = (more: object) =>
      defineMachine({
        name: "rules",
        initial: (): unknown[] => [],
        commands: {
          look(state: unknown[], _: unknown, { random, uuid }: CommandContext) {
            see("a command", state);
            const draws = pin && vi.spyOn(pin, "fraction");
            const value = random();
            const facts = {
              ids: !throws(uuid),
              "keyed randomness": draws?.mock.calls.length === 1,
              "refused sends": throws(
                () =>
                  void cluster
                    .member(1)
                    .commands["idle"]?.()
                    ?.catch(() => undefined),
              ),
            };
            return state.push(facts, value);
          },
          idle() {},
          fail: (state: unknown[]) => JSON.parse(`${state.push(1)} is no JSON`),
          receipt: (state: unknown[]) => [state.push(1), new Receipt()],
        },
        queries: {
          size(state: unknown[]) {
            see("a query", state);
            return state.length;
          },
          all: (state: unknown[]) => state,
        },
        due: { idle: (state: unknown[]) => void see("a timer", state) },
        ...more,
      });
    const first = define({});
    const initial = (state: unknown[]) => {
      // The start also calls it, to learn the state's fields.
      seen["a pin in initial"] ||= pin !== undefined;
      seen["refusals in initial"] ||= pin?.rules.refusesUnpinned === true;
      return first.initial?.(state);
    };
    const previous = { ...first, initial, withPin };
    const migrate = (state: unknown) => {
      see("a migration", state);
      return state;
    };
    const machine = { ...define({ version: 2, previous, migrate }), withPin };
    await cluster.run(previous, version);
    await cluster.run(machine, version);
    await cluster.command(1, "look");
    seen["undone errors"] = await cluster.isUndone("fail");
    seen["undone results"] = await cluster.isUndone("receipt");
    const all = (await cluster.query("all")) as [object];
    const found = { ...seen, ...all[0] };
    await cluster.run(machine, NEWEST_CLUSTER_VERSION);
    expect(await cluster.query("all")).toEqual(all);
    expect(await cluster.isUndone("fail")).toBe(true);
    expect(found).toEqual(
      at(version, {
        "a view in a command": EXACT,
        "a view in a query": EXACT,
        "a view in a timer": EXACT,
        "a view in a migration": NEVER,
        "a pin in initial": PINNED,
        "a pin in a command": PINNED,
        "a pin in a query": NEVER,
        "a pin in a timer": NEVER,
        "a pin in a migration": PINNED,
        "refusals in initial": EXACT,
        "refusals in a command": EXACT,
        "refusals in a query": NEVER,
        "refusals in a timer": NEVER,
        "refusals in a migration": EXACT,
        ids: PINNED,
        "keyed randomness": EXACT,
        "refused sends": EXACT,
        "undone errors": EXACT,
        "undone results": EXACT,
      }),
    );
  });

  it.skipIf(WITHOUT_SQLITE[0])("SQL follows its rules, and a rebuild under a later release keeps them", async () => {
    const cluster = new Release();
    const isRefused = (db: Database) => throws(() => db.prepare("SELECT date('now')").get());
    const note = (db: Database, fact: string, holds: boolean) =>
      void db.prepare("INSERT INTO facts VALUES (?, ?)").run(fact, Number(holds));
    const add = (db: Database) => db.prepare("INSERT INTO rows VALUES (1)").run().changes;
    const sends = () =>
      throws(
        () =>
          void cluster
            .member(1)
            .commands["idle"]?.()
            ?.catch(() => undefined),
      );
    const timerRefusals: boolean[] = [];
    const define = (more: object) =>
      defineDurableMachine({
        name: "rules",
        ...sqliteStore(openDatabase, { nativeDates: true }),
        initial(db: Database) {
          db.exec("CREATE TABLE facts (fact, holds); CREATE TABLE rows (value)");
          note(db, "refusals in initial", isRefused(db));
        },
        commands: {
          async look(db: Database) {
            note(db, "refusals in a command", isRefused(db));
            note(db, "savepoints", !throws(() => db.exec("BEGIN; COMMIT")));
            note(db, "refused sends", sends());
            await undefined;
            note(db, "refusals after an await", isRefused(db));
            note(db, "refused sends after an await", sends());
          },
          idle() {},
          fail: (db: Database) => JSON.parse(`${add(db)} is no JSON`),
          receipt: (db: Database) => [add(db), new Receipt()],
        },
        queries: {
          size: (db: Database) => db.prepare("SELECT count(*) AS n FROM rows").get()?.["n"],
          facts: (db: Database) =>
            db.prepare("SELECT json_group_object(fact, holds) AS all_ FROM facts").get()?.["all_"],
          isRefused,
        },
        due: { idle: (db: Database) => void timerRefusals.push(isRefused(db)) },
        ...more,
      });
    const previous = define({});
    const migrate = (db: Database) => note(db, "refusals in a migration", isRefused(db));
    const machine = define({ version: 2, previous, migrate });
    await cluster.run(previous, version);
    await cluster.run(machine, version);
    await cluster.command(1, "look");
    const found = {
      "undone errors": await cluster.isUndone("fail"),
      "undone results": await cluster.isUndone("receipt"),
      "refusals in a query": await cluster.query("isRefused"),
      "refusals in a timer": timerRefusals.at(-1),
    };
    const stored = [await cluster.query("facts"), await cluster.query("size")];
    // Without a directory, each start builds the database from the log.
    await cluster.run(machine, NEWEST_CLUSTER_VERSION);
    expect([await cluster.query("facts"), await cluster.query("size")]).toEqual(stored);
    expect(await cluster.isUndone("receipt")).toBe(true);
    const facts = Object.entries(JSON.parse(String(stored[0]))).map(([fact, holds]) => [fact, holds === 1]);
    expect({ ...found, ...Object.fromEntries(facts) }).toEqual(
      at(version, {
        savepoints: KEYS,
        "undone errors": PINNED,
        "undone results": EXACT,
        "refused sends": EXACT,
        "refused sends after an await": EXACT,
        "refusals in initial": EXACT,
        "refusals in a command": EXACT,
        "refusals after an await": EXACT,
        "refusals in a migration": EXACT,
        "refusals in a query": NEVER,
        "refusals in a timer": NEVER,
      }),
    );
  });
});
