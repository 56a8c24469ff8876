/**
 * The operator founds a new cluster, from one member's directory or from a backup. The other members were only out of
 * reach: they return later, as the cluster that they were.
 */

import { concat } from "../../../../host/base/bytes.js";
import { StoppedMember } from "../../../../host/recovery/stopped-member.js";
import type { BackupContents } from "../../../../host/replica/parts.js";
import { EntryKind, encodeEntry } from "../../../../host/replica/state/entry.js";
import type { IndexRange } from "../../../../host/traits/repair.js";
import { DIRECTORY } from "../../disk/directory.js";
import { damageEntry } from "../../disk/log-damage.js";
import { Mount } from "../../disk/mount.js";
import { type LedgerHost, memberOf } from "../host.js";
import { Oracle } from "../oracle.js";
import type { Task } from "./task.js";

/** The ms for which the members of the former cluster run again. It is also the time limit of a backup. */
const VISIT_MS = 1500;
/** ms after which no message of the old cluster is in flight. With TCP, they end with their connections. */
const DRAIN_MS = 6500;
/** The length of the beginning of a log entry, up to and including its kind. */
const ENTRY_PREFIX_BYTES = 3;
const ROTTING_KINDS = [EntryKind.REGISTER, EntryKind.COMMAND, EntryKind.COMMAND, EntryKind.ACTIVATE];
/** The kinds of entries that a disaster may damage in a world with a client over HTTP. */
const ROTTING_APPLICATION_KINDS = [
  ...ROTTING_KINDS,
  EntryKind.CLIENT_SESSION,
  EntryKind.CLIENT_SESSION,
  EntryKind.CLIENT_SESSION,
  EntryKind.CLIENT_COMMAND,
  EntryKind.CLUSTER_VERSION,
];

export class Disasters {
  constructor(
    private readonly task: Task,
    /** Resolves when all members are ready, and know each other. */
    private readonly settled: () => Promise<void>,
  ) {}

