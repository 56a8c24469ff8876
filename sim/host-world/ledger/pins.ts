/** The rules on each side of the entries that raise the cluster version. The checker sees each command. */

import { ClusterVersion } from "../../../host/replica/state/cluster-version.js";
import type { AppliedCommand } from "../../../host/replica/state/interpreter.js";
import type { World } from "../kernel/world.js";
import { REFUSE } from "./machine.js";
import { isImported, readStamp, uuidOf } from "./sqlite-ledger.js";

export interface PinnedMember {
  readonly id: number;
  /** Stands for the member's cluster. */
  readonly oracle: object;
  /** The newest cluster version that the member's process offers; undefined for the newest of all. */
  readonly offers: number | undefined;
  /** The cluster version that the member's log has reached. */
  readonly clusterVersion: number | undefined;
  /** Whether the member's own configuration has it. */
  readonly isInCluster: boolean;
  /** The index of the backup from which its cluster was restored. */
  readonly restoredIndex: number | undefined;
}

export class PinChecker {
  /** By cluster and index, the values that a command has drawn. */
  readonly #values = new WeakMap<object, Map<number, string>>();
  /** By id, the entry that has drawn it. A recovered cluster replays the entries of the former one. */
  readonly #owners = new Map<string, string>();

  constructor(private readonly world: Pick<World, "probe" | "violate">) {}

  /**
   * @param db the member's database, if the ledger is in SQLite
   * @param refusedAt see `PlainLedger`; undefined unless the ledger is in memory
   */
  applied(member: PinnedMember, command: AppliedCommand, db: unknown, refusedAt: number | undefined): void {
    const { context, index, outcome } = command;
    const violate = (deed: string) => this.world.violate("pins", `at index ${index}, member ${member.id} ${deed}`);
    const uuid = uuidOf(context());
    const isPinned = uuid !== undefined;
    this.world.probe(isPinned ? "commands with a pin" : "commands before the switch");
    const { clusterVersion = isPinned ? ClusterVersion.PINNED : ClusterVersion.FIRST } = member;
    if (member.isInCluster && (member.offers ?? clusterVersion) < clusterVersion)
      violate("meets rules that its release lacks");
    if (!isPinned && index > (member.restoredIndex ?? index)) violate("runs a restored cluster by the backup's rules");
    if (db !== undefined && isImported(db)) this.world.probe("imports served");
    const stamp = db === undefined ? undefined : readStamp(db, index);
    const hasThrownHalfway = command.name === REFUSE && "error" in outcome && "by" in Object(outcome.error);
    if (db !== undefined && hasThrownHalfway) {
      this.world.probe(isPinned ? "failed commands undone" : "failed commands kept");
      if (isPinned !== (stamp === undefined)) violate(`${isPinned ? "keeps" : "undoes"} half of a command`);
    }
    if (refusedAt !== undefined && member.clusterVersion !== undefined && hasThrownHalfway) {
      const isExact = clusterVersion >= ClusterVersion.EXACT;
      this.world.probe(`failed commands ${isExact ? "undone" : "kept"} in memory`);
      if (isExact === (refusedAt === index)) violate(`${isExact ? "keeps" : "undoes"} half of a command`);
    }
    if (isPinned && stamp !== undefined && Math.round(1000 * Number(stamp.made)) !== Math.floor(context().now))
      violate(`has ${stamp.made} as SQL's time, and ${context().now} as the command's`);
    // Members may differ in whether they skip a command.
    if ("error" in outcome) return;
    const values = this.#values.get(member.oracle) ?? new Map<number, string>();
    const own = `${uuid} and ${stamp?.token}`;
    const first = values.get(index) ?? own;
    this.#values.set(member.oracle, values.set(index, first));
    if (first !== own) violate(`draws ${own}, and it was ${first}`);
    const entry = `${index} at ${context().now}`;
    for (const id of isPinned ? [uuid, stamp?.token ?? uuid] : []) {
      if ((this.#owners.get(id) ?? entry) !== entry) violate(`draws the same id as entry ${this.#owners.get(id)}`);
      this.#owners.set(id, entry);
    }
  }
}
