/** A lease that is renewed while it is held, and whose holder learns when it may end. */

import { setTimeout as sleep } from "node:timers/promises";
import { reasonOf } from "../../base/fs-errors.js";
import { type ClusterClient, STUBBORN } from "../../client/cluster-client.js";
import { grantLease, renewLease, revokeLease } from "./leases.js";

/** A lease is renewed after this part of its time. If that fails for as long again, it counts as lost. The rest of the
 * time is left to end whatever relies on the lease. */
const PART = 1 / 3;

export class HeldLease {
  /** Resolves with the reason when the lease is lost, or may soon be. */
  readonly lost: Promise<string>;
  /**
   * The lease lasts at least until then, by `performance.now()`: counted from the request, so the cluster ends it
   * later.
   */
  #until: number;
  readonly #released = new AbortController();

  private constructor(
    private readonly client: ClusterClient,
    readonly id: string,
    /** The lease's time to live, in ms. */
    readonly ttl: number,
    askedAt: number,
  ) {
    this.#until = askedAt + ttl;
    this.lost = this.#hold();
  }

  /** @param ttl in seconds */
  static async grant(client: ClusterClient, ttl: number): Promise<HeldLease> {
    let askedAt = performance.now();
    const lease = await grantLease(client, ttl);
    // The retries of the grant count against the lease, and may leave no time for its first renewal.
    if (performance.now() - askedAt > (lease.ttl * 1000 * PART) / 2) {
      askedAt = performance.now();
      await renewLease(client, lease.id);
    }
    return new HeldLease(client, lease.id, lease.ttl * 1000, askedAt);
  }

  /** The ms for which the lease lasts at least. */
  get left(): number {
    return Math.max(0, this.#until - performance.now());
  }

  /**
   * Ends the lease, and deletes its keys.
   * @throws {UsageError} if that cannot be done; then it ends by itself
   */
  async release(): Promise<void> {
    this.#released.abort();
    await revokeLease(this.client, this.id, { within: this.ttl, ...STUBBORN });
  }

  async #hold(): Promise<string> {
    const { signal } = this.#released;
    const part = this.ttl * PART;
    for (;;) {
      // The part counts from the latest request, because its response may have been slow.
      await sleep(Math.max(0, this.left - (this.ttl - part)), undefined, { signal }).catch(() => undefined);
      if (signal.aborted) return "it was released";
      const askedAt = performance.now();
      const within = this.#until - askedAt - part;
      if (within <= 0) return "this process could not renew it in time";
      try {
        await renewLease(this.client, this.id, { within, ...STUBBORN });
      } catch (error) {
        return reasonOf(error);
      }
      this.#until = askedAt + this.ttl;
    }
  }
}
