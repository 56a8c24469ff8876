/**
 * A client of the store's newer features, for worlds that want one. It writes, keeps a lease alive as well as it can,
 * and watches, on one node after the other. What it receives is compared with the record of all nodes.
 */

import { NO_END } from "../../../host/kv/key-range.js";
import type { KvResult } from "../../../host/kv/machine.js";
import { REQUEST_LEVEL, type StoreRequest } from "../../../host/kv/request.js";
import type { WatchMessage } from "../../../host/server/service/watch/watch-types.js";
import type { Rng } from "../kernel/rng.js";
import type { NodeContext } from "../nodes/context.js";
import { maxDrift } from "../nodes/settings.js";
import type { KvContext } from "./context.js";
import { changeText, type StoreRecord } from "./store-record.js";
import type { StoreSide } from "./store-side.js";
import { bytesOf } from "./values.js";

/** Lifetime of a lease in seconds, and average ms between two renewals. */
const TTL = 3;
const RENEWAL = 400;
/** ms that a request may take, and ms after which a watch checks whether its node still exists. */
const PATIENCE = 1000;
/** Revisions that a compaction keeps, at least. */
const KEPT = 40;

export class StoreClient {
  private readonly world: NodeContext;
  readonly #random: Rng;
  /** The first revision that the watch has not received yet. */
  #next = 2;
  #leases = 0n;
  #values = 0;

  constructor(
    private readonly kv: KvContext,
    private readonly record: StoreRecord,
  ) {
    this.world = kv.world;
    this.#random = kv.world.fork();
  }

  /** What it has not received yet; undefined if it has everything. */
  get lacks(): string | undefined {
    return this.#next > this.record.last
      ? undefined
      : `a watch waits for revision ${this.#next} of ${this.record.last}`;
  }

  /** The client ends with its cluster. */
  get #isCurrent(): boolean {
    return this.kv.current.store === this.record;
  }

  get #isRunning(): boolean {
    return this.world.isRunning && this.#isCurrent;
  }

  get #isServing(): boolean {
    return this.world.isServing && this.#isRunning;
  }

  get #leader(): StoreSide | undefined {
    return this.#isCurrent ? this.kv.processAt({ up: this.world.leader() })?.store : undefined;
  }

  begin(): void {
    const failed = (error: unknown) =>
      this.world.violate("client", error instanceof Error ? `${error.stack}` : `${error}`);
    this.#write().catch(failed);
    this.#watch().catch(failed);
  }

  async #write(): Promise<void> {
    while (this.#isServing && this.#leader?.counts !== true) {
      await this.#ask({ kind: "level", level: REQUEST_LEVEL });
      await this.world.sleep(100);
    }
    while (this.#isServing) {
      this.#leases++;
      await this.#keepLease(this.#leases);
    }
  }

  /** Grants a lease and keeps it alive until it ends, which may happen if no leader answers for too long. */
  async #keepLease(id: bigint): Promise<void> {
    await this.#ask({ kind: "grant", id, ttl: TTL });
    while (this.#isServing) {
      const value = bytesOf(`${++this.#values}`);
      const put = { key: bytesOf(`watched/${this.#random.below(4)}`), value, lease: id };
      if ((await this.#ask({ kind: "put", request: put })) === false) return;
      const sent = this.world.milliseconds;
      const renewed = await this.#ask({ kind: "renew", ids: [id] });
      const store = this.#leader;
      if (renewed === true && store?.hasLease(id) === true) {
        // The leader's clock may be fast.
        const lifetime = (1000 * TTL) / (1 + maxDrift(this.world.settings));
        // A grant makes no revision, so a node at the leader's revision may not have the lease yet.
        this.record.promise(id, sent + Math.floor(lifetime), store.revision + 1);
        this.world.probe("leases renewed");
      }
      if (this.#random.oneIn(8)) await this.#ask({ kind: "compact", revision: Math.max(1, this.record.last - KEPT) });
      if (this.#random.oneIn(40)) await this.world.sleep(2000 * TTL);
      await this.world.sleep(this.#random.below(2 * RENEWAL));
    }
  }

  /** @returns whether it was done; undefined if that is unknown */
  async #ask(request: StoreRequest): Promise<boolean | undefined> {
    const store = this.#leader;
    if (store === undefined) return undefined;
    const outcome = await this.world.within<KvResult>(PATIENCE, () => store.propose(request));
    return outcome.kind === "ok" && outcome.value.kind === "request" ? outcome.value.done : undefined;
  }

  async #watch(): Promise<void> {
    while (this.#isRunning) {
      const up = this.world.hosts.filter(
        (one) => one.generation === this.world.generation && this.kv.processAt(one)?.store?.counts === true,
      );
      const host = up[this.#random.below(Math.max(1, up.length))];
      const running = this.kv.processAt(host);
      if (running?.store === undefined) await this.world.sleep(100);
      else await this.#watchAt(running.store, () => this.kv.processAt(host) === running);
    }
  }

  /** Watches on one node, as long as that is up or the client stays. */
  async #watchAt(store: StoreSide, isUp: () => boolean): Promise<void> {
    const stream = store.watch();
    stream.create({ key: NO_END, end: NO_END, startRevision: this.#next });
    let coming: Promise<WatchMessage | undefined> | undefined;
    for (let left = 5 + this.#random.below(100); left > 0 && isUp() && this.#isRunning; left--) {
      const next = coming ?? stream.next();
      coming = next;
      const outcome = await this.world.within(PATIENCE, () => next);
      if (outcome.kind !== "ok") continue;
      coming = undefined;
      if (outcome.value !== undefined) this.#told(outcome.value);
      if (outcome.value === undefined || outcome.value.kind === "canceled") break;
      // Even a slow reader must not miss anything.
      if (this.#random.oneIn(10) && this.#isServing) await this.world.sleep(this.#random.below(3000));
    }
    stream.close();
  }

  #told(message: WatchMessage): void {
    if (message.kind === "canceled") {
      this.world.probe("watches overtaken by a compaction");
      this.#next = Math.max(this.#next, message.compactRevision ?? 0);
    }
    if (message.kind !== "events") return;
    const last = message.events.at(-1)?.kv.modRevision ?? 0;
    const expected = this.record.changes(this.#next, last);
    const told = message.events.map(({ kind, kv }) => changeText(kind, kv.key, kv.value, kv.modRevision)).join("");
    if (told !== expected) {
      this.world.violate("watches", `from revision ${this.#next} a watch is told ${told}, and should be ${expected}`);
    }
    this.world.probe("events watched");
    this.#next = last + 1;
  }
}
