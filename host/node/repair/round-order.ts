/**
 * Tells the result of a new comparison from one that arrives late or twice. The index cannot: all rounds of an idle
 * cluster share one, and the next leader may have a shorter log.
 *
 * So each process counts the digests that it computes and the rounds that it leads. A result carries the counts of its
 * round.
 */

/** The values of counters, by name. The names are unique to a process. */
export type Counts = Readonly<Record<string, number>>;

export class RoundOrder {
  #digests = 0;
  #rounds = 0;
  /** The highest value of each counter in the results that have passed. */
  readonly #passed = new Map<string, number>();

  constructor(private readonly incarnation: string) {}

  countDigest(): Counts {
    return { [this.incarnation]: ++this.#digests };
  }

  countRound(): Counts {
    return { [`${this.incarnation} leads`]: ++this.#rounds };
  }

  /**
   * Records a result, unless it is outdated.
   * @param isCompared whether the result judges a digest of this member
   */
  passes(counts: Counts, isCompared: boolean): boolean {
    const isNew = (name: string) => (counts[name] ?? 0) > (this.#passed.get(name) ?? 0);
    // Rounds may overlap, so only this member's own count orders the verdicts on it. One from before its start has none.
    if (!(isCompared ? isNew(this.incarnation) : Object.keys(counts).every(isNew))) return false;
    for (const [name, count] of Object.entries(counts))
      if (isNew(name) && (isCompared || name !== this.incarnation)) this.#passed.set(name, count);
    return true;
  }
}
