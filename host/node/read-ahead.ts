/**
 * The number of entries that are read from storage at a time for the state machine, after a restart or a long delay. A tick of the event loop may
 * have time for only a few of them, and the rest is read again in the next one.
 */
export class ReadAhead {
  #last = 0;

  /**
   * @param index the entry that is applied next
   * @param max how many follow that the core would take
   * @returns twice as many as were applied since the last call
   */
  count(index: number, max: number): number {
    const applied = index - this.#last;
    this.#last = index;
    return Math.min(max, Math.max(1, 2 * applied));
  }
}
