/** The randomness of generators. Their choices are recorded, and a lower choice means a simpler input. */

import { Random } from "../../base/random.js";
import { SmallWorld } from "./small-world.js";

const WORD = 2 ** 32;

export class RecordedRandom extends Random {
  source = new Random(0);
  #planned: readonly number[] = [];
  readonly #draws: number[] = [];
  #count = 0;

  constructor() {
    super(0);
  }

  get world(): SmallWorld | undefined {
    return this.source instanceof SmallWorld ? this.source : undefined;
  }

  /** Repeats the planned choices, and takes further ones from the source. */
  begin(source: Random, planned: readonly number[]): void {
    this.source = source;
    this.#planned = planned;
    this.#count = 0;
  }

  /** The choices that were made since `begin`. */
  draws(): readonly number[] {
    return this.#draws.slice(0, this.#count);
  }

  override next(): number {
    // The constructor of Random draws before the fields exist.
    return #draws in this ? this.below(WORD) : 0;
  }

  /** Like `pick`. But a field that is small in this run gets one of the first `few` items. */
  pickFor<Item>(key: string, items: readonly Item[], few: number): Item {
    return items[this.suggest(items.length, this.world?.isSmall(key) ? this.source.below(few) : undefined)] as Item;
  }

  override below(bound: number): number {
    return this.suggest(bound, undefined);
  }

  /** Like `below`, but a suggestion, if given, takes the place of the source's random choice. */
  suggest(bound: number, suggestion: number | undefined): number {
    const planned = this.#planned[this.#count];
    const choice =
      planned === undefined || !(bound > 0)
        ? (suggestion ?? this.source.below(bound))
        : Math.min(planned, Math.ceil(bound) - 1);
    this.#draws[this.#count++] = choice;
    return choice;
  }
}
