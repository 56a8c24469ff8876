/** What members serve once they are known to differ. */

import { describe, expect, it } from "vitest";
import { MemberRole } from "../../../../host/core/abi.js";
import {
  CorruptError,
  defineDurableMachine,
  defineMachine,
  type Machine,
  sqliteStore,
} from "../../../../host/index.js";
import type { ResyncOptions } from "../../../../host/replica/operations/operations.js";
import type { BackupContents, ReplicaParts } from "../../../../host/replica/parts.js";
import { ClusterVersion } from "../../../../host/replica/state/cluster-version.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { shop } from "../faulty-code/shop.js";
import { type Ledger, ledgers } from "../machines.js";
import { Deployment } from "../upgrades/deployment.js";

/** A machine in memory whose command `tell` stores and returns a setting of its host. `note` only stores it. */
function notes(setting: string, more: object = {}): Machine {
  const note = (lines: string[]) => void lines.push(setting);
  const commands = {
    add: (lines: string[]) => lines.push("added"),
    idle() {},
    note,
    tell: (lines: string[]) => note(lines) ?? setting,
  };
  const queries = { lines: (lines: string[]) => lines.join() };
  const initial = (): string[] => [];
  return defineMachine({ name: "notes", atomic: false, initial, commands, queries, ...more }) as Machine;
}

/** The same in SQLite, with no option. */
function table(setting: string, more: object = {}): Machine {
  const note = (db: Database) => void db.prepare("INSERT INTO notes (line) VALUES (?)").run(setting);
  const migrator = `CREATE TABLE kysely_migration AS SELECT '${Math.random()}' AS time`;
  return defineDurableMachine({
    name: "notes",
    ...sqliteStore(openDatabase),
    initial: (db: Database) => void db.exec(`CREATE TABLE notes (line); ${migrator}`),
    commands: { note, tell: (db: Database) => note(db) ?? setting },
    queries: { lines: (db: Database) => db.prepare("SELECT group_concat(line) AS lines FROM notes").get()?.["lines"] },
    ...more,
  }) as Machine;
}

class Cluster extends Deployment {
  readonly #directories = new Map<number, string>();

  /** Member `id` has the setting `settings[id - 1]`. */
  constructor(
    private readonly define: (setting: string) => Machine,
    private readonly settings: string,
  ) {
    super(settings.length);
    this.keepOutliers();
  }

  /** Starts members, or restarts them one after the other. */
  async run(ids = this.ids, more: Partial<ReplicaParts> = {}, define = this.define): Promise<this> {
    for (const id of ids) {
      if (this.running.has(id)) await this.stop(id);
      const directory = this.#directories.get(id) ?? temporaryDirectory();
      this.#directories.set(id, directory);
      await this.start(define(this.settings[id - 1] as string), id, { directory: async () => directory, ...more });
      await this.sleep(1500);
    }
    return this;
  }

  /** Runs a command, and waits for far less than the usual 30 s between rounds. */
  async diverge(command: string): Promise<void> {
    await this.command(1, command).catch(() => undefined);
    await this.sleep(1000);
  }

  /** For each running member, its answer, or "-" if it refuses. */
  async answers(): Promise<string> {
    const ask = async (id: number) => this.member(id).queries["lines"]?.(undefined, { consistency: "local" });
    const refused = (error: unknown) => (error instanceof CorruptError ? "-" : Promise.reject(error));
    const ids = this.ids.filter((id) => this.running.has(id));
    return (await this.settle(Promise.all(ids.map((id) => ask(id).catch(refused))))).join(" ");
  }

  async compare(): Promise<void> {
    await this.settle(this.leading.node.compareStates());
    await this.sleep(50);
  }

  /** Runs commands, and has the running members drop their logs, so that any other needs a snapshot. */
  async compact(through: number): Promise<void> {
    for (let count = 0; count < 3; count++) await this.command(through, "idle");
    await this.sleep(500);
    await this.settle(Promise.all([...this.running.values()].map(({ node }) => node.renewSnapshot())));
    // The core keeps the latest entries in memory.
    await this.run([...this.running.keys()]);
  }

