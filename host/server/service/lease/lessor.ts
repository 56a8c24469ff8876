/**
 * The lessor, which alone decides when a lease expires.
 *
 * Each node measures every lease on its own monotonic clock, from when it applied the last renewal or loaded the state. Nothing in the
 * log shortens that time. When the leader has seen the whole time pass, it appends an entry that names the lease and that renewal. The
 * entry is never forwarded, so it takes effect only if it is committed as this leader appended it, and only if no renewal came first.
 *
 * A new leader gives clients a grace to find it. Elections do not repeat the grace: it is counted over all leaders.
 */

import type { TimeSlicer } from "../../../base/time-slicer.js";
import type { KeySpace } from "../../../kv/key-space.js";
import { ENDED, type LeaseRecord } from "../../../kv/leases.js";
import type { StoreRequest } from "../../../kv/request.js";
import { LeaseTimers } from "./lease-timers.js";

/** ms between two checks for expired leases. */
export const LEASE_TICK_MS = 250;
/** The grace period: a lease renewed under an earlier leader ends only after this many ms with a leader. */
export const GRACE_MS = 5000;
const GRACE_TICKS = GRACE_MS / LEASE_TICK_MS;
/** ms after which a lease in its grace is checked again. */
const RECHECK_MS = 1000;
/** The maximum number of leases that one entry expires, and the number of keys at which it takes no more leases. */
const LEASES_PER_ENTRY = 100;
const KEYS_PER_ENTRY = 1000;

export interface LessorOptions {
  readonly space: () => KeySpace;
  /** The time of a monotonic clock, in ms. */
  readonly now: () => number;
  /** Whether this node knows a leader. */
  readonly hasLeader: () => boolean;
  /** The term in which this node leads; 0 if it does not. */
  readonly leaderTerm: () => number;
  /** Appends a request to this node's own log. Rejects if the node does not lead. */
  readonly propose: (request: StoreRequest) => Promise<unknown>;
  /** Spreads a scan of many leases over several ticks. */
  readonly slicer: TimeSlicer;
}

type Expiry = Pick<LeaseRecord, "id" | "renewal">;

export class Lessor {
  readonly #options: LessorOptions;
  #timers: LeaseTimers;
  /** The term in which this node leads, and since when. */
  #term = 0;
  #ledSince = 0;
  /** The times of the latest ticks at which there was a leader: together they span the grace. */
  readonly #ledTicks: number[] = [];
  #isProposing = false;

  constructor(options: LessorOptions) {
    this.#options = options;
    this.#timers = this.#newTimers();
  }

  /** Updates the timers of the changed leases. Call this after an entry was applied. */
  changed(): void {
    const { leases } = this.#options.space();
    const ids = leases.takeChanged();
    if (ids.length === 0) return;
    this.#leads();
    const now = this.#options.now();
    for (const id of ids) {
      const lease = leases.get(id);
      if (lease === undefined) this.#timers.delete(id);
      else this.#timers.set(id, dueOf(lease, now));
    }
  }

  /** Call this when a snapshot replaced the leases. It has no renewal times, so each lease gets its full TTL. */
  restored(): void {
    this.#timers = this.#newTimers();
    void this.#load(this.#timers, this.#options.now());
  }

  /** Seconds that a lease has left on this node's clock, at least 0; undefined if that is not known. */
  left(id: bigint): number | undefined {
    const due = this.#timers.dueOf(id);
    return due === undefined ? undefined : Math.max(0, (due - this.#options.now()) / 1000);
  }

  /** Proposes the expiry of overdue leases, if this node leads. Call this every {@link LEASE_TICK_MS}. */
  async tick(): Promise<void> {
    const { hasLeader, now, propose } = this.#options;
    if (hasLeader() && this.#ledTicks.push(now()) > GRACE_TICKS + 1) this.#ledTicks.shift();
    if (!this.#leads() || this.#isProposing) return;
    this.#isProposing = true;
    try {
      const term = this.#term;
      while (this.#options.leaderTerm() === term) {
        const leases = await this.#findExpired(now());
        if (leases.length === 0 || this.#options.leaderTerm() !== term) break;
        await propose({ kind: "expire", leases });
      }
    } catch {
      // The next tick tries again.
    } finally {
      this.#isProposing = false;
    }
  }

  /** Whether this node leads. Notes when that began. */
  #leads(): boolean {
    const term = this.#options.leaderTerm();
    if (term !== this.#term) this.#ledSince = this.#options.now();
    this.#term = term;
    return term !== 0;
  }

  /** @param timers are replaced when there is another snapshot */
  async #load(timers: LeaseTimers, now: number): Promise<void> {
    const { space, slicer } = this.#options;
    for (const some of space().leases.steps()) {
      for (const lease of some) {
        // It may have been renewed meanwhile.
        if (timers.dueOf(lease.id) === undefined) timers.set(lease.id, dueOf(lease, now));
      }
      if (!slicer.hasTime()) await slicer.next();
      if (timers !== this.#timers) return;
    }
  }

  /** Whether the client of an overdue lease may still be looking for the leader. */
  #isInGrace({ renewal, ttl }: LeaseRecord, due: number, now: number): boolean {
    const isRenewedHere = due >= this.#ledSince + ttl * 1000;
    if (renewal === ENDED || isRenewedHere || now >= this.#ledSince + GRACE_MS) return false;
    return this.#ledTicks.length <= GRACE_TICKS || due > (this.#ledTicks[0] ?? 0);
  }

  /** The next leases that have expired, as many as an entry may end. They keep their timers until that is applied. */
  async #findExpired(now: number): Promise<readonly Expiry[]> {
    const { space, slicer } = this.#options;
    const timers = this.#timers;
    const expired: Expiry[] = [];
    let keys = 0;
    let steps = 0;
    for (const ids of timers.ringing(now)) {
      const { leases } = space();
      for (const id of ids) {
        const lease = leases.get(id);
        const due = timers.dueOf(id);
        if (lease === undefined || due === undefined) continue;
        if (due > now || this.#isInGrace(lease, due, now)) {
          timers.postpone(id, due > now ? due : now + RECHECK_MS);
          continue;
        }
        keys += leases.countKeys(id);
        if (expired.length === LEASES_PER_ENTRY || (expired.length > 0 && keys > KEYS_PER_ENTRY)) return expired;
        expired.push({ id, renewal: lease.renewal });
      }
      if (steps++ > 0 && !slicer.hasTime()) await slicer.next();
      if (timers !== this.#timers) break;
    }
    return expired;
  }

  #newTimers(): LeaseTimers {
    return new LeaseTimers(this.#options.space().history.log.allocator);
  }
}

/** When a lease expires whose TTL begins at `start`. */
function dueOf({ renewal, ttl }: LeaseRecord, start: number): number {
  return renewal === ENDED ? start : start + ttl * 1000;
}
