/**
 * Stands between a core and its node. It lets effects through, counts them, and closes for good after the one after
 * which the node dies. Later effects reach neither the node's disk nor its network, machine or observer. The core is
 * told that its storage failed, so that its flush ends, and is then dropped. This works on every engine, without
 * unwinding its stack.
 */

import { SnapshotResult, StorageResult } from "../../../host/core/abi.js";
import type { CoreEffects, Region } from "../../engines/core-under-test.js";

/** Kinds of effects: the imports of the core. */
export const EFFECT_KINDS = [
  "hardState",
  "truncate",
  "append",
  "compact",
  "read",
  "send",
  "arm",
  "cancel",
  "apply",
  "readSnapshot",
  "writeSnapshot",
  "reads",
  "event",
] as const satisfies readonly (keyof CoreEffects)[];
export type EffectKind = (typeof EFFECT_KINDS)[number];

/** The index of each kind in EFFECT_KINDS. */
const EffectIndex = {
  hardState: 0,
  truncate: 1,
  append: 2,
  compact: 3,
  read: 4,
  send: 5,
  arm: 6,
  cancel: 7,
  apply: 8,
  readSnapshot: 9,
  writeSnapshot: 10,
  reads: 11,
  event: 12,
} as const satisfies Record<EffectKind, number>;

/** The writes that a node's disk keeps when the node dies. */
export interface Death {
  /** The maximum number of writes in flight that survive; the oldest do. */
  readonly keep: number;
  /** How many entries of the next write survive, if it is an append. */
  readonly torn: number;
}

/** The response to an `apply` effect that did not reach the machine. */
const NOT_APPLIED = -1;
const NONE: Death = { keep: 0, torn: 0 };

export class EffectGate implements CoreEffects {
  /** The kind of the last effect before the latest death, or before the planned one; null if there was none. */
  last: EffectKind | null = null;
  /** The writes that the disk keeps at the planned death. */
  death = NONE;
  /** Effects that may still go through; infinite unless a death is planned. */
  #left = Number.POSITIVE_INFINITY;
  /** Effects that went through, by the index of their kind: they are counted all the time, and needed rarely. */
  readonly #counts = new Float64Array(EFFECT_KINDS.length);

  constructor(readonly to: CoreEffects) {}

  /** Effects that went through since the node was created, by kind. */
  get passed(): Readonly<Record<EffectKind, number>> {
    const counts = EFFECT_KINDS.map((kind, i) => [kind, this.#counts[i] as number] as const);
    return Object.fromEntries(counts) as Record<EffectKind, number>;
  }

  /** Whether the node dies, now that no more effects may go through. */
  get isShut(): boolean {
    return this.#left === 0;
  }

  /** Plans the node's death after `effects` more effects. With 0, it dies before the first effect of its next flush. */
  dieAfter(effects: number, death: Death): void {
    this.#left = effects;
    this.last = null;
    this.death = death;
  }

  /** Cancels the planned death. */
  open(): void {
    this.#left = Number.POSITIVE_INFINITY;
  }

  hardState(term: number, vote: number): number {
    return this.#passes(EffectIndex.hardState) ? this.to.hardState(term, vote) : StorageResult.FAILED;
  }
  truncate(from: number): number {
    return this.#passes(EffectIndex.truncate) ? this.to.truncate(from) : StorageResult.FAILED;
  }
  append(first: number, count: number, lastTerm: number, memory: Region, offset: number, length: number): number {
    return this.#passes(EffectIndex.append)
      ? this.to.append(first, count, lastTerm, memory, offset, length)
      : StorageResult.FAILED;
  }
  compact(index: number): number {
    return this.#passes(EffectIndex.compact) ? this.to.compact(index) : StorageResult.FAILED;
  }
  read(index: number, count: number, memory: Region, offset: number, capacity: number): number {
    return this.#passes(EffectIndex.read) ? this.to.read(index, count, memory, offset, capacity) : StorageResult.FAILED;
  }
  send(to: number, memory: Region, offset: number, length: number, barrier: boolean): void {
    if (this.#passes(EffectIndex.send)) this.to.send(to, memory, offset, length, barrier);
  }
  arm(kind: number, delay: number, jitter: number): void {
    if (this.#passes(EffectIndex.arm)) this.to.arm(kind, delay, jitter);
  }
  cancel(kind: number): void {
    if (this.#passes(EffectIndex.cancel)) this.to.cancel(kind);
  }
  apply(index: number, term: number, memory: Region, offset: number, length: number): number {
    return this.#passes(EffectIndex.apply) ? this.to.apply(index, term, memory, offset, length) : NOT_APPLIED;
  }
  readSnapshot(...chunk: Parameters<CoreEffects["readSnapshot"]>): number {
    return this.#passes(EffectIndex.readSnapshot) ? this.to.readSnapshot(...chunk) : SnapshotResult.FAILED;
  }
  writeSnapshot(...chunk: Parameters<CoreEffects["writeSnapshot"]>): number {
    return this.#passes(EffectIndex.writeSnapshot) ? this.to.writeSnapshot(...chunk) : SnapshotResult.FAILED;
  }
  reads(ticket: number, index: number, answered: boolean): void {
    if (this.#passes(EffectIndex.reads)) this.to.reads(ticket, index, answered);
  }
  event(kind: number, first: number, second: number): void {
    if (this.#passes(EffectIndex.event)) this.to.event(kind, first, second);
  }

  #passes(kind: number): boolean {
    if (this.#left === 0) return false;
    this.#counts[kind] = (this.#counts[kind] as number) + 1;
    if (this.#left < Number.POSITIVE_INFINITY) {
      this.#left--;
      this.last = EFFECT_KINDS[kind] ?? null;
    }
    return true;
  }
}
