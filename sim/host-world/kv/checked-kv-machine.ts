/**
 * The key-value machine with checks of its values: each is set only once. Its modIndex never changes, but a command
 * that is applied twice would set it twice.
 */

import type { KvEntry, KvMachine, KvResult } from "../../../host/kv/machine.js";
import { WholeSnapshot } from "../../../host/session/snapshot-reader.js";
import type { AppliesInSteps, MakesRoom, SnapshotSink } from "../../../host/traits/machine.js";
import { AppliedLog } from "../nodes/applied-log.js";
import { CheckedMachine } from "../nodes/checked-machine.js";

/** The applied log, with the values that its commands set. */
export class KvAppliedLog extends AppliedLog {
  /** The index and the key at which each value was set. */
  readonly #setAt = new Map<string, { readonly key: string; readonly index: number }>();
  /** The values of each key in order, each with the index from which on it holds. */
  readonly #values = new Map<string, { readonly index: number; readonly value: string | null }[]>();

  override upTo(end: number): KvAppliedLog {
    const kept = this.copyInto(new KvAppliedLog(this.violate), end);
    for (const [value, set] of this.#setAt) if (set.index < end) kept.#setAt.set(value, set);
    for (const [key, values] of this.#values) {
      const older = values.filter(({ index }) => index < end);
      kept.#values.set(key, older);
    }
    return kept;
  }

  set(node: number, key: string, value: string, modIndex: number): void {
    const known = this.#setAt.get(value);
    if (known === undefined) this.#setAt.set(value, { key, index: modIndex });
    else if (known.index !== modIndex || known.key !== key) {
      const was = `of ${known.key} by index ${known.index}`;
      this.violate("exactly once", `node ${node}: ${value} was set ${was}, and again of ${key} by index ${modIndex}`);
    }
  }

  /** Records that a key has this value from an index on, unless a node has already applied a later one. */
  becomes(key: string, value: string | null, index: number): void {
    const known = this.#values.get(key) ?? [];
    if (known.length === 0) this.#values.set(key, known);
    if ((known.at(-1)?.value ?? null) !== value) known.push({ index, value });
  }

  /** The value of a key as of an index. */
  valueAt(key: string, index: number): string | null {
    return this.#values.get(key)?.findLast((one) => one.index <= index)?.value ?? null;
  }
}

export type HostMachine = Pick<KvMachine, "apply" | "digest" | "get" | "restore" | "snapshot"> &
  Partial<AppliesInSteps<KvResult> & Pick<MakesRoom, "isLarge" | "vacate">>;

export class CheckedKvMachine extends CheckedMachine<KvResult> {
  /** Whether the machine has given up its state to make room for a snapshot. */
  isVacant = false;
  /** The last known value of each key. */
  readonly #looked = new Map<string, KvEntry | undefined>();

  constructor(
    node: number,
    override readonly inner: HostMachine,
    private readonly log: KvAppliedLog,
    /** Keys that clients use. */
    private readonly keys: readonly string[],
    isAlive: () => boolean,
  ) {
    super(node, inner, log, isAlive);
  }

  override restore(snapshot: Uint8Array): void {
    super.restore(snapshot);
    this.isVacant = false;
  }

  protected override changed(first?: number): void {
    for (const key of this.keys) {
      const entry = this.inner.get(key);
      if (entry === this.#looked.get(key)) continue;
      this.#looked.set(key, entry);
      const value = entry === undefined ? null : Buffer.from(entry.value).toString();
      if (entry !== undefined && value !== null) this.log.set(this.node, key, value, entry.modIndex);
      if (first !== undefined) this.log.becomes(key, value, first);
    }
  }
}

/** A checked machine that says it is large, so its node has it give up its state before loading a leader's snapshot. */
export class LargeCheckedKvMachine extends CheckedKvMachine implements MakesRoom {
  readonly isLarge = true;

  vacate(): void {
    this.isVacant = true;
    this.inner.vacate?.();
  }

  restoring(): SnapshotSink {
    return new WholeSnapshot((snapshot) => this.restore(snapshot));
  }
}
