/**
 * Watches and leases of a node in the host world: the production code (host/server/service) on its virtual clock,
 * together with its usual state machine.
 */

import { MemoryBudget } from "../../../host/base/memory-budget.js";
import { TimeSlicer } from "../../../host/base/time-slicer.js";
import type { KvMachine, KvResult } from "../../../host/kv/machine.js";
import { encodeRequest, type StoreRequest } from "../../../host/kv/request.js";
import { LEASE_TICK_MS, Lessor } from "../../../host/server/service/lease/lessor.js";
import { WatchHub } from "../../../host/server/service/watch/watch-hub.js";
import { KeyWatchStream } from "../../../host/server/service/watch/watch-stream.js";
import { encodeEnvelope } from "../../../host/session/envelope.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { StoreRecord } from "./store-record.js";

export interface StoreSideOptions {
  readonly incarnation: Incarnation;
  readonly kv: KvMachine;
  readonly record: StoreRecord;
  /** The clock for requests' time stamps, in ms. */
  readonly time: () => number;
  readonly leads: () => boolean;
  readonly propose: (command: Uint8Array) => Promise<KvResult>;
}

export class StoreSide {
  readonly #options: StoreSideOptions;
  readonly #hub: WatchHub;
  readonly #turns: TimeSlicer;
  readonly #leases: Lessor;

  constructor(options: StoreSideOptions) {
    const { kv, leads, incarnation, record } = options;
    this.#options = options;
    const space = () => kv.space;
    const later = (action: () => void) => incarnation.nextTurn(action);
    const now = () => incarnation.timers.now();
    this.#turns = new TimeSlicer(later);
    this.#hub = new WatchHub({ space, later, next: later });
    this.#leases = new Lessor({
      space,
      now,
      hasLeader: () => true,
      leaderTerm: () => Number(leads()),
      turns: this.#turns,
      propose: (request) => this.propose(request),
    });
    kv.listen({
      awaits: () => false,
      answer: () => undefined,
      changed: () => {
        if (!incarnation.alive) return;
        record.look(incarnation.id, kv.space);
        this.#hub.changed();
        this.#leases.changed();
      },
      restored: () => {
        if (incarnation.alive && !kv.space.isVacant) record.look(incarnation.id, kv.space);
        this.#hub.restored();
        this.#leases.restored();
      },
    });
    this.#tick();
  }

  /** Whether the log says that all members understand requests. */
  get counts(): boolean {
    return this.#options.kv.space.counts;
  }

  /** The latest revision on this node. */
  get revision(): number {
    return this.#options.kv.space.revision;
  }

  /** Whether this node has a lease that has not ended. */
  hasLease(id: bigint): boolean {
    return this.#options.kv.space.leases.living(id) !== undefined;
  }

  /** Rejects if this node is not the leader. */
  propose(request: StoreRequest): Promise<KvResult> {
    const { propose, time } = this.#options;
    const command = encodeRequest(request, { node: 0, number: 0 });
    return propose(encodeEnvelope({ kind: "plain", time: time(), command }));
  }

  watch(): KeyWatchStream {
    return new KeyWatchStream({
      hub: this.#hub,
      runtime: { turns: this.#turns, after: () => () => undefined },
      budget: new MemoryBudget(),
      space: () => this.#options.kv.space,
      header: (revision) => ({ member: this.#options.incarnation.id, revision, term: 0 }),
      objection: () => undefined,
      allow: () => ({ revision: 0, identity: { kind: "node" } }),
      forbids: () => undefined,
      onClose: () => undefined,
    });
  }

  #tick(): void {
    this.#options.incarnation.after(LEASE_TICK_MS, () => {
      void this.#leases.tick();
      this.#tick();
    });
  }
}