  /** Recovers the cluster from one member, which must keep all it had applied, but for entries reported as lost. */
  async recover(survivor: LedgerHost): Promise<void> {
    const { random, world } = this.task;
    const old = world.oracle;
    await world.sleep(random.below(VISIT_MS));
    const { applied = 0, durable = 0 } = survivor.up?.node.status ?? {};
    this.task.report("disaster", `a cluster is recovered from member ${survivor.id}`);
    let end = Math.min(applied, durable);
    const dropped: IndexRange[] = [];
    await this.#found([survivor], [], () => {
      const isDamaged = !random.oneIn(3) && this.#damageEntry(survivor);
      survivor.mayBeAhead = true;
      survivor.tool = async (process) => {
        const fileSystem = new Mount(survivor.volume, process);
        const stopped = new StoppedMember({
          id: survivor.id,
          directory: DIRECTORY,
          fileSystem,
          random: () => process.random(),
          acceptsLoss: true,
        });
        const { lastIndex, loss } = await stopped.read();
        if (isDamaged) {
          end = Math.min(end, lastIndex);
          dropped.push(...(loss?.dropped ?? []));
        }
        await stopped.write([memberOf(survivor)]);
        stopped.release();
        world.oracle.rewrittenUpTo = dropped.length > 0 ? lastIndex : old.rewrittenUpTo;
        const isDropped = (index: number) => dropped.some(({ first, last }) => index >= first && index <= last);
        for (const item of old.itemsAt((index) => index <= end && !isDropped(index)))
          world.oracle.promised.set(item, 0);
        for (const item of old.itemsAt(isDropped)) world.oracle.dropped.add(item);
        world.probe(dropped.length > 0 ? "replicas recovered with a loss" : "replicas recovered");
      };
    });
  }

  /** Has some members restore a backup under their old ids and addresses. All may then do so again, after a slip. */
  async restore(source: LedgerHost): Promise<void> {
    const { random, world } = this.task;
    const promised = [...world.oracle.promised.keys()];
    const taken = await world.within(VISIT_MS, async () => takeBackup(source));
    const backup = taken.kind === "ok" ? taken.value : undefined;
    if (backup === undefined) return;
    await world.sleep(random.below(VISIT_MS));
    const founders = world.members.slice(random.below(world.members.length));
    this.task.report("disaster", `${founders.length} members restore a backup of index ${backup.info.index}`);
    const prepare = (hosts: readonly LedgerHost[]) => {
      for (const host of hosts) {
        host.wipe();
        host.listed = founders.map(memberOf);
        host.backup = backup;
      }
    };
    await this.#found(founders, promised, () => prepare(founders));
    world.probe("replicas restored");
    if (founders.length < 3 || founders.length < world.members.length) return;
    await this.settled();
    const terms = () => founders.flatMap(({ up }) => (up?.isLeader ? [up.node.term] : []));
    const lastToken = Math.max(...terms());
    await this.#stopAll([], promised);
    prepare(founders);
    await this.#slip(founders);
    prepare(founders);
    start(founders, "member");
    await this.settled();
    const repeated = terms().find((term) => term <= lastToken);
    if (repeated !== undefined)
      world.violate("fencing", `a leader has token ${repeated} after a second restore, and ${lastToken} was given out`);
    world.probe("backups restored twice");
  }

  /**
   * Starts empty members that must create no cluster: all but one, with or without `restore`, as when their volumes are
   * not mounted. Or all, and one of them has a shorter list.
   */
  async #slip(hosts: readonly LedgerHost[]): Promise<void> {
    const { random, world } = this.task;
    const slip = random.pick(["a missing member", "a missing member of a restore", "lists that differ"]);
    const [odd, ...others] = hosts as [LedgerHost, ...LedgerHost[]];
    if (slip !== "a missing member of a restore") for (const host of hosts) host.backup = undefined;
    odd.listed = odd.listed?.slice(0, -1);
    start(slip === "lists that differ" ? hosts : others, "member");
    await world.sleep(2 * VISIT_MS);
    const active = hosts.find(({ up }) => up?.operations["context"].transport.isOpen);
    if (active !== undefined) world.violate("bootstrap", `member ${active.id} takes part in spite of ${slip}`);
    world.probe(`first starts with ${slip}`);
    for (const host of hosts) host.retire();
    await world.sleep(DRAIN_MS);
  }

  /** Founds a new cluster on these members. `prepare` is called while all members are stopped. */
  async #found(founders: readonly LedgerHost[], inherited: readonly number[], prepare: () => void): Promise<void> {
    const { random, world } = this.task;
    const former = world.members.filter((host) => !founders.includes(host));
    await this.#stopAll(former, inherited);
    prepare();
    // A founder may have to replay its log, so it gets the code that wrote it.
    for (const { drifts } of founders) drifts.length = 0;
    for (const host of founders) host.isEarlier = false;
    start(founders, "member");
    await world.sleep(random.below(VISIT_MS));
    start(former, "former");
    await world.sleep(VISIT_MS);
    for (const _ of former) {
      const joiner = world.addHost();
      joiner.boot();
      await this.task.until(`member ${joiner.id} to join`, () => joiner.hasJoined);
    }
    for (const host of former) host.retire();
  }

  /** Ends the present cluster. Only the former members keep its oracle. */
  async #stopAll(former: readonly LedgerHost[], inherited: readonly number[]): Promise<void> {
    const { world } = this.task;
    for (const host of former) host.formerOracle = world.oracle;
    for (const host of world.members) host.retire();
    await world.sleep(DRAIN_MS);
    world.oracle = new Oracle(world, inherited);
  }

  /** Damages a log entry of a randomly drawn kind. Returns whether the log had one. */
  #damageEntry({ volume }: LedgerHost): boolean {
    const { random, world } = this.task;
    const kinds = world.settings.replicas.isApplication === true ? ROTTING_APPLICATION_KINDS : ROTTING_KINDS;
    const entry = encodeEntry(kinds[random.below(kinds.length)] as number, new Uint8Array(0));
    return damageEntry(volume, DIRECTORY, entry.subarray(0, ENTRY_PREFIX_BYTES), random);
  }
}

function start(hosts: readonly LedgerHost[], state: LedgerHost["state"]): void {
  for (const host of hosts) {
    host.state = state;
    host.boot();
  }
}

export function takeBackup({ up }: LedgerHost): Promise<BackupContents> | undefined {
  return up?.operations.backup(async ({ index, term }, stream) => {
    const parts: Uint8Array[] = [];
    for await (const piece of stream) parts.push(piece);
    const contents = concat(parts);
    return {
      name: "backup",
      info: { index, term, bytes: contents.length },
      *pieces() {
        yield contents;
      },
      close: () => undefined,
    };
  });
}
