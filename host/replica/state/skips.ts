/**
 * The commands that an operator has skipped with `metalraft skip`. The log cannot hold that decision, because no member gets past the command to read it. So it is in
 * the member's record, and spreads in two ways: a snapshot brings the decisions up to its index, and peers tell each other the later ones
 * (faulty-code/skip-exchange.ts).
 */

import type { MemberFacts, SkippedCommands } from "../../member/directory/record.js";
import type { Entry } from "./entry.js";

export interface SkipFacts extends Pick<MemberFacts, "skipped"> {
  /**
   * The indexes that `metalraft skip` has added since the last start. That command cannot read a durable store, which
   * may hold them already.
   */
  readonly uncheckedSkips?: readonly number[] | undefined;
}

export class Skips {
  /** A `record` without `update` is only read. */
  constructor(private readonly record: { readonly facts: SkipFacts; update?(change: SkipFacts): Promise<void> }) {}

  get all(): SkippedCommands | undefined {
    return this.record.facts.skipped;
  }

  has({ seedLow }: Pick<Entry, "seedLow">, index: number): boolean {
    return this.all?.[index] === seedLow;
  }

  add(commands: SkippedCommands): void {
    this.#keep({ ...this.all, ...commands });
  }

  /** Drops the new skips of commands that were applied already, and returns their indexes. Call this at the start. */
  dropApplied(isApplied: (index: number, seedLow: number) => boolean): number[] {
    const { uncheckedSkips } = this.record.facts;
    if (uncheckedSkips === undefined) return [];
    const late = uncheckedSkips.filter((index) => isApplied(index, this.all?.[index] ?? 0));
    const skipped = select(this.all, (index) => !late.includes(index));
    this.record.update?.({ skipped, uncheckedSkips: undefined }).catch(() => undefined);
    return late;
  }

  /** The skipped commands up to an index, as the field for the head of a snapshot. */
  save(last: number): SkipFacts {
    const skipped = select(this.all, (index) => index <= last);
    return skipped === undefined ? {} : { skipped };
  }

  /** Takes over a loaded state's skips up to `last`. Its member may have decided otherwise than this one. */
  load(last: number, { skipped }: SkipFacts): void {
    this.#keep({ ...skipped, ...select(this.all, (index) => index > last) });
  }

  /** Stores the skipped commands in the member's record. A write that fails is made up for by the next one. */
  #keep(commands: SkippedCommands): void {
    const skipped = select(commands, () => true);
    if (JSON.stringify(skipped) !== JSON.stringify(this.all)) this.record.update?.({ skipped }).catch(() => undefined);
  }
}

/** The skipped commands whose index is wanted; undefined if there are none. */
function select(
  commands: SkippedCommands | undefined,
  isWanted: (index: number) => boolean,
): SkippedCommands | undefined {
  const wanted = Object.entries(commands ?? {}).filter(([index]) => isWanted(Number(index)));
  return wanted.length === 0 ? undefined : Object.fromEntries(wanted);
}
