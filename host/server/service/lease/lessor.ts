/**
 * Decides when a lease ends. The leader appends a log entry with the lease and its deadline, which has no effect if
 * the lease was renewed meanwhile. Every node measures the remaining time, from the moment when it applied the entry
 * that granted or renewed the lease. So the next leader can continue, and only monotonic clocks are read.
 *
 * A lease may last longer than its time to live, and never shorter: a new leader gives its clients time to reconnect.
 */

import type { TimeSlicer } from "../../../base/time-slicer.js";
import { KEYS_PER_EXPIRY } from "../../../kv/executor.js";
import type { KeySpace } from "../../../kv/key-space.js";
import { ENDED, type LeaseRecord } from "../../../kv/leases.js";
import type { StoreRequest } from "../../../kv/request.js";
import { LeaseTimers } from "./lease-timers.js";

/** ms between two checks for expired leases. */
export const LEASE_TICK_MS = 250;
/** A new leader ends no lease within this many ms, or within its time to live if that is shorter. */
const GRACE_MS = 30_000;
/** The maximum number of leases that one entry ends, and of keys that it deletes: one step for all members. */
const LEASES_PER_ENTRY = 100;
const KEYS_PER_ENTRY = KEYS_PER_EXPIRY;

export interface LessorOptions {
  readonly space: () => KeySpace;
  /** The latest time stamp in the log, in ms. */
  readonly logTime: () => number;
  /** The time of a monotonic clock, in ms. */
  readonly now: () => number;
  readonly leads: () => boolean;
  readonly propose: (request: StoreRequest) => Promise<unknown>;
  /** For looking at many leases. */
  readonly turns: TimeSlicer;
}

export class Lessor {
  readonly #options: LessorOptions;
  #timers: LeaseTimers;
  #leads = false;
  /** Since when, by this node's clock. */
  #ledSince = 0;
  #isProposing = false;

  constructor(options: LessorOptions) {
    this.#options = options;
    this.#timers = this.#newTimers();
  }

  /** An entry was applied. */
  changed(): void {
    const { leases } = this.#options.space();
    const ids = leases.takeChanged();
    if (ids.length === 0) return;
    const now = this.#options.now();
    for (const id of ids) {
      const lease = leases.get(id);
      if (lease === undefined) this.#timers.delete(id);
      else this.#timers.set(id, lease.deadline === ENDED ? now : now + lease.ttl * 1000);
    }
  }

  /** A snapshot replaced the leases; the log says how much time they have. If there are many, some may end a little later. */
  restored(): void {
    this.#timers = this.#newTimers();
    void this.#takeOver(this.#timers, this.#options.now(), this.#options.logTime());
  }

  /** Seconds that a lease has left, at least 0; undefined if that is not known. */
  left(id: bigint): number | undefined {
    const due = this.#dueOf(id);
    return due === undefined ? undefined : Math.max(0, (due - this.#options.now()) / 1000);
  }

  /** Call this every {@link LEASE_TICK_MS}. */
  async tick(): Promise<void> {
    const { leads, now, propose } = this.#options;
    const led = this.#leads;
    this.#leads = leads();
    // Also while a proposal of an earlier time is under way.
    if (this.#leads && !led) this.#ledSince = now();
    if (!this.#leads || this.#isProposing) return;
    this.#isProposing = true;
    try {
      // An entry ends only some of the leases, and deletes only some of their keys.
      while (leads()) {
        const ended = await this.#findEnded(now());
        if (ended.length === 0) break;
        await propose({ kind: "expire", leases: ended });
      }
    } catch {
      // The next tick tries again.
    } finally {
      this.#isProposing = false;
    }
  }

  /** @param timers are replaced when there is another snapshot */
  async #takeOver(timers: LeaseTimers, now: number, logTime: number): Promise<void> {
    const { space, turns } = this.#options;
    for (const some of space().leases.steps()) {
      for (const { deadline, id } of some) {
        // It may have been renewed meanwhile.
        if (timers.dueOf(id) === undefined) timers.set(id, now + Math.max(0, deadline - logTime));
      }
      if (!turns.hasTime()) await turns.next();
      if (timers !== this.#timers) return;
    }
  }

  /** When a lease expires. Clients could renew nothing while there was no leader. */
  #dueOf(id: bigint): number | undefined {
    const due = this.#timers.dueOf(id);
    const lease = this.#options.space().leases.living(id);
    if (due === undefined || lease === undefined || !this.#leads) return due;
    return Math.max(due, this.#ledSince + Math.min(GRACE_MS, lease.ttl * 1000));
  }

  /** The next leases that have expired, as many as an entry may end. They keep their timers until that is applied. */
  async #findEnded(now: number): Promise<readonly Pick<LeaseRecord, "id" | "deadline">[]> {
    const { space, turns } = this.#options;
    const timers = this.#timers;
    const ended: Pick<LeaseRecord, "id" | "deadline">[] = [];
    let keys = 0;
    let steps = 0;
    for (const ids of timers.ringing(now)) {
      const { leases } = space();
      for (const id of ids) {
        const lease = leases.get(id);
        const due = this.#dueOf(id);
        if (lease === undefined || due === undefined) continue;
        if (due > now) {
          timers.postpone(id, due);
          continue;
        }
        keys += Math.min(leases.countKeys(id), KEYS_PER_ENTRY);
        if (ended.length === LEASES_PER_ENTRY || (ended.length > 0 && keys > KEYS_PER_ENTRY)) return ended;
        ended.push({ id, deadline: lease.deadline });
      }
      if (steps++ > 0 && !turns.hasTime()) await turns.next();
      if (timers !== this.#timers) break;
    }
    return ended;
  }

  #newTimers(): LeaseTimers {
    return new LeaseTimers(this.#options.space().history.log.allocator);
  }
}