  async resync(from: number, options?: ResyncOptions): Promise<void> {
    await this.settle(this.operationsOf(from).resync(from, 5000, options));
    await this.sleep(3000);
  }

  get leading() {
    return this.member(this.ids.find((id) => this.running.get(id)?.isLeader) ?? 0);
  }

  get earlierRelease(): Partial<ReplicaParts> {
    return { runtime: { ...this.runtime, maxClusterVersion: ClusterVersion.BUNDLES } };
  }
}

describe("once outcomes differ", () => {
  it.each([
    ["aab", "a a -"],
    ["abb", "- b b"],
    ["abc", "a - -"],
    ["ab", "a -"],
    ["abccd", "- - c c -"],
  ])("members with the settings %s answer %s within a second", async (settings, answers) => {
    const cluster = await new Cluster(notes, settings).run();
    await cluster.diverge("tell");
    expect(await cluster.answers()).toBe(answers);
    const serving = cluster.ids.filter((id) => answers.split(" ")[id - 1] !== "-");
    await cluster.until(() => serving.some((id) => cluster.member(id).isLeader));
    expect(cluster.ids.filter((id) => cluster.member(id).isReady)).toEqual(serving);
    expect(await cluster.command(serving[0] as number, "add")).toBe(2);
  });

  it("a wrong member takes no command, and gives up those in flight", async () => {
    const cluster = await new Cluster(notes, "aab").run();
    await cluster.diverge("note");
    const wrong = cluster.member(3);
    const { node } = wrong;
    // The command reaches the leader only after the verdict.
    const request = node.requests.request;
    node.requests.request = () => new Promise(() => undefined);
    const inFlight = Promise.resolve(wrong.commands["add"]?.(undefined, { timeout: Number.POSITIVE_INFINITY })).catch(
      (error: unknown) => error,
    );
    await cluster.compare();
    node.requests.request = request;
    expect(await Promise.race([inFlight, "pending"])).toMatchObject({ message: expect.stringContaining("differs") });
    await expect(cluster.command(3, "add")).rejects.toThrow(CorruptError);
  });

  it("a wrong member ends its live queries, although nothing changes", async () => {
    const cluster = await new Cluster(notes, "aab").run();
    await cluster.diverge("note");
    const seen: unknown[] = [];
    const watch = async () => {
      for await (const lines of cluster.member(3).watch["lines"]?.() ?? []) seen.push(lines);
    };
    watch().catch((error: unknown) => seen.push(error));
    await cluster.sleep(100);
    await cluster.compare();
    expect(seen).toEqual(["b", expect.any(CorruptError)]);
  });

  it("a member that has missed its verdict gets it later", async () => {
    const cluster = await new Cluster(notes, "aab").run();
    await cluster.diverge("note");
    cluster.drops = (_, to, bytes) => to === 3 && Buffer.from(bytes).includes('"nothing"');
    await cluster.compare();
    await cluster.sleep(5000);
    cluster.drops = () => false;
    await cluster.sleep(2000);
    expect(await cluster.answers()).toBe("a a -");
  });
});

