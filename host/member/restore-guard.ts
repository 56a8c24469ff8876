/**
 * Guards a restored member while its identity is provisional (transport/cluster-identity.ts). Its peers may have been started without the
 * backup, with another one, or on their old directories. The roster reports what it learns of them.
 */

import type { NodeId } from "../traits/transport.js";
import { identitiesMatch, isIdentityMismatch, isProvisional, NO_IDENTITY } from "../transport/cluster-identity.js";
import type { ClusterContext } from "./context.js";
import type { Storages } from "./storage-ids.js";

export const RESTORE_HINT =
  "stop all members, then start each with an empty directory, the same members and the same file as restore";

/** A restored member has found that a majority of its peers belong to another cluster. */
export class ForeignMajorityError extends Error {
  override readonly name = "ForeignMajorityError";
  constructor(id: NodeId, foreign: readonly NodeId[]) {
    const others = foreign.length === 1 ? `member ${foreign[0]} runs` : `members ${foreign.join(", ")} run`;
    super(
      `member ${id} has restored a backup, but ${others} another cluster, which may serve clients without that state. To keep that ` +
        "cluster, let this member join it under a new id, with an empty directory and without restore. " +
        `To go back to the backup, ${RESTORE_HINT}`,
    );
  }
}

export class RestoreGuard {
  /** The peers that belonged to another cluster at the last contact. */
  readonly #foreign = new Set<NodeId>();

  constructor(
    private readonly context: Pick<ClusterContext, "id" | "record">,
    readonly identity: () => bigint = () => NO_IDENTITY,
  ) {}

  get isActive(): boolean {
    return isProvisional(this.identity());
  }

  unreachable(peer: NodeId, reason: string | undefined): void {
    this.#note(peer, isIdentityMismatch(reason));
  }

  /** Whether a peer's response counts. A peer with another directory than before is of another restore, or has lost its data. */
  accepts(peer: NodeId, storages: Storages, identity = NO_IDENTITY): boolean {
    const [known, given] = [this.context.record.facts.storages[peer], storages[peer]];
    const isReplaced = known !== undefined && given !== undefined && known !== given;
    this.#note(peer, isReplaced || !identitiesMatch(this.identity(), identity));
    return !this.#foreign.has(peer);
  }

  /** Throws a {@link ForeignMajorityError} if so many peers are of another cluster that no majority is left. */
  check(peers: readonly NodeId[]): void {
    const foreign = peers.filter((peer) => this.#foreign.has(peer));
    if (this.isActive && 2 * foreign.length > peers.length) throw new ForeignMajorityError(this.context.id, foreign);
  }

  #note(peer: NodeId, isForeign: boolean): void {
    if (isForeign && this.isActive) this.#foreign.add(peer);
    else this.#foreign.delete(peer);
  }
}
