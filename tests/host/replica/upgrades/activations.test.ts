/** Activations that meet a change of the leader, of the members or of their programs. */

import { afterEach, expect, it, vi } from "vitest";
import {
  defineDurableMachine,
  defineMachine,
  type Machine,
  MemorySnapshotStore,
  sqliteStore,
} from "../../../../host/index.js";
import { Rehearsals } from "../../../../host/replica/upgrades/rehearsals.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { Copies, type Store } from "../copying/copies.js";

afterEach(() => void vi.restoreAllMocks());

/** Version 2, whose migration passes each member's rehearsal, and its activation only where `passes` says so. */
function upgradeOf(cluster: Copies, passes: (id: number) => boolean): Machine {
  const rehearsed = new Set<number>();
  const migrate = ({ id }: Store) => {
    if (rehearsed.has(id) && !passes(id)) throw new Error("a service is unavailable");
    rehearsed.add(id);
  };
  return cluster.shop({ version: 2, previous: cluster.shop(), migrate });
}

it.each(["goes back", "is cut off"])("nothing is activated if a member %s after its rehearsal", async (event) => {
  const cluster = new Copies(3);
  const migrate = vi.fn(async ({ id }: Store) => void (cluster.member(id).isLeader && (await cluster.wait(2000))));
  await cluster.found(cluster.shop(), cluster.shop({ version: 2, previous: cluster.shop(), migrate }));
  await cluster.until(() => migrate.mock.calls.length === 3);
  await cluster.sleep(100);
  const follower = ((await cluster.leader()).id % 3) + 1;
  await (event === "goes back" ? cluster.roll(cluster.shop(), follower) : cluster.isolate(follower));
  await cluster.sleep(5000);
  expect([cluster.versions, cluster.failures]).toEqual([[1, 1, 1], []]);
});

it("a leader does not wait for the rehearsal of entries that it has lost since an earlier term", async () => {
  const cluster = new Copies(3);
  const upgrade = upgradeOf(cluster, () => true);
  const attempt = vi.spyOn(Rehearsals.prototype, "attempt").mockResolvedValue("failed");
  await cluster.found(cluster.shop(), upgrade);
  await cluster.until(() => attempt.mock.calls.length > 0);
  const first = await cluster.leader();
  cluster.drops = (_from, _to, bytes) => Buffer.from(bytes).includes("never committed");
  for (let count = 0; count < 50; count++) first.node.propose(Buffer.from("never committed")).catch(() => undefined);
  attempt.mockRestore();
  await cluster.sleep(300);
  await cluster.isolate(first.id);
  const second = await cluster.leader();
  await cluster.stop(6 - first.id - second.id);
  cluster.isolated.clear();
  await cluster.sleep(1000);
  await cluster.settle(second.node.transfer(first.id));
  await cluster.start(upgrade, 6 - first.id - second.id);
  await cluster.sleep(4000);
  expect(cluster.versions).toEqual([2, 2, 2]);
});

it("no member cancels an activation because of a removal that is not committed", async () => {
  const cluster = new Copies(3);
  const passes = (id: number) =>
    cluster.isolated.size === 0 && !cluster.member(id).isLeader && cluster.isolated.add(id).has(id);
  await cluster.found(cluster.shop(), upgradeOf(cluster, passes));
  await cluster.until(() => cluster.told.includes("Commands wait for its result"));
  const [leader, [passed = 0]] = [await cluster.leader(), cluster.isolated];
  // From the removal on, only the leader's polls arrive.
  cluster.drops = (from, _, bytes) =>
    from === leader.id && leader.node.status.changePending && !Buffer.from(bytes).includes("standing");
  leader.node.removeMember(passed).catch(() => undefined);
  await cluster.until(() => !leader.isLeader);
  expect(cluster.told).toContain("Commands wait until a change of the members is committed");
  cluster.isolated.add(leader.id).delete(passed);
  await cluster.leader();
  await cluster.sleep(1000);
  cluster.drops = () => false;
  cluster.isolated.clear();
  await cluster.sleep(4000);
  expect([cluster.versions, cluster.failures]).toEqual([[2, 2, 2], []]);
});

