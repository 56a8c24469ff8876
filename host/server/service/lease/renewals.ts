/** Renewals of leases that arrive at about the same time share a log entry, because clients renew often. */

import type { Lease } from "../../../kv/types.js";
import type { CallOptions } from "../../auth/access-control.js";
import type { ServerRuntime } from "../../environment/runtime.js";

interface Renewed {
  readonly renewed: readonly Lease[];
  readonly revision: number;
}

interface Batch {
  readonly ids: Set<bigint>;
  readonly done: Promise<Renewed>;
}

/** The maximum number of leases in one entry: it is one step for all members, of about 2 ms. */
const LEASES_PER_ENTRY = 200;

export class Renewals {
  #batch: Batch | undefined;

  constructor(
    private readonly runtime: Pick<ServerRuntime, "nextTurn">,
    private readonly submit: (ids: readonly bigint[], options: CallOptions) => Promise<Renewed>,
  ) {}

  /** @returns the time to live in seconds, 0 if there is no such lease */
  async renew(id: bigint, options: CallOptions): Promise<{ readonly ttl: number; readonly revision: number }> {
    const batch = this.#batch ?? this.#open(options);
    batch.ids.add(id);
    if (batch.ids.size === LEASES_PER_ENTRY) this.#batch = undefined;
    const { renewed, revision } = await batch.done;
    return { ttl: renewed.find((lease) => lease.id === id)?.ttl ?? 0, revision };
  }

  #open(options: CallOptions): Batch {
    const ids = new Set<bigint>();
    const done = new Promise<void>((resolve) => this.runtime.nextTurn(resolve)).then(() => {
      if (this.#batch === batch) this.#batch = undefined;
      return this.submit([...ids], options);
    });
    const batch = { ids, done };
    this.#batch = batch;
    return batch;
  }
}
