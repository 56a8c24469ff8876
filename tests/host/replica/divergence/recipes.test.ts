/** The guides' recipes for diverged members and for releases, step by step, while the cause lasts. */

import { readdirSync } from "node:fs";
import { describe, expect, it, vi } from "vitest";
import { defineDurableMachine, defineMachine, type Machine, sqliteStore } from "../../../../host/index.js";
import { decodeData, encodeData } from "../../../../host/machine/codec.js";
import { ISOLATION } from "../../../../host/machine/durable-store.js";
import type { ReplicaParts } from "../../../../host/replica/parts.js";
import { RequestKind } from "../../../../host/transport/requests/peer-requests.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { startTraffic } from "../../../support/traffic.js";
import type { Store } from "../copying/copies.js";
import { shop } from "../faulty-code/shop.js";
import { ledgers } from "../machines.js";
import { Bundled } from "../upgrades/bundled.js";

type Notes = { lines: string[] };

const digest = ({ file }: Store) => file.lines;

/** A machine in memory, whose commands read a setting. Only `tell` shows it in its result. */
function notes(setting: string, bundle = "a"): Machine {
  const note = ({ lines }: Notes) => void lines.push(setting);
  const commands = {
    add: ({ lines }: Notes, line: string) => lines.push(line),
    note,
    tell: (state: Notes) => note(state) ?? setting,
  };
  const queries = { lines: ({ lines }: Notes) => lines.join() };
  return {
    ...defineMachine({ name: "notes", initial: (): Notes => ({ lines: [] }), commands, queries }),
    bundle,
  } as Machine;
}

async function textOf(pieces: AsyncIterable<Uint8Array>): Promise<string> {
  let text = "";
  for await (const piece of pieces) text += Buffer.from(piece);
  return text;
}

/** Its members note on their disks that they differ, and write backups. */
class Cluster extends Bundled {
  readonly files = ledgers();
  readonly backups = new Map<string, string>();

  constructor(size: number) {
    super(size);
    this.keepOutliers();
  }

  override open<State, C, Q>(machine: Machine<State, C, Q>, id: number, more: Partial<ReplicaParts> = {}) {
    return super.open(machine, id, {
      disk: { directory: `${id}`, syncListeners: new Set(), noticeListeners: new Set() },
      writeBackup: async (file, position, pieces) => {
        this.backups.set(file, await textOf(pieces));
        return { ...position, bytes: 0 };
      },
      ...more,
    });
  }

  shop(bundle: string, more: object = {}): Machine {
    return { ...shop(this.files, undefined, { isFatal: () => false, ...more }), bundle } as Machine;
  }

  /** Starts each member with its own setting, and runs a command that makes them differ. */
  async diverge(settings: readonly string[], command: string): Promise<void> {
    for (const [at, setting] of settings.entries()) await this.start(notes(setting), at + 1);
    await this.command(1, command);
    await this.until(() => this.ids.every((id) => this.member(id).node.health.corruption));
  }

  async resync(from: number): Promise<void> {
    await this.settle(this.operationsOf(from).resync(from, 20_000));
    await this.sleep(3000);
  }

  async expectActive(): Promise<void> {
    await this.sleep(3000);
    expect([...this.running.keys()].filter((id) => !this.operationsOf(id).isReleaseActive)).toEqual([]);
  }
}

