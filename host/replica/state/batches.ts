/** Applies entries in batches that are short enough for heartbeats to continue. */

import { type Durability, isPromise, type MaybePromise, type StateStore } from "../../machine/machine.js";
import { decodeEntry, EntryKind, isActivation, isEntry } from "./entry.js";
import { transact } from "./execution.js";
import type { Interpreter } from "./interpreter.js";

/** The time that the commands of a batch may take in a durable store. */
export const BATCH_MS = 20;
/** The time of a batch in memory, where a longer one would save no transaction. */
const MEMORY_BATCH_MS = 2;
/** The expected time of a command that has not run yet. */
const UNKNOWN_MS = BATCH_MS / 4;
/** With each run of a command, its expected time falls to this share, unless the run took longer. */
const DECAY = 0.5;
/** The most entries of a first transaction, as estimates may be wrong. Later ones may double the one before. */
const FIRST_LENGTH = 32;

export interface QueuedEntry {
  readonly bytes: Uint8Array;
  readonly index: number;
}

export class Batches {
  /** By command, its expected time in ms. */
  readonly #costs = new Map<string, number>();
  #lastLength = 0;

  /** `now` is a clock in ms. */
  constructor(
    private readonly interpreter: Interpreter,
    private readonly store: StateStore,
    private readonly now: () => number,
  ) {}

  /**
   * Applies one batch from the start of a list, and reports its outcomes.
   * @returns its number of entries: at least one
   */
  async apply(entries: readonly QueuedEntry[]): Promise<number> {
    const { durability } = this.store;
    const hasBundles = durability !== undefined && this.interpreter.versions.hasBundles;
    const count = await (hasBundles ? this.#applyInBundle(durability, entries) : this.#applyIn(durability, entries));
    if (this.interpreter.responses?.needsSync === true) await this.interpreter.responses.sync();
    this.interpreter.notify();
    return count;
  }

  /** Applies a batch with bundles, each of which opens the store. It ends at an activation, or at the store's index. */
  async #applyInBundle(durability: Durability, entries: readonly QueuedEntry[]): Promise<number> {
    const { interpreter } = this;
    const { storedIndex } = interpreter;
    const [{ index: first }] = entries as [QueuedEntry];
    const end = entries.findIndex(
      ({ bytes, index }) => isActivation(bytes) || (first <= storedIndex && index > storedIndex),
    );
    await interpreter.openStore(first);
    const count = await this.#applyIn(durability, end < 0 ? entries : entries.slice(0, Math.max(end, 1)));
    await interpreter.openStore();
    return count;
  }

  #applyIn(durability: Durability | undefined, entries: readonly QueuedEntry[]): Promise<number> {
    if (durability === undefined) return this.#applyEach(entries);
    if (durability.isolation === undefined) return this.#applyTogether(entries, durability);
    return entries.length === 1 ? this.#applyEach(entries) : durability.isolation.batch(() => this.#applyEach(entries));
  }

  async #applyEach(entries: readonly QueuedEntry[]): Promise<number> {
    const end = this.now() + (this.store.durability === undefined ? MEMORY_BATCH_MS : BATCH_MS);
    let count = 0;
    for (const { bytes, index } of entries) {
      const applying = this.interpreter.apply(bytes, index);
      if (isPromise(applying)) await applying;
      count++;
      if (this.now() >= end) break;
    }
    return count;
  }

  /** Applies entries in one transaction, which needs its last index first. Earlier commands' times decide that. */
  async #applyTogether(entries: readonly QueuedEntry[], durability: Durability): Promise<number> {
    const stored = entries.filter(({ index }) => index <= this.interpreter.storedIndex);
    if (stored.length > 0) return this.#applyEach(stored);
    const batch: NamedEntry[] = [];
    let expected = 0;
    for (const { bytes, index } of entries.slice(0, Math.max(FIRST_LENGTH, 2 * this.#lastLength))) {
      const { kind, name } = isEntry(bytes) ? decodeEntry(bytes) : { kind: undefined, name: "" };
      if (kind === EntryKind.ACTIVATE) break;
      batch.push({ bytes, index, name });
      expected += this.#costs.get(name) ?? UNKNOWN_MS;
      if (expected >= BATCH_MS) break;
    }
    const last = batch.at(-1);
    // An activation begins its own transaction, which may fail.
    if (last === undefined) return this.#applyEach(entries.slice(0, 1));
    await transact(durability, last.index, () => this.#applyFrom(batch, 0));
    this.#lastLength = batch.length;
    return batch.length;
  }

  /** Applies a batch from a position on. It is synchronous as long as the commands are. */
  #applyFrom(batch: readonly NamedEntry[], start: number): MaybePromise<void> {
    for (let at = start; at < batch.length; at++) {
      const { bytes, index, name } = batch[at] as NamedEntry;
      const begun = this.now();
      const measure = () => this.#costs.set(name, Math.max(this.now() - begun, DECAY * (this.#costs.get(name) ?? 0)));
      const applying = this.interpreter.apply(bytes, index);
      if (isPromise(applying)) return applying.then(measure).then(() => this.#applyFrom(batch, at + 1));
      measure();
    }
  }
}

interface NamedEntry extends QueuedEntry {
  readonly name: string;
}
