/**
 * The watches of a stream that may have events, in the order of their turns. They are linked to each other. A `Set` would make new
 * tables all the time as watches come and go, among the engine's old objects, and to collect those takes its longest pauses.
 */

import type { Watch } from "./watch.js";

export class WatchQueue {
  #first: Watch | undefined;
  #last: Watch | undefined;

  /** The one whose turn it is. */
  get first(): Watch | undefined {
    return this.#first;
  }

  /** Puts a watch at the end. One that waits already keeps its place. */
  add(watch: Watch): void {
    if (this.#has(watch)) return;
    watch.before = this.#last;
    if (this.#last === undefined) this.#first = watch;
    else this.#last.after = watch;
    this.#last = watch;
  }

  delete(watch: Watch): void {
    if (!this.#has(watch)) return;
    const { after, before } = watch;
    if (before === undefined) this.#first = after;
    else before.after = after;
    if (after === undefined) this.#last = before;
    else after.before = before;
    watch.before = undefined;
    watch.after = undefined;
  }

  #has(watch: Watch): boolean {
    return watch.before !== undefined || watch === this.#first;
  }
}
