/** The clients that depend on leases: a lessee, whose lease must never end early, and a contender for a lock. */

import { base64 } from "../api-client.js";
import type { LeaseClaim } from "../observations.js";
import { Workload } from "./workload.js";

/** The TTLs that leases get, in seconds. The longer ones outlast the grace of a new leader. */
const TTLS = [2, 2, 2, 3, 12, 20];
const LOCK_TTL = 15;
const LOCK_NAME = "lock";
/** A late renewal is sent at most this many ms after the lease is due, so that it races with the expiry. */
const MAX_LATENESS_MS = 300;
const MAX_HOLD_MS = 2500;
const MAX_LOCK_WAIT_MS = 2500;

interface Lease {
  readonly id: number;
  /** The only key that is attached to the lease. */
  readonly key: string;
  readonly claim: LeaseClaim;
}

abstract class LeaseHolder extends Workload {
  protected async grant(ttl: number): Promise<Lease | undefined> {
    const id = this.unique();
    const sent = this.world.milliseconds;
    if ((await this.api.etcd("lease/grant", { ID: id, TTL: ttl })) === undefined) {
      await this.api.backOff();
      return undefined;
    }
    const key = `lease/${id}`;
    return { id, key, claim: this.seen.sawRenewal(key, sent, ttl) };
  }

  /** Revokes a lease. Resolves with whether the revocation was acknowledged. */
  protected async revoke({ claim, id }: Lease): Promise<boolean> {
    claim.isRevoked = true;
    return !this.seen.isOver && (await this.api.etcd("lease/revoke", { ID: id })) !== undefined;
  }

  /** Whether a key exists, by a linearizable read; undefined if the read fails. */
  protected async exists(encodedKey: string): Promise<boolean | undefined> {
    const response = this.seen.isOver ? undefined : await this.api.etcd("kv/range", { key: encodedKey });
    return response && (response.kvs ?? []).length > 0;
  }
}

export class LeaseClient extends LeaseHolder {
  protected async operate(): Promise<void> {
    const { api, random, world } = this;
    const ttl = TTLS[random.below(TTLS.length)] as number;
    const lease = await this.grant(ttl);
    if (lease === undefined || !this.isActive) return;
    let renewed = world.milliseconds;
    await api.etcd("kv/put", { key: base64(lease.key), value: base64(this.uniqueValue()), lease: lease.id });
    while (lease.claim.endSeen === undefined && !random.oneIn(10)) {
      const pause = random.oneIn(3) ? random.below(ttl * 1000) : ttl * 1000 + random.below(MAX_LATENESS_MS);
      await this.#sleepUntil(renewed + pause);
      if (!this.isActive) break;
      await this.#renew(lease, ttl);
      renewed = world.milliseconds;
    }
    // Otherwise the lease is abandoned, and has to expire.
    if (random.oneIn(2) && this.isActive) return;
    if (!(await this.revoke(lease))) return;
    world.probe("leases revoked");
    if ((await this.exists(base64(lease.key))) === true)
      world.violate("leases", `${lease.key} outlives its revocation`);
  }

  async #renew({ id, key }: Lease, ttl: number): Promise<void> {
    const sent = this.world.milliseconds;
    const response = await this.api.etcd("lease/keepalive", { ID: id });
    if (response === undefined) return;
    if (Number(response.TTL ?? 0) <= 0) this.seen.sawLeaseEnd(key);
    else {
      this.world.probe("leases renewed");
      this.seen.sawRenewal(key, sent, ttl);
    }
  }

  async #sleepUntil(time: number): Promise<void> {
    const { world } = this;
    while (this.isActive && world.milliseconds < time) await world.sleep(Math.min(1000, time - world.milliseconds));
  }
}

export class LockClient extends LeaseHolder {
  protected async operate(): Promise<void> {
    const lease = await this.grant(LOCK_TTL);
    if (lease === undefined) return;
    const key = await this.#acquire(lease);
    if (key !== undefined) await this.#hold(lease, key);
    await this.revoke(lease);
  }

  /**
   * Acquires the lock. It retries with the same lease, often before the last call has ended at its member.
   * @returns the lock's key, in base64
   */
  async #acquire({ claim, id }: Lease): Promise<string | undefined> {
    const { api, random, world } = this;
    while (this.isActive && world.milliseconds + MAX_HOLD_MS < claim.until) {
      const options = { timeout: 1 + random.below(MAX_LOCK_WAIT_MS >> random.below(4)), lingers: random.oneIn(2) };
      const response = await api.etcd("lock/lock", { name: base64(LOCK_NAME), lease: id }, options);
      if (response?.key !== undefined) return response.key;
      if (random.oneIn(2)) await api.backOff();
    }
    return undefined;
  }

  async #hold({ claim, id }: Lease, key: string): Promise<void> {
    const { api, random, seen, world } = this;
    const holder = `client ${this.id} with lease ${id}`;
    seen.acquired(holder, claim);
    world.probe("locks acquired");
    await world.sleep(random.below(MAX_HOLD_MS >> random.below(3)));
    if ((await this.exists(key)) === false && world.milliseconds < claim.until) {
      world.violate("locks", `${holder} holds the lock, and its key is gone: another client can take the lock`);
    }
    seen.released(holder);
    if (random.oneIn(2) && !seen.isOver) await api.etcd("lock/unlock", { key });
  }
}
