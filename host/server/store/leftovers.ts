/**
 * The memory of a state that was given up for a snapshot. It goes at the pace at which the snapshot is loaded. The garbage collector
 * frees all buffers that it finds unused at once, and the event loop would wait for that: 80 ms for a GiB.
 */

export class Leftovers {
  /** Bytes that have been let go. */
  #released = 0;

  constructor(private readonly buffers: Uint8Array[]) {}

  /** Lets go of as much as the new state takes by now, in bytes. */
  makeRoom(taken: number): void {
    while (this.#released < taken && this.buffers.length > 0) this.#released += this.buffers.pop()?.length ?? 0;
  }
}