describe("a member that differs", () => {
  it("lets a fix be activated before the resync", async () => {
    const cluster = new Cluster(3);
    await cluster.diverge(["UTC", "UTC", "CET"], "note");
    await cluster.roll(notes("UTC", "b"), 1, 2, 3);
    await cluster.expectActive();
    expect(cluster.member(3).isReady).toBe(false);
    await cluster.resync(1);
    expect(await cluster.queryAll("lines")).toEqual(["UTC", "UTC", "UTC"]);
  });

  it.each(["note", "tell"])("keeps its history of %s in a clean restart with another setting", async (command) => {
    const cluster = new Cluster(3);
    await cluster.diverge(["old", "new", "new"], command);
    await cluster.roll(notes("new"), 1);
    await cluster.resync(1);
    expect(await cluster.queryAll("lines")).toEqual(["old", "old", "old"]);
  });

  it.each(["wrong", "other"])("copies nobody after a restart of all, beside a wrong and a %s one", async (second) => {
    const cluster = new Cluster(3);
    await cluster.diverge(["wrong", second, "right"], "note");
    await cluster.stop(3);
    await cluster.command(1, "tell");
    await cluster.stopAll();
    for (const id of cluster.ids) await cluster.start(notes("right"), id);
    await cluster.sleep(2000);
    await cluster.resync(3);
    expect(await cluster.queryAll("lines")).toEqual(Array(3).fill("right,right"));
    for (const { record } of cluster.disks.values()) expect(record).toContain('"differingPeers":[]');
  });

  it("remembers that the leader's snapshot has replaced its state, also if nobody knows of a difference", async () => {
    const cluster = new Cluster(3);
    for (const id of cluster.ids) await cluster.start(notes("right"), id);
    await cluster.command(1, "note");
    await cluster.stop(1);
    for (let round = 0; round < 3; round++) {
      await cluster.command(2, "note");
      await cluster.roll(notes("wrong"), 2, 3);
    }
    await cluster.start(notes("right"), 1);
    await cluster.sleep(2000);
    await cluster.roll(notes("right"), 1, 2, 3);
    const views = cluster.ids.map((id) => cluster.operationsOf(id).admin.send(id, { kind: "view" }, 1000));
    expect((await cluster.settle(Promise.all(views))).map(({ program }) => program?.overwritten)).toEqual([
      expect.objectContaining({ afterResync: 0 }),
      undefined,
      undefined,
    ]);
  });

  it("saves its state before it takes the leader's snapshot", async () => {
    const cluster = new Cluster(3);
    await cluster.diverge(["right", "wrong", "wrong"], "note");
    await cluster.stop(1);
    for (let round = 0; round < 3; round++) {
      await cluster.command(2, "note");
      await cluster.roll(notes("wrong"), 2, 3);
    }
    await cluster.start(notes("right"), 1);
    await cluster.sleep(2000);
    expect([...cluster.backups]).toEqual([
      [expect.stringMatching(/^1.before-snapshot/), expect.stringContaining("right")],
    ]);
    expect(cluster.told).toContain("which the leader's snapshot replaces");
  });

  it.each(["a rollback", "a resync"])("loses its alarm by %s, if the active bundle has no digest", async (step) => {
    const cluster = new Cluster(3);
    await cluster.startAll(cluster.shop("a", { digest }));
    cluster.files(3).lines.push("edited");
    await cluster.until(() => cluster.member(3).node.isCorrupt);
    await cluster.roll(cluster.shop("b"), 3, 2, 1);
    await cluster.expectActive();
    // Release 1.1.0 has kept the note through a rollback.
    if (step === "a resync") await cluster.operationsOf(3).parts.storage.repair?.setOutlier(true);
    else cluster.files(3).lines.pop();
    await cluster.roll(cluster.shop("c", { digest, version: 2, migrate() {} }), 3, 2, 1);
    if (step === "a resync") await cluster.resync(1);
    await cluster.expectActive();
    expect(await cluster.queryAll("lines")).toEqual([[], [], []]);
  });
});

it("a copy that nobody has ordered keeps the old SQLite file, also if it brings another bundle", async ({ skip }) => {
  skip(...WITHOUT_SQLITE);
  const [cluster, directory] = [new Cluster(3), temporaryDirectory()];
  const release = (bundle: string, result: string) => {
    const initial = (db: Database) => void db.exec("CREATE TABLE notes (a)");
    const definition = { name: "notes", ...sqliteStore(openDatabase), initial, commands: { tell: () => result } };
    return { ...defineDurableMachine(definition), bundle } as Machine;
  };
  const own = { directory: async () => directory };
  await cluster.startAll(release("a", "old"), (id) => (id === 1 ? own : {}));
  await cluster.command(1, "tell");
  await cluster.stop(1);
  await cluster.editRecord(1, { hasWrongState: true });
  const replica = await cluster.start(release("b", "new"), 1, own);
  await cluster.until(() => replica.isReady);
  expect(readdirSync(directory)).toContain("state.db.replaced");
});

