/** The batching of lease renewals. Clients renew often, so concurrent renewals share a log entry. */

import { yieldTick } from "../../../base/runtime.js";
import type { Lease } from "../../../kv/types.js";
import type { ServerRuntime } from "../../../port/runtime.js";
import type { CallLimits } from "../backend.js";

interface Renewed {
  readonly renewed: readonly Lease[];
  readonly revision: number;
}

interface Batch {
  readonly ids: Set<bigint>;
  readonly callers: CallLimits[];
  readonly done: Promise<Renewed>;
}

/** The maximum number of leases in one entry: it is one step for all members, of about 2 ms. */
const LEASES_PER_ENTRY = 200;

export class Renewals {
  #batch: Batch | undefined;

  constructor(
    private readonly runtime: Pick<ServerRuntime, "nextTurn">,
    private readonly submit: (ids: readonly bigint[], limits: CallLimits) => Promise<Renewed>,
  ) {}

  /** @returns the time to live in seconds, 0 if there is no such lease */
  async renew(id: bigint, limits: CallLimits): Promise<{ readonly ttl: number; readonly revision: number }> {
    const batch = this.#batch ?? this.#open();
    batch.ids.add(id);
    batch.callers.push(limits);
    if (batch.ids.size === LEASES_PER_ENTRY) this.#batch = undefined;
    const { renewed, revision } = await batch.done;
    return { ttl: renewed.find((lease) => lease.id === id)?.ttl ?? 0, revision };
  }

  #open(): Batch {
    const ids = new Set<bigint>();
    const callers: CallLimits[] = [];
    const done = yieldTick(this.runtime).then(() => {
      if (this.#batch === batch) this.#batch = undefined;
      return this.submit([...ids], sharedLimits(callers));
    });
    const batch = { ids, callers, done };
    this.#batch = batch;
    return batch;
  }
}

/** The limits of a shared entry: it is retried while any caller waits, so one that gives up fails no others. */
function sharedLimits(callers: readonly CallLimits[]): CallLimits {
  return {
    deadline: callers.reduce((latest, { deadline }) => Math.max(latest, deadline), Number.NEGATIVE_INFINITY),
    signal: undefined,
    givesUp: () => callers.every(({ givesUp, signal }) => signal?.aborted === true || givesUp?.() === true),
  };
}
