/**
 * The choices of a solo run in a small world. Most bugs need several calls that meet: the same users, on the same thing, near a limit.
 * Among dozens of users and ids, that hardly happens. A world learns only from its own run, so a seed repeats it.
 */

import { Random } from "../../base/random.js";

const SIZES = [2, 3, 3, 4, 4];
const REACHES = [1, 2, 2, 3];
const LINKS_PER_MOVE = [1, 8, 32, 128];
/** One field in this many keeps its whole range. A class must be small to fill, but a bid must be large to count. */
const FIELDS_PER_WIDE = 4;
/** In one draw of this many, a field tries another origin of its value than the one that has worked. */
const DRAWS_PER_TRIAL = 4;
const MIN_CALL_WEIGHT = 0.1;

export class SmallWorld extends Random {
  /** The number of different simple texts in this run, and so of users. */
  readonly size = this.pick(SIZES);
  readonly #isWide = new Map<string, boolean>();
  readonly #isOpen = new Map<string, boolean>();
  readonly #windows = new Map<object, { reach: number; linksPerMove: number; end: number }>();
  readonly #outcomes = new Map<string, { calls: number; refusals: number }>();
  /** For each field, the origin of its value in the latest call that has succeeded. */
  readonly #proven = new Map<string, string>();
  readonly #tried = new Map<string, string>();

  /** Whether the fields of this name have small values. It stays so throughout the run. */
  isSmall(key: string): boolean {
    return !this.#lot(this.#isWide, key, FIELDS_PER_WIDE);
  }

  /** Whether a call comes from any user, and not mostly from the one who has created its id. */
  isOpenToAll(name: string): boolean {
    return this.#lot(this.#isOpen, name, 2);
  }

  /**
   * Picks one of the latest few items of a growing list. It may take a while to notice new items, so that one order
   * goes through all its states.
   */
  pickLatest<Item>(items: readonly Item[]): Item | undefined {
    const window = this.#windows.get(items) ?? {
      reach: this.pick(REACHES),
      linksPerMove: this.pick(LINKS_PER_MOVE),
      end: 0,
    };
    this.#windows.set(items, window);
    if (window.end < window.reach || this.oneIn(window.linksPerMove)) window.end = items.length;
    return items[window.end - 1 - this.below(Math.min(window.end, window.reach))];
  }

  /** Picks the next call. It prefers those that are often refused, which calls that add things would crowd out. */
  pickCall<Call extends { readonly name: string }>(mix: readonly Call[]): Call {
    this.#tried.clear();
    for (;;) {
      const call = this.pick(mix);
      const { calls = 0, refusals = 0 } = this.#outcomes.get(call.name) ?? {};
      if (this.float() < Math.max(MIN_CALL_WEIGHT, (refusals + 2) / (calls + 2))) return call;
    }
  }

  /** Picks the origin of a field's value, mostly the one that has worked: a name like `parentId` does not tell it. */
  originOf(field: string, choose: () => string): string {
    const origin = (this.oneIn(DRAWS_PER_TRIAL) ? undefined : this.#proven.get(field)) ?? choose();
    this.#tried.set(field, origin);
    return origin;
  }

  completed(name: string, isRefused: boolean): void {
    const { calls = 0, refusals = 0 } = this.#outcomes.get(name) ?? {};
    this.#outcomes.set(name, { calls: calls + 1, refusals: refusals + Number(isRefused) });
    if (!isRefused) for (const [field, origin] of this.#tried) this.#proven.set(field, origin);
    this.#tried.clear();
  }

  #lot(lots: Map<string, boolean>, name: string, times: number): boolean {
    if (!lots.has(name)) lots.set(name, this.oneIn(times));
    return lots.get(name) === true;
  }
}