it.each(["start", "reconnect"])("commands go on if the operator follows the hint to %s a member", async (remedy) => {
  const cluster = new Copies(3);
  const cutOff = (id: number) => {
    if (cluster.isolated.size === 0 && !cluster.member(id).isLeader) cluster.isolated.add(id);
    return false;
  };
  await cluster.found(cluster.shop(), upgradeOf(cluster, cutOff));
  await cluster.until(() => cluster.told.includes("Commands wait for its result"));
  const [leader, [lost = 0]] = [await cluster.leader(), cluster.isolated];
  const other = 6 - leader.id - lost;
  cluster.drops = (from, _, bytes) =>
    from === leader.id && leader.node.status.changePending && !Buffer.from(bytes).includes("standing");
  leader.node.removeMember(lost).catch(() => undefined);
  await cluster.until(() => cluster.told.includes("start or reconnect the unreachable members"));
  if (remedy === "start") await cluster.crash(other).then(() => cluster.start(cluster.shop(), other));
  cluster.drops = () => false;
  await cluster.command(leader.id, "add", "second");
  expect(await cluster.linesOf(other)).toEqual(["first", "second"]);
});

it.each(["passed", "copied"])("the only member that has %s a migration leaves once a peer has it", async (way) => {
  const cluster = new Copies(3);
  const rehearsed = new Set<number>();
  let failures = 0;
  const migrate = async ({ id }: Store) => {
    if (!rehearsed.has(id) || cluster.member(id).isLeader) return void rehearsed.add(id);
    if (failures++ > 0 || way === "passed") await cluster.wait(4000);
    throw new Error("a service has timed out");
  };
  const previous = cluster.shop();
  const commands = { ...previous.commands, append: previous.commands["add"] };
  await cluster.found(previous, cluster.shop({ version: 2, previous, migrate, commands }));
  await cluster.until(() => failures === 2);
  const leader = await cluster.leader();
  await cluster.command(leader.id, "append", "acknowledged");
  const copier = () => Number(/member (\d) takes the state/.exec(cluster.told)?.[1]);
  const leavers = way === "passed" ? [leader.id] : [leader.id, await cluster.until(copier)];
  for (const id of leavers) await cluster.settle(cluster.member(id).leave({ timeout: 10_000 }));
  await cluster.sleep(5000);
  const remaining = cluster.ids.find((id) => !leavers.includes(id)) ?? 0;
  expect(await cluster.linesOf(remaining)).toEqual(["first", "acknowledged"]);
});

it("a member whose migration fails while it joins takes a state before it knows the members", async () => {
  const cluster = new Copies(2);
  const commands = { add: (lines: string[], line: string) => lines.push(line) };
  const previous = defineMachine({ name: "list", initial: (): string[] => [], commands }) as Machine;
  const upgrade = { ...previous, version: 2, previous, migrate: () => ["migrated"] };
  await cluster.startAll(previous);
  // Without a snapshot, a new member runs the whole log.
  await cluster.crash(1, 2);
  await cluster.startAll(upgrade);
  await cluster.until(() => !cluster.versions.includes(1));
  // The log then takes several messages, and the one that adds the member is held up.
  for (let count = 0; count < 3; count++) await cluster.command(1, "add", "x".repeat(100_000));
  cluster.drops = (_from, to, bytes) => to === 3 && Buffer.from(bytes).includes("virtual:3");
  const joining = cluster.open({ ...upgrade, migrate: () => expect.unreachable("no service") }, 3, { contact: 1 });
  await cluster.sleep(1000);
  expect(cluster.told).toContain("member 3 takes the state");
  cluster.drops = () => false;
  await cluster.settle(joining);
  expect(await cluster.command(3, "add", "later")).toBe(5);
  expect([cluster.versions, cluster.failures]).toEqual([[2, 2, 2], []]);
});

