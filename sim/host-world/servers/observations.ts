/**
 * The observations of all clients of one cluster, from its bootstrap or its restore on, and the rules that they must
 * satisfy together. Nothing here looks into a server.
 */

import { History, type Value } from "../../checkers/history.js";
import type { ServerContext } from "./context.js";
import { MAX_DRIFT } from "./settings.js";

/** A change of a key. */
export interface Change {
  readonly key: string;
  /** The key's new value; null for a deletion. */
  readonly value: Value;
}

/** A lease, as its owner knows it. Times are ms of virtual time. */
export interface LeaseClaim {
  /** The time before which the lease must not end. */
  until: number;
  /** When a client first saw that the lease had ended. */
  endSeen?: number;
  /** Whether the lease's owner has begun to revoke it. */
  isRevoked?: boolean;
}

export class Observations {
  readonly history = new History();
  /** The values of the keys that clients use, at the cluster's beginning. */
  initial: ReadonlyMap<string, string> = new Map();
  /** The highest revision that a client has seen. */
  revision = 0;
  /** Whether the operator has asked to raise the revision, so that watches may meet a gap. */
  mayHaveGaps = false;
  /** Whether the cluster was lost, so that its clients end. */
  isOver = false;
  /** The changes of each revision, as the first watcher received them. */
  readonly #revisions = new Map<number, readonly Change[]>();
  /** Changes that clients' responses have reported, by revision, until a watcher receives that revision. */
  readonly #expected = new Map<number, Change[]>();
  readonly #leases = new Map<string, LeaseClaim>();
  readonly #holders = new Map<string, LeaseClaim>();

  /** `tag` begins every value that this cluster's clients write. */
  constructor(
    private readonly world: ServerContext,
    readonly tag: string,
  ) {}

  /** Checks that a value that a client has read is this cluster's. The keys of locks have empty values. */
  sawValue(key: string, value: Value): void {
    if (value === null || value === "" || value.startsWith(this.tag)) return;
    this.world.violate("isolation", `cluster ${this.tag} has ${key}=${value}, which was written to the other cluster`);
  }

  /** Checks a response that says that a change belongs to a revision. */
  sawChange(revision: number, change: Change): void {
    this.sawValue(change.key, change.value);
    this.revision = Math.max(this.revision, revision);
    const known = this.#revisions.get(revision);
    if (known === undefined) this.#expected.set(revision, [...(this.#expected.get(revision) ?? []), change]);
    else if (!known.some(({ key, value }) => key === change.key && value === change.value)) {
      const watched = `a watch had ${textOf(known)} at revision ${revision}`;
      this.world.violate("watches", `${watched}, and a response has ${textOf([change])} there`);
    }
  }

  /** Checks a whole revision that a watcher of all keys has received. */
  sawRevision(revision: number, changes: readonly Change[]): void {
    const known = this.#revisions.get(revision) ?? changes;
    if (textOf(known) !== textOf(changes)) {
      this.world.violate(
        "watches",
        `at revision ${revision}, one watch has ${textOf(known)}, another ${textOf(changes)}`,
      );
    }
    this.#revisions.set(revision, known);
    for (const change of [...changes, ...(this.#expected.get(revision) ?? [])]) this.sawChange(revision, change);
    this.#expected.delete(revision);
    for (const { key, value } of changes) if (value === null) this.sawLeaseEnd(key);
  }

  /**
   * Records an acknowledged grant or renewal of a lease, allowing for a leader's clock that is fast.
   * @param key the only key of the lease
   * @param sent when the request was sent
   * @param ttl in seconds
   */
  sawRenewal(key: string, sent: number, ttl: number): LeaseClaim {
    const claim = this.#leases.get(key) ?? { until: 0 };
    this.#leases.set(key, claim);
    claim.until = Math.max(claim.until, sent + Math.floor((ttl * 1000) / (1 + MAX_DRIFT)));
    this.#checkLease(key, claim);
    return claim;
  }

  sawLeaseEnd(key: string): void {
    const claim = this.#leases.get(key);
    if (claim === undefined || claim.isRevoked === true) return;
    if (claim.endSeen === undefined) this.world.probe("leases expired");
    claim.endSeen ??= this.world.milliseconds;
    this.#checkLease(key, claim);
  }

  /** Checks that no other client holds the lock that this one was granted, until its release or its lease's end. */
  acquired(holder: string, lease: LeaseClaim): void {
    const now = this.world.milliseconds;
    const [other] = [...this.#holders].find(([, { until }]) => until > now) ?? [];
    if (other !== undefined && lease.until > now)
      this.world.violate("locks", `${other} and ${holder} both hold the lock`);
    this.#holders.set(holder, lease);
  }

  released(holder: string): void {
    this.#holders.delete(holder);
  }

  #checkLease(key: string, { endSeen, until }: LeaseClaim): void {
    if (endSeen === undefined || endSeen >= until) return;
    this.world.violate("leases", `the lease of ${key} had ended at ${endSeen} ms, and was promised until ${until} ms`);
  }
}

function textOf(changes: readonly Change[]): string {
  return changes.map(({ key, value }) => (value === null ? `delete ${key}` : `${key}=${value}`)).join(", ");
}
