/** Things that happen to a member's computer: another address, lost or damaged files, a wrong program or clock. */

import { snapshotFile, snapshotIndex } from "../../../../host/storage/fs/snapshot-names.js";
import { DIRECTORY } from "../../disk/directory.js";
import { MixUps, OTHER_ID, OTHER_MACHINE } from "../../disk/mix-ups.js";
import { Mount } from "../../disk/mount.js";
import { type LedgerHost, memberOf } from "../host.js";
import { plainLedger } from "../machine.js";
import { damageIndex } from "../sqlite-ledger.js";
import { takeBackup } from "./disasters.js";
import type { Task } from "./task.js";

/** The ms for which a mishap lasts. */
const VISIT_MS = 2000;
const YEAR_MS = 365 * 86_400_000;

/** Restarts one member, or all, at new addresses. Only their own settings change. */
export async function move(task: Task): Promise<void> {
  const { random, world } = task;
  const hosts = random.oneIn(2) ? world.members : [task.pickMember()];
  task.report("move", `members ${hosts.map(({ id }) => id).join(", ")} get new addresses`);
  for (const host of hosts) host.address = `moved:${world.nextItem()}`;
  for (const host of hosts) {
    // The new list names all that move. Nothing else would lead a founder to the members that joined.
    const ids = host.listed && [...new Set([...host.listed, ...hosts].map(({ id }) => id))];
    host.listed = ids?.map((id) => memberOf(world.hosts[id - 1] as LedgerHost));
    host.end("kill");
  }
  world.probe(hosts.length > 1 ? "clusters of replicas moved" : "replicas moved");
}

/**
 * Restarts a member with an empty volume and its old settings.
 * @returns that member, which needs a successor
 */
export async function emptyVolume(task: Task): Promise<LedgerHost | undefined> {
  const host = task.pickMember();
  // A member that lists only itself has nobody to ask.
  if (task.joined.length < 3 || host.listed?.length === 1) return undefined;
  task.report("log-loss", `member ${host.id} returns with an empty volume`);
  host.wipe();
  host.isEmptied = true;
  await task.world.sleep(VISIT_MS);
  host.isLost = true;
  return host;
}

/** Restarts a member with a damaged newest snapshot, so that it falls back on its older one. */
export async function damageSnapshot(task: Task): Promise<void> {
  const { world } = task;
  const host = task.pickMember();
  // The log does not lead up to a snapshot from the leader, so the member takes one of its own.
  const older = host.up?.node.status.snapshotIndex ?? 0;
  const taken = await world.within(VISIT_MS, async () => host.up?.node.snapshot());
  const newest = (taken.kind === "ok" && taken.value?.index) || 0;
  if (world.operator.hasOverlap || older === 0) return;
  host.end("kill");
  host.tool = async (incarnation) => {
    const disk = new Mount(host.volume, incarnation);
    const indexes = disk.list(DIRECTORY).flatMap((name) => snapshotIndex(name) ?? []);
    if (String(indexes.sort((one, other) => one - other)) !== String([older, newest])) return;
    world.log(`the snapshot of member ${host.id} at index ${newest} is damaged`);
    const file = disk.open(snapshotFile(DIRECTORY, newest), "update");
    file.truncate(file.size() >> 1);
    await file.sync();
    file.close();
  };
}

/** Restarts a member with a damaged index in its database, which it must replace before it serves. */
export async function damageDatabase(task: Task): Promise<void> {
  const { world } = task;
  const [{ driver }, host] = [world, task.pickMember()];
  if (driver === undefined || host.tool !== undefined) return;
  const told = host.told.length;
  let isDamaged = false;
  host.end("kill");
  host.tool = async () => {
    isDamaged = damageIndex(driver, host.directory.open());
    world.log(`an index of member ${host.id} is damaged`);
  };
  await task.until(`the start of member ${host.id}`, () => host.up !== undefined || host.state !== "member");
  if (!isDamaged || host.up === undefined) return;
  if (!host.told.includes("store-replaced", told)) world.violate("verdicts", `member ${host.id} keeps a damaged index`);
  world.probe("damaged indexes replaced");
}

/** Stops a member, and gives its directory and its backup to other programs. */
export async function mixUp(task: Task): Promise<void> {
  const { world } = task;
  const host = task.pickMember();
  const taken = await world.within(VISIT_MS, async () => takeBackup(host));
  const { isDurable } = world.settings.replicas;
  const ledger = plainLedger({ version: 1, ...world.traits, drifts: [], isEdited: () => false, onMigrated: undefined });
  const owners = [
    undefined,
    { machine: OTHER_MACHINE.name, isDurable },
    { machine: ledger.name, isDurable: !isDurable },
  ];
  task.report("mix-up", `other programs get the directory and a backup of member ${host.id}`);
  host.end("kill");
  host.tool = async (incarnation) => {
    const mixUps = new MixUps(world, host.volume, { incarnation, fileSystem: new Mount(host.volume, incarnation) });
    await mixUps.startReplica(DIRECTORY, OTHER_MACHINE, host.id);
    await mixUps.startReplica(DIRECTORY, ledger, OTHER_ID);
    await mixUps.recoverAsAnother(DIRECTORY);
    if (taken.kind === "ok" && taken.value !== undefined)
      await mixUps.restore(taken.value.info, taken.value.pieces(), owners);
  };
}

/** Sets the clock of one member a year ahead, or behind, for a while. */
export async function stepClock(task: Task): Promise<void> {
  const { random, world } = task;
  const host = task.pickLeader();
  // Of two clocks, the earlier one counts.
  const isBehind = task.joined.length > 3 && random.oneIn(2);
  if (task.joined.length < 3) return;
  task.report("clock", `the clock of member ${host.id} is a year ${isBehind ? "behind" : "ahead"}`);
  const { skew } = host;
  host.skew = isBehind ? -YEAR_MS : YEAR_MS;
  await task.callers.append(host);
  await world.sleep(VISIT_MS);
  host.skew = skew;
  await world.sleep(VISIT_MS);
}