describe("a command that throws on some members only", () => {
  /** Its input names the members whose listener throws. */
  const orders = (member: string) =>
    defineMachine({
      name: "orders",
      initial: (): string[] => [],
      commands: {
        order(lines: string[], failing: string) {
          lines.push(failing);
          if (failing.includes(member)) throw new Error("no template");
        },
      },
      queries: { lines: (lines: string[]) => lines.join() },
    }) as Machine;
  const send = (cluster: Cluster, ...inputs: string[]) =>
    cluster.settle(Promise.allSettled(inputs.map((input) => cluster.member(2).commands["order"]?.(input))));

  it.each([
    ["ab", ["a"], " -"],
    ["ab", ["b"], "b -"],
    ["abcde", ["ab", "cd", "ae"], "- - ab,ae ab,ae -"],
  ])("leaves %s, after %j, with the largest group or else the lowest id", async (settings, inputs, answers) => {
    const cluster = await new Cluster(orders, settings).run();
    await send(cluster, ...inputs);
    await cluster.sleep(1000);
    expect(await cluster.answers()).toBe(answers);
  });

  it("is kept for the operator by a member that has lost the tie", async () => {
    const cluster = await new Cluster(orders, "abc").run();
    for (const input of ["a", "b"]) {
      await send(cluster, input);
      await cluster.sleep(2000);
    }
    expect(await cluster.answers()).toBe("- a -");
    await cluster.resync(3);
    expect(await cluster.answers()).toBe("a,b a,b a,b");
  });

  it("is kept by a member that differed before a roll-out, because its previous is not to blame", async () => {
    const cluster = await new Cluster(orders, "abc").run();
    await send(cluster, "ab");
    await cluster.sleep(2000);
    const next = (member: string) => ({ ...orders(member), version: 2, previous: orders(member) });
    await cluster.run([3], {}, next);
    await send(cluster, "x");
    await cluster.compare();
    await cluster.sleep(1000);
    await cluster.run([3]);
    await cluster.resync(3);
    expect(await cluster.answers()).toBe("ab,x ab,x ab,x");
  });

  it("leaves no source for a resync while all members run a later program", async () => {
    const cluster = await new Cluster(orders, "ab").run();
    await send(cluster, "a");
    await cluster.sleep(2000);
    await cluster.run([1, 2], {}, (member) => ({ ...orders(member), version: 2, migrate: (lines) => lines }));
    await expect(cluster.resync(2)).rejects.toThrow("first roll back to the deployed program");
    await cluster.run();
    await cluster.resync(2);
    expect(await cluster.answers()).toBe("a a");
  });
});

