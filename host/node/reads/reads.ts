/**
 * Linearizable reads. All reads of one tick share one ticket of the core and one promise, so any number of them costs
 * one round of heartbeats.
 */

import { ReadKind, Role, StatusCode } from "../../core/abi.js";
import type { NodeContext } from "../context.js";
import { type RaftError, ReadRefusedError } from "../errors.js";
import { errorOf } from "../status-errors.js";

/**
 * How a read is made linearizable. "index": a round of heartbeats confirms the leader (ReadIndex, thesis 6.4). "lease":
 * the leader relies on the time of the last round if its plan has leases and one is valid; otherwise like "index"
 * (thesis 6.4.1).
 */
export type ReadConsistency = "index" | "lease";

interface Batch {
  readonly ticket: number;
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: RaftError) => void;
}

const KINDS = { index: ReadKind.INDEX, lease: ReadKind.LEASE } as const;
const READY = Promise.resolve();
const NEVER = -1;

export class Reads {
  /** Whether a read was resolved in this tick. Its caller has not looked at the machine yet. */
  hasResolved = false;
  readonly #context: NodeContext;
  /** The batches that reads of each kind join in this tick. */
  #indexBatch: Batch | undefined;
  #leaseBatch: Batch | undefined;
  /** The batches that wait for the core to answer or refuse them, in ascending order of their tickets. */
  readonly #waiting: Batch[] = [];
  /** The ms in which the lease was last found valid. The result is reused within that ms, until the next input. */
  #leaseAt = NEVER;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Resolves when the state machine may be read. */
  read(kind: ReadConsistency): Promise<void> {
    const open = kind === "index" ? this.#indexBatch : this.#leaseBatch;
    if (open !== undefined) return open.promise;
    const { core, isBehind } = this.#context;
    const now = this.#context.now();
    // With a lease, the core answers at once, even if the machine lags behind it.
    const usable = isBehind ? "index" : kind;
    if (usable === "lease" && now === this.#leaseAt) return READY;
    const status = this.#context.input(() => core.read(now, KINDS[usable])) ?? StatusCode.STOPPED;
    if (status === StatusCode.READY) {
      this.#leaseAt = now;
      return READY;
    }
    if (status !== StatusCode.OK) return Promise.reject(errorOf(status, core));
    const batch = makeBatch(core.readTicket);
    this.#waiting.push(batch);
    if (kind === "index") this.#indexBatch = batch;
    else this.#leaseBatch = batch;
    return batch.promise;
  }

  /** Whether a lease is valid now, so that the state machine may be read at once. */
  tryLease(): boolean {
    if (this.#context.isBehind) return false;
    const now = this.#context.now();
    if (now === this.#leaseAt) return true;
    const { core, running } = this.#context;
    if (core.plan.leaseDrift === 0 || !running || core.role !== Role.LEADER) return false;
    const status = this.#context.input(() => core.read(now, ReadKind.LEASE));
    if (status === StatusCode.READY) this.#leaseAt = now;
    return status === StatusCode.READY;
  }

  /** Forgets that the lease was valid, because an input or a flush may change that. */
  disturb(): void {
    this.#leaseAt = NEVER;
  }

  /** Closes this tick's batches before a flush, because what the flush emits cannot confirm later reads. */
  endTick(): void {
    this.#indexBatch = undefined;
    this.#leaseBatch = undefined;
    this.hasResolved = false;
  }

  /** Resolves the reads up to this ticket if they were `answered`, or else rejects them. */
  respond(ticket: number, answered: boolean): void {
    while (this.#waiting[0] !== undefined && this.#waiting[0].ticket <= ticket) {
      const batch = this.#waiting.shift();
      this.hasResolved ||= answered;
      if (answered) batch?.resolve();
      else batch?.reject(new ReadRefusedError());
    }
  }

  /** Rejects all waiting reads. */
  abandon(error: RaftError): void {
    this.endTick();
    this.disturb();
    for (const batch of this.#waiting.splice(0)) batch.reject(error);
  }
}

function makeBatch(ticket: number): Batch {
  let resolve: () => void = () => undefined;
  let reject: (error: RaftError) => void = () => undefined;
  const promise = new Promise<void>((onResolve, onReject) => {
    resolve = onResolve;
    reject = onReject;
  });
  return { ticket, promise, resolve, reject };
}
