/**
 * A queue of watches. Every event moves its watches from queue to queue, so a queue is a ring of links that the watches own.
 * Arrays or sets would be made anew all the time, and end among the engine's old objects. To collect those takes its longest pauses.
 */

/** A position in at most one queue. */
export class Link<Owner> {
  before: Link<Owner | undefined> = this;
  after: Link<Owner | undefined> = this;

  constructor(readonly owner: Owner) {}

  /** Leaves its queue, if it is in one. */
  leave(): void {
    this.before.after = this.after;
    this.after.before = this.before;
    this.before = this;
    this.after = this;
  }
}

export class Queue<Owner> {
  /** Closes the ring: after the last link, and before the first. */
  readonly #end = new Link<Owner | undefined>(undefined);

  get first(): Owner | undefined {
    return this.#end.after.owner;
  }

  /** Puts a link at the end. One that waits already keeps its position. */
  add(link: Link<Owner>): void {
    if (link.after !== link) return;
    link.before = this.#end.before;
    link.after = this.#end;
    link.before.after = link;
    this.#end.before = link;
  }
}