describe("a verdict without a majority", () => {
  it("outlasts restarts and leaders, overwrites nothing, and ends with a resync", async () => {
    const cluster = await new Cluster(notes, "abc").run();
    await cluster.diverge("tell");
    expect(cluster.told).toContain("no majority agrees, so only node 1 may serve");
    await cluster.stop(1, 2, 3);
    await cluster.run([3, 2]);
    await cluster.sleep(3000);
    await cluster.compare();
    expect(await cluster.answers()).toBe("- -");
    const { term } = cluster.leading.node;
    await cluster.sleep(5000);
    expect(cluster.leading.node.term).toBe(term);
    await cluster.run([1]);
    expect(await cluster.answers()).toBe("a - -");
    await cluster.settle(cluster.operationsOf(1).resync(3, 5000));
    await cluster.sleep(3000);
    expect(await cluster.answers()).toBe("c c c");
  });

  it("yields to a majority that an absent member completes", async () => {
    const cluster = await new Cluster(notes, "abb").run();
    await cluster.stop(3);
    await cluster.diverge("tell");
    await cluster.sleep(5000);
    expect(await cluster.answers()).toBe("a -");
    await cluster.run([3]);
    await cluster.sleep(5000);
    expect(await cluster.answers()).toBe("- b b");
  });

  it.each([
    ["beside its winner", [], [], "- b -"],
    ["after all have restarted", [2, 3], [3, 2], "- b -"],
    ["while its winner is down", [2], [], "- -"],
    ["after a restart, while its winner is down", [2, 3], [3], "- -"],
  ])("binds a member with a lower id that returns %s", async (_, stopped, restarted, answers) => {
    const cluster = await new Cluster(notes, "abc").run();
    await cluster.stop(1);
    await cluster.sleep(1000);
    await cluster.command(2, "tell").catch(() => undefined);
    await cluster.until(() => cluster.member(3).node.isCorrupt);
    await cluster.sleep(100);
    await cluster.stop(...stopped);
    await cluster.run(restarted);
    const served: unknown[] = [];
    cluster.onCreated = (replica) => {
      const ask = async () => served.push(await replica.queries["lines"]?.());
      ask().catch(() => undefined);
    };
    await cluster.run([1]);
    await cluster.sleep(40_000);
    expect([served, await cluster.answers()]).toEqual([[], answers]);
  });

  it("goes to a voter, although a learner has a lower id", async () => {
    const cluster = await new Cluster(notes, "abc").run();
    const { node } = cluster.leading;
    const roles = (id: number) => (id === 1 ? MemberRole.LEARNER : MemberRole.VOTER);
    await cluster.settle(node.reconfigure(node.members().map((member) => ({ ...member, roles: roles(member.id) }))));
    await cluster.sleep(2000);
    await cluster.diverge("tell");
    await cluster.sleep(2000);
    expect([await cluster.answers(), await cluster.command(2, "add")]).toEqual(["- b -", 2]);
  });

  it.each([false, true])("is not confirmed by a snapshot of its winner, which may miss it: %s", async (isMissed) => {
    const cluster = await new Cluster(notes, "abb").run();
    await cluster.stop(3);
    await cluster.until(() => cluster.member(1).isReady);
    if (!cluster.member(2).isLeader) await cluster.settle(cluster.member(1).node.transfer(2));
    cluster.drops = (_, to, bytes) => isMissed && to === 1 && Buffer.from(bytes).includes('"nothing"');
    await cluster.diverge("tell");
    await cluster.sleep(5000);
    await cluster.compact(1);
    await cluster.run([3]);
    await cluster.sleep(5000);
    expect(cluster.member(3).node.status.applied).toBeLessThan(cluster.member(1).node.status.snapshotIndex);
    await cluster.resync(1);
    expect(await cluster.answers()).toBe("a a a");
  });

  it("is not confirmed by a roll-out, in which its winner alone counts as the deployed program", async () => {
    const cluster = await new Cluster(notes, "abc").run();
    await cluster.diverge("note");
    await cluster.compare();
    const upgraded = (setting: string) =>
      notes(setting, { version: 2, previous: notes(setting), migrate: (old: unknown) => old });
    await cluster.run([2], {}, upgraded);
    await cluster.command(1, "add");
    await cluster.sleep(2000);
    await cluster.compare();
    await cluster.sleep(2000);
    expect(cluster.member(1).node.tieBreak).toBeDefined();
    expect(cluster.told).not.toContain("is not version 1 as it was deployed");
  });
});

