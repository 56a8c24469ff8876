/**
 * The open streams of a connection, by rising ids. A Map would keep finished ones in memory (host/base/id-map.ts). Its successor there
 * is no choice here, because clients choose the ids, and could choose them so that they get into each other's way.
 */

export class StreamTable<Stream extends { readonly id: number }> {
  readonly #streams: Stream[] = [];

  get size(): number {
    return this.#streams.length;
  }

  /** All of them, also if some close in the meantime. */
  get all(): readonly Stream[] {
    return [...this.#streams];
  }

  get(id: number): Stream | undefined {
    const stream = this.#streams[this.#placeOf(id)];
    return stream?.id === id ? stream : undefined;
  }

  /** @param stream newer than all others */
  add(stream: Stream): void {
    this.#streams.push(stream);
  }

  delete({ id }: Stream): void {
    const place = this.#placeOf(id);
    if (this.#streams[place]?.id === id) this.#streams.splice(place, 1);
  }

  /** Where it is, or would be. */
  #placeOf(id: number): number {
    const streams = this.#streams;
    let from = 0;
    let to = streams.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if ((streams[middle] as Stream).id < id) from = middle + 1;
      else to = middle;
    }
    return from;
  }
}
