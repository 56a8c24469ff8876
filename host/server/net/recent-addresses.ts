/**
 * A bounded map by address. It has two generations: when the newer one is full, the older one is dropped.
 */

/** So many of the latest addresses are surely remembered, and at most twice as many. */
const ADDRESSES = 10_000;

export class RecentAddresses<Value> {
  #latest = new Map<string, Value>();
  #earlier: ReadonlyMap<string, Value> = new Map();

  constructor(private readonly addresses = ADDRESSES) {}

  get(name: string): Value | undefined {
    return this.#latest.get(name) ?? this.#earlier.get(name);
  }

  /** Call it whenever an address is heard of, so that it is not forgotten. */
  set(name: string, value: Value): void {
    if (this.#latest.size >= this.addresses && !this.#latest.has(name)) {
      this.#earlier = this.#latest;
      this.#latest = new Map();
    }
    this.#latest.set(name, value);
  }
}