describe("a member that a majority has found wrong", () => {
  /** Leaves member 3, which is wrong, alone with member 2, which needs a snapshot. */
  async function strand(): Promise<Cluster> {
    const cluster = await new Cluster(notes, "aab").run();
    await cluster.diverge("tell");
    await cluster.stop(2);
    await cluster.sleep(2000);
    await cluster.compact(1);
    await cluster.stop(1);
    await cluster.run([2]);
    await cluster.sleep(40_000);
    expect(cluster.member(3).isLeader).toBe(true);
    return cluster;
  }

  it("sends no snapshot, and the right member serves when it returns", async () => {
    const cluster = await strand();
    expect(cluster.member(2).isReady).toBe(false);
    await cluster.run([1]);
    await cluster.sleep(5000);
    expect(await cluster.answers()).toBe("a a -");
  });

  it("sends none to a new member either, whose error leads to a resync", async () => {
    const cluster = await strand();
    const started = cluster.start(notes("a"), 4, { contact: 3, replaces: 1, timeout: 5000 });
    await expect(started).rejects.toThrow("resync first");
  });

  it("keeps the lead while the only other voter is wrong too", async () => {
    const cluster = await new Cluster(notes, "abbaa").run();
    const { node } = cluster.leading;
    const roles = (id: number) => (id > 3 ? MemberRole.LEARNER : MemberRole.VOTER);
    await cluster.settle(node.reconfigure(node.members().map((member) => ({ ...member, roles: roles(member.id) }))));
    await cluster.sleep(2000);
    await cluster.diverge("tell");
    await cluster.stop(1);
    await cluster.sleep(3000);
    const { term } = cluster.leading.node;
    await cluster.sleep(5000);
    expect([cluster.leading.node.term, await cluster.answers()]).toEqual([term, "- - a a"]);
  });

  it("sends its snapshot once a resync has chosen it, and serves", async () => {
    const cluster = await strand();
    await cluster.resync(3);
    expect(await cluster.answers()).toBe("b b");
  });

  it("does not keep a right member from sending its snapshot", async () => {
    const cluster = await new Cluster(notes, "aab").run();
    await cluster.diverge("tell");
    await cluster.stop(2);
    await cluster.sleep(2000);
    await cluster.compact(1);
    await cluster.compare();
    await cluster.run([2]);
    expect(await cluster.answers()).toBe("a a -");
  });

  it.each(["tell", "note"])("is refused as the source of a resync after %s, unless that is forced", async (command) => {
    const cluster = await new Cluster(notes, "aab").run();
    await cluster.sleep(3000);
    await cluster.diverge(command);
    expect(cluster.member(3).node.isCorrupt).toBe(command === "tell");
    await expect(cluster.resync(3, { refusesMinority: true })).rejects.toThrow("add --yes");
    await cluster.resync(2, { refusesMinority: true });
    expect(await cluster.answers()).toBe("a a a");
  });

  it("gives up the calls that it took as the source of a resync, as soon as another source replaces it", async () => {
    const cluster = await new Cluster(notes, "aab").run();
    await cluster.diverge("tell");
    await cluster.isolate(3);
    await cluster.resync(3);
    const call = cluster.member(3).commands["idle"]?.(undefined, { timeout: Number.POSITIVE_INFINITY });
    const ending = Promise.resolve(call).then(() => "acknowledged", String);
    await cluster.resync(1);
    cluster.isolated.clear();
    expect(await cluster.settle(ending)).toContain("differs");
  });

  it("is corrupt exactly while its standing says so, also as the source of a resync", async () => {
    const cluster = await new Cluster(notes, "aab").run();
    await cluster.diverge("tell");
    void cluster.operationsOf(1).resync(3, 5000);
    const seen = new Set<string>();
    await cluster.until(() => {
      seen.add(`${cluster.operationsOf(3).standing.name} ${cluster.member(3).node.isCorrupt}`);
      return cluster.ids.every((id) => cluster.member(id).isReady);
    });
    expect([...seen]).toEqual(["wrong true", "sound false"]);
  });
});

describe("on a store without a digest", () => {
  function lists(): (setting: string) => Machine {
    const tell = (setting: string) => (store: { added: string[] }) => store.added.push(setting) && setting;
    const lines = ({ file }: { file: Ledger }) => file.lines.join();
    const files = ledgers();
    return (setting) => shop(files, undefined, { commands: { tell: tell(setting) }, queries: { lines } }) as Machine;
  }

  it("a member whose outcome a majority has not had stops serving, until a resync", async () => {
    const cluster = await new Cluster(lists(), "aab").run();
    await cluster.diverge("tell");
    await cluster.run();
    expect(await cluster.answers()).toBe("a a -");
    expect(cluster.told).toContain("members 1, 2 agree on an outcome that member 3 has not had");
    await cluster.resync(1);
    expect(await cluster.answers()).toBe("a a a");
  });

  it("the outvoted member can be the source of a resync", async () => {
    const cluster = await new Cluster(lists(), "aab").run();
    await cluster.diverge("tell");
    await cluster.resync(3);
    expect(await cluster.answers()).toBe("b b b");
  });

  it("peers that differ from each other are no majority", async () => {
    const cluster = await new Cluster(lists(), "abc").run();
    await cluster.diverge("tell");
    await cluster.sleep(2000);
    expect(await cluster.answers()).toBe("a b c");
  });
});

