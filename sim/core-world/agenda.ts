/** The planned events of a random driver, by the number of actions taken: faults that end or continue by themselves. */

interface Item {
  readonly due: number;
  readonly act: () => void;
}

export class Agenda {
  /** The action count at which the next event is due; Infinity if nothing is planned. */
  due = Number.POSITIVE_INFINITY;
  #items: Item[] = [];

  add(due: number, act: () => void): void {
    this.#items.push({ due, act });
    this.due = Math.min(this.due, due);
  }

  /** Runs the due actions in the order in which they were planned. Actions that they plan run at a later call. */
  run(now: number): void {
    const items = this.#items;
    this.#items = [];
    this.due = Number.POSITIVE_INFINITY;
    for (const { act, due } of items) {
      if (due <= now) act();
      else this.add(due, act);
    }
  }
}
