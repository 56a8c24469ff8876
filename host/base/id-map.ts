/**
 * A Map for what comes and goes with every request: its keys are whole numbers that rise, and few of them are there at a time.
 *
 * A Map or a Set would keep all of it in memory for long. Whenever it has changed often enough, V8 gives it a new table, and the old table
 * refers to the new one. After a full collection, all later tables hang on one that counts as old. Then each small collection copies
 * whatever was ever in them, until the next full one.
 */

/** A power of two. */
const MIN_PLACES = 64;
/** So many are given back once nothing is left in them. */
const MANY_PLACES = 4096;
const NOBODY = -1;

export class IdMap<Value> {
  #size = 0;
  /** The key at each place, which is its remainder. */
  #keys: number[] = [];
  #values: (Value | undefined)[] = [];

  get size(): number {
    return this.#size;
  }

  get(key: number): Value | undefined {
    const place = key % this.#keys.length;
    return this.#keys[place] === key ? this.#values[place] : undefined;
  }

  /** Adds a value, or replaces it. */
  set(key: number, value: Value): void {
    let place = key % this.#keys.length;
    while (this.#keys[place] !== NOBODY && this.#keys[place] !== key) {
      this.#resize(Math.max(MIN_PLACES, 2 * this.#keys.length));
      place = key % this.#keys.length;
    }
    if (this.#keys[place] === NOBODY) this.#size += 1;
    this.#keys[place] = key;
    this.#values[place] = value;
  }

  /** @returns whether there was one */
  delete(key: number): boolean {
    const place = key % this.#keys.length;
    if (this.#keys[place] !== key) return false;
    this.#keys[place] = NOBODY;
    this.#values[place] = undefined;
    this.#size -= 1;
    if (this.#size === 0 && this.#keys.length >= MANY_PLACES) this.#resize(MIN_PLACES);
    return true;
  }

  /** What is there now, by rising keys. */
  entries(): [key: number, value: Value][] {
    const entries = this.#keys.flatMap((key, place): [number, Value][] =>
      key === NOBODY ? [] : [[key, this.#values[place] as Value]],
    );
    return entries.sort(([one], [other]) => one - other);
  }

  /** Keys whose remainders differ have different remainders for twice as many places, too. */
  #resize(places: number): void {
    const [keys, values] = [this.#keys, this.#values];
    this.#keys = new Array<number>(places).fill(NOBODY);
    this.#values = new Array<Value | undefined>(places).fill(undefined);
    for (const [at, key] of keys.entries()) {
      if (key === NOBODY) continue;
      this.#keys[key % places] = key;
      this.#values[key % places] = values[at];
    }
  }
}