it("a query that is still running when its member loses a tie-break gives no result", async () => {
  const files = ledgers();
  let finish = (_: string) => {};
  const define = (setting: string) =>
    shop(files, undefined, {
      commands: { note: ({ added }: { added: string[] }) => void added.push(setting) },
      queries: { slow: () => new Promise((resolve) => (finish = resolve)) },
      digest: ({ file }: { file: Ledger }) => file.lines.join(),
    }) as Machine;
  const cluster = await new Cluster(define, "abc").run();
  await cluster.diverge("note");
  const slow = cluster.member(cluster.leading.id === 3 ? 2 : 3);
  const ending = Promise.resolve(slow.queries["slow"]?.()).catch((error: unknown) => error);
  await cluster.sleep(100);
  await cluster.compare();
  finish("its own state");
  expect(await cluster.settle(ending)).toBeInstanceOf(CorruptError);
});

it("the notice names the members that agree, the fields that differ, and the causes in order", async () => {
  const counter = (setting: string) =>
    defineMachine({
      name: "counter",
      initial: () => ({ count: 0, last: "", lines: [] as string[], users: new Map<string, number>() }),
      commands: { note: (state: object) => void Object.assign(state, { count: 1, last: setting, lines: [setting] }) },
    }) as Machine;
  const cluster = await new Cluster(counter, "aba").run();
  await cluster.diverge("note");
  await cluster.compare();
  const details = 'nodes 1, 3 agree; node 2 agrees with no other; the difference is in field "last", field "lines")';
  expect(cluster.notices.filter((notice) => notice.includes(details))).toHaveLength(3);
  expect(cluster.told).toMatch(
    /\(1\) a command, initial\(\) .* reads the clock.*\(3\) a state is damaged.*not a cause/,
  );
});

describe("a cluster of an earlier release", () => {
  async function upgraded(): Promise<Cluster> {
    const cluster = new Cluster(notes, "abc");
    await cluster.run(cluster.ids, cluster.earlierRelease);
    await cluster.run();
    await cluster.compare();
    return cluster;
  }

  it.each([
    ["an agreement", undefined, "a b c"],
    ["a resync", {}, "a b c"],
    ["a strict resync", { isStrict: true }, "a - -"],
  ])("answers after %s: %j, %s", async (_, options, answers) => {
    const cluster = await upgraded();
    if (options !== undefined) await cluster.resync(1, options);
    await cluster.diverge("note");
    await cluster.compare();
    expect(await cluster.answers()).toBe(answers);
  });

  it("keeps a member wrong after the others have forgotten why, and no majority is left", async () => {
    const cluster = new Cluster(notes, "aab");
    await cluster.run(cluster.ids, cluster.earlierRelease);
    await cluster.run();
    await cluster.diverge("note");
    await cluster.compare();
    await cluster.stop(1, 2, 3);
    await cluster.run([3, 1]);
    await cluster.sleep(3000);
    await cluster.compare();
    expect(await cluster.answers()).toBe("a -");
    expect(cluster.member(1).node.health.corruption).toMatchObject({ outliers: [3], disputed: [] });
  });
});

it.each([
  ["this", "a - -"],
  ["an earlier", "a b c"],
])("a cluster that is restored from one founded with %s release answers %s", async (release, answers) => {
  const cluster = new Cluster(notes, "abc");
  await cluster.run(cluster.ids, release === "this" ? {} : cluster.earlierRelease);
  await cluster.run();
  const backup = await cluster.settle(
    cluster.operationsOf(1).backup(async (info, stream) => {
      const pieces: Uint8Array[] = [];
      for await (const piece of stream) pieces.push(piece);
      return { info, name: "backup", close() {}, pieces: () => [Buffer.concat(pieces)].values() };
    }),
  );
  await cluster.stop(1, 2, 3);
  cluster.keepOutliers();
  cluster.outcomes.clear();
  await cluster.run(cluster.ids, { restore: () => backup as unknown as BackupContents });
  await cluster.diverge("note");
  await cluster.compare();
  expect(await cluster.answers()).toBe(answers);
});

