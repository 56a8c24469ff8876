/** A lease that is renewed while it is held, and whose holder learns when it may end. */

import { reasonOf } from "../../base/fs-errors.js";
import { sleep } from "../../base/runtime.js";
import { type ClusterClient, STUBBORN } from "../../client/cluster-client.js";
import { EVENT_LOOP } from "../../node/runtime.js";
import { grantLease, renewLease, revokeLease } from "./leases.js";

/** A lease is renewed after this part of its time. If that fails for as long again, it counts as lost. The rest of the
 * time is left to end whatever relies on the lease. */
const PART = 1 / 3;
/** With only this part of its time left, a lease is overdue: its holder should have given it up, but has stalled. */
const OVERDUE_PART = 1 / 4;
export const STALLED = "this process could not renew it in time";

export class HeldLease {
  /** Resolves with the reason when the lease is lost, or may soon be. */
  readonly lost: Promise<string>;
  onRenewed: () => void = () => undefined;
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
    return this.#released.signal.aborted ? 0 : Math.max(0, this.#until - performance.now());
  }

  /** The ms until the lease is overdue. No renewal counts after that, because others may have acted on it. */
  get untilOverdue(): number {
    return this.left - this.ttl * OVERDUE_PART;
  }

  /**
   * Ends the lease, and deletes its keys.
   * @throws {UsageError} if that cannot be done; then it ends by itself
   */
  async release(): Promise<void> {
    this.#released.abort();
    await revokeLease(this.client, this.id, { ...STUBBORN, within: this.ttl });
  }

  async #hold(): Promise<string> {
    const { signal } = this.#released;
    const part = this.ttl * PART;
    for (;;) {
      // The part counts from the latest request, because its response may have been slow.
      await sleep(EVENT_LOOP, Math.max(0, this.left - (this.ttl - part)), signal);
      if (signal.aborted) return "it was released";
      const within = this.left - part;
      if (within <= 0) return STALLED;
      const problem = await this.#renew(within);
      if (problem !== undefined) return problem;
    }
  }

  /**
   * Renews the lease. The time limit has a timer of its own, because a client's limits only measure silence.
   * @returns why that has failed; undefined if it has succeeded
   */
  async #renew(within: number): Promise<string | undefined> {
    const askedAt = performance.now();
    const ended = new AbortController();
    const { signal } = ended;
    const renewed = renewLease(this.client, this.id, { ...STUBBORN, within, signal }).then(() => undefined, reasonOf);
    const late = sleep(EVENT_LOOP, within, signal).then(() => "no node has renewed it in time");
    const problem = await Promise.race([renewed, late]);
    ended.abort();
    if (problem !== undefined || this.untilOverdue <= 0) return problem ?? STALLED;
    this.#until = askedAt + this.ttl;
    this.onRenewed();
    return undefined;
  }
}
