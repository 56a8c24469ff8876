/** Migrations that fail at their activation while members die, or a resync runs. */

import { expect, it, vi } from "vitest";
import type { Machine } from "../../../../host/index.js";
import { ReplicaRecord } from "../../../../host/member/directory/replica-record.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { ActivationError, MigrationError } from "../../../../host/replica/state/versions.js";
import { FailedActivations } from "../../../../host/replica/upgrades/failed-activations.js";
import { Rehearsals } from "../../../../host/replica/upgrades/rehearsals.js";
import { never, shop } from "../faulty-code/shop.js";
import { ledgers } from "../machines.js";
import { Bundled } from "./bundled.js";

const pause = (ms: number) => new Promise<void>((done) => setTimeout(done, ms));
const pass = () => undefined;
const fail = () => Promise.reject(new Error("a bad line"));

class Shop extends Bundled {
  readonly fileOf = ledgers();
  readonly old = this.release("a", { version: 1 });
  readonly faulty = this.release("b", { migrate: ({ id }: { id: number }) => this.#migrate(id) });
  readonly corrected = this.release("c", { migrate: pass });
  /** What the faulty migration does after a member's first rehearsal. */
  onMigrate: (id: number) => unknown = fail;
  /** By member, the runs of the faulty migration. */
  readonly runs = new Map<number, number>();

  release(letter: string, more: object): Machine {
    const machine = shop(this.fileOf, never, { version: 2, isFatal: () => false, ...more });
    return { ...machine, bundle: letter.repeat(16) } as Machine;
  }

  /** Restarts all members with a release, and waits for its activation to begin. */
  async deploy(release = this.faulty, partsOf = (_id: number) => ({})): Promise<void> {
    await this.stop(...this.ids);
    await this.settle(Promise.all(this.ids.map((id) => this.open(release, id, partsOf(id)))));
    await this.until(() => this.ids.every((id) => this.runs.get(id) === 2));
  }

  /** A member's record, on a disk that takes two seconds to write a text with this word, and then fails. */
  recordThatLoses(word: string, id: number): ReplicaRecord {
    const disk = this.disks.get(id) ?? expect.unreachable();
    const write = async (text: string) => {
      if (text.includes(word)) await pause(2000).then(() => Promise.reject(new Error("the power has failed")));
      disk.record = text;
    };
    return new ReplicaRecord({ read: () => disk.record, write }, "shop", id);
  }

  async expectServed(version: number): Promise<void> {
    await this.sleep(4000);
    expect(this.versions).toEqual(this.versions.map(() => version));
    expect(await this.command(1, "add", "later")).toBe("later");
    expect(await this.queryAll("lines")).toEqual(this.versions.map(() => ["first", "later"]));
  }

  #migrate(id: number): unknown {
    const runs = (this.runs.get(id) ?? 0) + 1;
    this.runs.set(id, runs);
    return runs === 1 ? undefined : this.onMigrate(id);
  }
}

async function found(): Promise<Shop> {
  const cluster = new Shop(3);
  await cluster.startAll(cluster.old);
  await cluster.command(1, "add", "first");
  return cluster;
}

it.each([
  { killed: [1, 2, 3], release: "faulty", version: 1 },
  { killed: [1, 2, 3], release: "old", version: 1 },
  { killed: [1, 2, 3], release: "corrected", version: 2 },
  { killed: [3], release: "faulty", version: 1 },
] as const)(
  "members $killed die during a failing migration, and come back with the $release bundle",
  async ({ killed, release, version }) => {
    const cluster = await found();
    cluster.onMigrate = (id) => (killed.some((each) => each === id) ? never() : fail());
    await cluster.deploy();
    await cluster.crash(...killed);
    cluster.onMigrate = fail;
    for (const id of killed) await cluster.start(cluster[release], id);
    await cluster.expectServed(version);
    expect(cluster.failures).toEqual([]);
  },
);

it.each([
  { result: fail, version: 1, bundle: "a" },
  { result: pass, version: 2, bundle: "b" },
])("a release is not reported while its migration runs, which then leaves version $version", async (expected) => {
  const cluster = await found();
  const reported = async () => {
    const { operations, version } = cluster.member(1) as unknown as RunningReplica;
    const { program } = await operations.admin.send(1, { kind: "view" }, 1000);
    return [version, program?.activeVersion, program?.activeBundle?.[0], operations.isReleaseActive];
  };
  cluster.onMigrate = () => pause(1000).then(expected.result);
  await cluster.deploy();
  expect(await reported()).toEqual([1, 1, "a", false]);
  await cluster.expectServed(expected.version);
  expect(await reported()).toEqual([expected.version, expected.version, expected.bundle, expected.version === 2]);
});

it("a cluster comes back that was left in a failing migration without a record of it", async () => {
  const cluster = await found();
  cluster.onMigrate = never;
  await cluster.deploy();
  await cluster.crash(1, 2, 3);
  cluster.onMigrate = fail;
  for (const id of cluster.ids) {
    // That release noted a version as active while its migration still ran.
    await cluster.editRecord(id, { activation: { version: 2, index: cluster.fileOf(id).index + 1 } });
    await cluster.start(cluster.old, id);
  }
  await cluster.expectServed(1);
});

it("a store that cannot undo its migration stops once, and not at every start", async () => {
  const cluster = new Shop(1);
  const old = cluster.release("a", { version: 1, snapshot: () => [] });
  const faulty = cluster.release("b", { migrate: fail, snapshot: () => [] });
  await cluster.start(old, 1);
  await cluster.command(1, "add", "first");
  await cluster.stop(1);
  await expect(cluster.start(faulty, 1)).rejects.toThrow(/a bad line.*Start this member again/);
  await cluster.start(old, 1);
  await cluster.expectServed(1);
});

it("no member cancels an activation on the word of a peer that has not stored its failure", async () => {
  const cluster = await found();
  await cluster.deploy(cluster.faulty, (id) => (id === 3 ? { record: cluster.recordThatLoses('"failed"', 3) } : {}));
  await cluster.until(() => cluster.failures.length > 0);
  await cluster.stop(3).catch(pass);
  cluster.onMigrate = pass;
  await cluster.start(cluster.faulty, 3);
  await cluster.expectServed(2);
});

it("no member relies on a peer's migration that a power failure can still take back", async () => {
  const cluster = await found();
  const before = { ...cluster.fileOf(3) };
  cluster.onMigrate = (id) => (id === 3 ? void Object.assign(before, cluster.fileOf(3)) : fail());
  // No peer gets a copy of its state in time.
  cluster.drops = (from, _, bytes) => from === 3 && Buffer.from(bytes).includes("sessions");
  await cluster.deploy(cluster.faulty, (id) => (id === 3 ? { record: cluster.recordThatLoses("migratedAt", 3) } : {}));
  await cluster.sleep(1000);
  await cluster.crash(3);
  Object.assign(cluster.fileOf(3), before);
  cluster.onMigrate = fail;
  await cluster.start(cluster.faulty, 3);
  await cluster.expectServed(1);
});

it("members can go back to a program without a bundle after the first bundle's migration has failed", async () => {
  const cluster = new Shop(3);
  const program = shop(cluster.fileOf) as Machine;
  await cluster.startAll(program, () => ({ bundles: undefined }));
  await cluster.command(1, "add", "first");
  cluster.onMigrate = () => pause(1000).then(fail);
  await cluster.deploy({ ...cluster.faulty, previous: program });
  await cluster.until(() => cluster.told.match(/It had passed its rehearsal/g)?.length === 3);
  expect(cluster.disks.get(1)?.record).not.toContain('"activation"');
  await cluster.stop(1, 2, 3);
  await cluster.startAll(program, () => ({ bundles: undefined }));
  await cluster.expectServed(1);
});

it("a failed migration does not bring back the state from before a resync", async () => {
  const cluster = await found();
  await cluster.stop(1, 2, 3);
  cluster.fileOf(2).lines.push("stray");
  const attempt = vi.spyOn(Rehearsals.prototype, "attempt").mockResolvedValue("failed");
  await cluster.settle(Promise.all(cluster.ids.map((id) => cluster.open(cluster.faulty, id))));
  await cluster.command(1, "add", "second").finally(() => attempt.mockRestore());
  // The rehearsals pass, and the leader does not hear of it.
  cluster.drops = (_from, _to, bytes) => Buffer.from(bytes).includes("passed");
  await cluster.until(() => cluster.runs.size === 3);
  await cluster.settle((cluster.member(1) as unknown as RunningReplica).operations.resync(1, 20_000));
  await cluster.until(() => cluster.told.includes("member 2 now has the state"));
  cluster.drops = () => false;
  await cluster.until(() => cluster.told.match(/It had passed its rehearsal/g)?.length === 3);
  expect(await cluster.queryAll("lines")).toEqual(Array(3).fill(["first", "second"]));
});

/** The agreement of a member whose migration at index 7 has failed in an earlier run. */
function agreementOf(node: object, peers: () => number[], poll: (peer: number) => unknown) {
  const facts = { failedActivations: { 7: "failed" } };
  const after = (_ms: number, wake: () => void) => {
    queueMicrotask(wake);
    return pass;
  };
  const context = {
    record: { facts, update: async (change: object) => Object.assign(facts, change) },
    node,
    peers,
    interpreter: { skipActivation: () => expect.unreachable() },
    runtime: { now: () => 0, after },
    electionTimeout: 1000,
    signal: new AbortController().signal,
  };
  const error = new ActivationError(7, new MigrationError("list", 2, "a bad item"));
  return () => new FailedActivations(context as never, { poll } as never, {} as never).cancel(error);
}

const FAILED = { stateIndex: 6, failedActivations: { 7: "failed" } };

it("an activation that a peer has passed stands after that peer's removal", async () => {
  const peers = [3, 2];
  const node = { status: { leader: 3 }, roles: () => 1 };
  const poll = (peer: number) => (peer === 2 ? { stateIndex: 9 } : FAILED);
  const cancel = agreementOf(node, () => peers, poll);
  expect(await cancel()).toBe(false);
  peers.pop();
  expect(await cancel()).toBe(false);
});

it("a member that joins cancels no activation on the word of its leader alone", async () => {
  const poll = vi.fn().mockReturnValueOnce(FAILED).mockReturnValue({ stateIndex: 9 });
  const node = { status: { leader: 3 }, roles: () => 0 };
  const cancel = agreementOf(node, () => [], poll);
  expect(await cancel()).toBe(false);
});