it("members of an earlier release that have no majority keep serving after their upgrade", async () => {
  const cluster = new Cluster(notes, "abc");
  await cluster.run(cluster.ids, cluster.earlierRelease);
  await cluster.diverge("note");
  await cluster.run();
  await cluster.compare();
  expect([await cluster.answers(), cluster.told]).toEqual(["a b c", expect.stringContaining("no majority tells")]);
});

it("a member learns from its peers that differences bind them", async () => {
  const cluster = await new Cluster(notes, "aaa").run();
  await cluster.stop(2, 3);
  await cluster.editRecord(3, { isProven: undefined as never });
  await cluster.run([3]);
  expect(cluster.operationsOf(3).parts.record.facts.isProven).toBe(true);
});

describe.skipIf(WITHOUT_SQLITE[0])("databases", () => {
  it("are compared without any option, except for the tables of migrators", async () => {
    const cluster = await new Cluster(table, "aab").run();
    await cluster.compare();
    expect(cluster.told).not.toContain("differ");
    await cluster.diverge("note");
    await cluster.compare();
    expect(await cluster.answers()).toBe("a a -");
    expect(cluster.told).toContain('the difference is in table "notes")');
  });

  it.each([
    [false, "a b c"],
    [true, "a - -"],
  ])("of an earlier release that agree while they are empty, with strict %s, answer %s", async (strict, answers) => {
    const initial = (db: Database) => void db.exec("CREATE TABLE notes (line)");
    const cluster = new Cluster((setting) => table(setting, { initial, strict }), "abc");
    await cluster.run(cluster.ids, cluster.earlierRelease);
    await cluster.run();
    await cluster.compare();
    await cluster.diverge("note");
    await cluster.compare();
    expect(await cluster.answers()).toBe(answers);
  });

  it.each([
    ["all agree", "aaa", [], true],
    ["one differs", "aab", [], false],
    ["one that differs is down", "aab", [3], false],
    ["one that agrees is down", "aaa", [2], false],
  ])("of an earlier release become strict only by an agreement of all: %s", async (_, settings, down, isProven) => {
    const initial = (db: Database) => void db.exec("CREATE TABLE notes (line)");
    const cluster = new Cluster((setting) => table(setting, { initial }), settings);
    await cluster.run(cluster.ids, cluster.earlierRelease);
    await cluster.diverge("note");
    await cluster.run();
    await cluster.stop(...down);
    const up = cluster.ids.filter((id) => cluster.running.has(id));
    await cluster.run(up, {}, (setting) => table(setting, { initial, strict: true }));
    await cluster.compare();
    expect(up.map((id) => cluster.operationsOf(id).parts.record.facts.isProven === true)).toEqual(
      up.map(() => isProven),
    );
  });

  it("of strict members leave those tables out too", async () => {
    const cluster = new Cluster((setting) => table(setting, { strict: true }), "aaa");
    await cluster.run();
    await cluster.compare();
    expect(cluster.told).not.toContain("differ");
  });

  it("of an earlier release are only reported, and can be migrated, until a strict resync", async () => {
    const cluster = new Cluster(table, "aab");
    await cluster.run(cluster.ids, cluster.earlierRelease);
    await cluster.diverge("note");
    const migrate = (db: Database) => void db.exec("ALTER TABLE notes ADD author");
    await cluster.run(cluster.ids, {}, (setting) => table(setting, { version: 2, previous: table(setting), migrate }));
    await cluster.until(() => cluster.versions.every((version) => version === 2));
    expect(await cluster.answers()).toBe("a a b");
    expect(cluster.told).toContain("nodes 1, 2 agree; node 3 agrees with no other");
    expect(cluster.operationsOf(3).seesDifference).toBe(true);

    await cluster.settle(cluster.operationsOf(1).resync(1, 5000, { isStrict: true }));
    await cluster.until(() => cluster.told.includes("agree again"));
    await cluster.until(() => cluster.ids.every((id) => cluster.member(id).isReady));
    await cluster.diverge("tell");
    await cluster.sleep(2000);
    expect(await cluster.answers()).toBe("a,a a,a -");
  });
});