it("a hot fix is activated once a dead member is removed, and a new member joins with it", async () => {
  const cluster = new Cluster(3);
  await cluster.startAll(notes("faulty"));
  const traffic = startTraffic((line, number) => cluster.member(1 + (number % 2)).commands["add"]?.(line));
  await cluster.crash(3);
  for (const id of [1, 2]) await cluster.roll(notes("fixed", "b"), id).then(() => cluster.command(id, "note"));
  expect(cluster.told).toContain("waits for member 3");
  await cluster.orderRemoval(3);
  await cluster.expectActive();
  await cluster.start(notes("fixed", "b"), 4, { contact: 1 });
  await cluster.command(4, "note");
  const linesOf = async (id: number) => `${await cluster.member(id).queries["lines"]?.()}`.split(",");
  await cluster.settle(traffic.finish(() => [1, 2, 4].map(linesOf)));
  for (const lines of await cluster.queryAll("lines"))
    expect(`${lines}`.match(/faulty|fixed/g)).toEqual(["faulty", "faulty", "fixed"]);
});

describe("a migration that fails on the data", () => {
  /** Deploys it on a store that is isolated as SQLite is, and whose snapshots take this many seconds. */
  async function deploy(seconds: number): Promise<Cluster> {
    const cluster = new Cluster(2);
    const run = async (_: Store, work: () => unknown) => work();
    const store = {
      [ISOLATION]: {
        announce() {},
        pin() {},
        followRules() {},
        batch: run,
        read: run,
        isFirstState: () => false,
        release: () => "",
      },
      async *snapshot(_: Store, resume: () => void) {
        resume();
        for (let piece = 0; piece < 10 * seconds; piece++) {
          await new Promise((done) => setTimeout(done, 100));
          yield Buffer.from(`piece ${piece}.`);
        }
      },
    };
    const migrate = ({ file }: Store) => {
      if (!file.lines.includes("repaired")) throw new Error("a row is missing");
    };
    await cluster.startAll(cluster.shop("a", store));
    await cluster.command(1, "add", "first");
    await cluster.roll(cluster.shop("b", { ...store, version: 2, migrate }), 1, 2);
    await cluster.until(() => cluster.told.match(/a row is missing/g)?.length === 2);
    cluster.notices.length = 0;
    return cluster;
  }

  it.each([3, 35])("lets a backup of %i s finish", async (seconds) => {
    const cluster = await deploy(seconds);
    const backup = cluster.operationsOf(1).backup((_, pieces) => textOf(pieces));
    expect(await cluster.settle(backup)).toContain(`piece ${10 * seconds - 1}.`);
    expect(cluster.told.includes("reopened")).toBe(seconds > 30);
  });

  it("is activated after a repair, although a backup never ends", async () => {
    const cluster = await deploy(Number.POSITIVE_INFINITY);
    const sink = vi.fn();
    cluster
      .operationsOf(1)
      .backup(sink)
      .catch(() => undefined);
    await cluster.command(1, "add", "repaired");
    await cluster.until(() => cluster.versions.every((version) => version === 2));
    expect(sink).not.toHaveBeenCalled();
  });
});

it("contradictory statuses of a peer trip no assertion", async () => {
  const cluster = new Cluster(3);
  const { random } = cluster;
  await cluster.startAll(notes("same"));
  const some = () => [1, 2, 3, 9].filter(() => random.oneIn(2));
  for (let number = 1; number <= 40; number++) {
    const { commands, node } = cluster.member(1);
    const index = node.status.lastIndex + random.below(5) - 2;
    const status = {
      release: { version: 1, commands: [] },
      code: { version: 1, sources: new Map(), index: 0 },
      resumedAt: 0,
      resync: { term: 1, number, from: random.pick([1, 2, 3, 9]), differing: some(), unsaved: some() },
      failedActivations: { [index]: random.pick(["failed", "stands", "cancelled"]) },
      skipVerdicts: { [`${index}.1`]: random.pick(["off", "open", "finished"]) },
    };
    commands["note"]?.().catch(() => undefined);
    const poll = encodeData({ status, next: index });
    const response = node.requests.request(random.pick([2, 3]), RequestKind.PROGRAM, poll, { timeout: 1000 });
    expect(decodeData(await cluster.settle(response))).toHaveProperty("status");
    await cluster.sleep(random.below(100));
  }
  expect(cluster.failures).toEqual([]);
});