it("a member that has copied the result of its failed migration does not hold up a withdrawn command", async () => {
  const cluster = new Copies(3);
  const upgrade = upgradeOf(cluster, (id) => id !== 1);
  await cluster.found(cluster.shop(), upgrade);
  await cluster.until(() => cluster.told.includes("member 1 takes the state") && !cluster.versions.includes(1));
  await cluster.roll({ ...upgrade, commands: {} }, 3);
  await cluster.until(() => cluster.told.includes("has withdrawn"));
  await cluster.roll(upgrade, 3);
  expect(await cluster.command(1, "add", "later")).toBe("later");
});

it("a member that has copied the result of its failed migration does not hold up the next version", async () => {
  const cluster = new Copies(3);
  const previous = upgradeOf(cluster, (id) => id !== 3);
  const next = cluster.shop({ version: 3, previous, migrate() {} });
  await cluster.found(cluster.shop());
  await cluster.roll(next, 3);
  await cluster.roll(previous, 1, 2);
  if ((await cluster.leader()).id === 3) await cluster.settle(cluster.member(3).node.transfer(1));
  await cluster.until(() => cluster.told.includes("member 3 takes the state") && !cluster.versions.includes(1));
  await cluster.roll(next, 1, 2);
  await cluster.sleep(3000);
  expect(cluster.versions).toEqual([3, 3, 3]);
});

it("a copied state outlasts its source, although its first snapshot has failed", async () => {
  const cluster = new Copies(2);
  const commands = { add: (lines: string[], line: string) => lines.push(line) };
  const previous = defineMachine({ name: "list", initial: (): string[] => [], commands }) as Machine;
  const migrate = vi.fn((lines: unknown) => lines);
  await cluster.startAll(previous);
  await cluster.crash(1, 2);
  const writer = { write: () => Promise.reject(new Error("the disk is full")), abort() {} };
  vi.spyOn(MemorySnapshotStore.prototype, "begin").mockReturnValueOnce(writer as never);
  const fails = vi.fn((_: unknown): unknown => expect.unreachable("no service")).mockImplementationOnce(migrate);
  const upgrade = { ...previous, version: 2, previous, migrate: fails };
  await cluster.settle(Promise.all([cluster.open({ ...upgrade, migrate }, 1), cluster.open(upgrade, 2)]));
  await cluster.until(() => cluster.told.includes("the disk is full"));
  await cluster.command(2, "add", "first");
  await cluster.settle(cluster.member(1).leave());
  await cluster.sleep(1000);
  await cluster.crash(2);
  await cluster.start(upgrade, 2);
  expect(await cluster.command(2, "add", "second")).toBe(2);
});

it("a query of previous that fails just before the activation is not held against the new version", async (test) => {
  test.skip(...WITHOUT_SQLITE);
  const cluster = new Copies(2);
  const read = (db: Database, ms: number) => cluster.wait(ms).then(() => db.prepare("SELECT b FROM notes").all());
  const initial = (db: Database) => void db.exec("CREATE TABLE notes (a)");
  const migrate = (db: Database) => void db.exec("ALTER TABLE notes ADD b");
  const notes = { name: "notes", ...sqliteStore(openDatabase), initial, commands: {}, queries: { read } };
  const previous = defineDurableMachine(notes);
  const attempt = vi.spyOn(Rehearsals.prototype, "attempt").mockResolvedValue("failed");
  await cluster.startAll(previous);
  await cluster.stop(1, 2);
  const [, follower] = await cluster.startAll(defineDurableMachine({ ...notes, version: 2, previous, migrate }));
  await cluster.until(() => attempt.mock.calls.length > 0);
  await expect(cluster.settle(follower.queries.read(1))).rejects.toThrow("no such column");
  await cluster.until(() => cluster.told.includes("previous (version 1) uses"));
  attempt.mockResolvedValue("passed");
  await expect(cluster.settle(follower.queries.read(2000))).rejects.toThrow("no such column");
  await cluster.sleep(2000);
  expect([follower.version, follower.unreadyReason]).toEqual([2, undefined]);
});
