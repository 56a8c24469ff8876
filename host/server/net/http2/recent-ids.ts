/** Remembers the last few streams of a connection, in a few bytes. */

const PLACES = 1024;

export class RecentIds {
  #ids: Uint32Array | undefined;

  /** Those that are older by a multiple of 2048 may be forgotten. */
  add(id: number): void {
    this.#ids ??= new Uint32Array(PLACES);
    this.#ids[placeOf(id)] = id;
  }

  has(id: number): boolean {
    return this.#ids?.[placeOf(id)] === id;
  }
}

/** Clients use odd ids alone. */
function placeOf(id: number): number {
  return (id >>> 1) % PLACES;
}
