/**
 * Delta debugging: makes a trace that breaks a rule as short as possible. After Zeller and Hildebrandt, "Simplifying
 * and isolating failure-inducing input" (IEEE Transactions on Software Engineering 28(2), 2002), algorithm ddmin: it
 * removes smaller and smaller pieces of the trace and replays the rest. If the same rule breaks, it continues with what
 * the replay really did. There are two differences from the paper. A piece is never tried alone, because what breaks a
 * rule at the end needs the beginning. And when no single part can be removed, it also tries pairs.
 *
 * A search does not replay anything itself: it yields candidates and receives the results. So the same search works for
 * synchronous and asynchronous replays. The cost of all replays together is limited, not the time, so the result is the
 * same everywhere.
 */

/** The result of a replay. */
export interface Outcome<Trace> {
  /** The steps that the replay really took. */
  readonly trace: Trace;
  /** The cost of the replay, in the unit of `maxCost`. */
  readonly cost: number;
}

/** Yields traces to replay, one after the other. */
export type Search<Trace, Reply = void> = Generator<Trace, Reply, Outcome<Trace>>;

export interface Shrunk<Trace> {
  readonly trace: Trace;
  /** Replays that were tried. */
  readonly replays: number;
  /** Whether it is certain that no single part can be removed; false if the limit was reached first. */
  readonly isMinimal: boolean;
}

export interface DeltaDebuggingOptions {
  /** The budget for all replays together. */
  readonly maxCost: number;
  /** Longest trace of which all pairs of parts are tried. */
  readonly maxPaired: number;
  /** Receives the number of remaining parts. */
  readonly onProgress?: ((parts: number, replays: number) => void) | undefined;
}

/** The algorithm, without the parts that depend on the kind of trace: the order of attempts, and simplification. */
export abstract class DeltaDebugging<Trace extends { readonly rule: string | null }, Part> {
  #trace: Trace;
  /** The trace from which removing any single part has failed. */
  #minimal: Trace | null = null;
  #replays = 0;
  #cost = 0;

  /** @param start the result of replaying a trace that breaks a rule */
  constructor(
    start: Trace,
    private readonly options: DeltaDebuggingOptions,
  ) {
    this.#trace = start;
  }

  abstract search(): Search<Trace>;
  protected abstract partsOf(trace: Trace): readonly Part[];
  /** The current trace, with these parts in place of its own. */
  protected abstract withParts(parts: readonly Part[]): Trace;

  get result(): Shrunk<Trace> {
    return { trace: this.#trace, replays: this.#replays, isMinimal: this.#trace === this.#minimal };
  }

  /** The remaining trace. */
  protected get trace(): Trace {
    return this.#trace;
  }

  protected get length(): number {
    return this.partsOf(this.#trace).length;
  }

  protected get isSpent(): boolean {
    return this.#cost >= this.options.maxCost;
  }

  /** Replays a candidate, and continues with its result if that breaks the same rule and is not too long. */
  protected *accepts(candidate: Trace, longest = this.length): Search<Trace, boolean> {
    if (this.isSpent) return false;
    this.#replays++;
    const { cost, trace } = yield candidate;
    this.#cost += cost;
    if (trace.rule !== this.#trace.rule || this.partsOf(trace).length > longest) return false;
    this.#trace = trace;
    this.options.onProgress?.(this.length, this.#replays);
    return true;
  }

  /** Removes parts. Returns whether that made the trace shorter. */
  protected *leaveOut(isKept: (part: Part, at: number) => boolean): Search<Trace, boolean> {
    const parts = this.partsOf(this.#trace);
    const left = parts.filter(isKept);
    return left.length < parts.length && (yield* this.accepts(this.withParts(left), parts.length - 1));
  }

  /** Removes smaller and smaller pieces until no single part can be removed. */
  protected *leaveOutPieces(): Search<Trace> {
    let size = this.length;
    let isShorter = true;
    while ((size > 1 || isShorter) && !this.isSpent) {
      size = Math.max(1, Math.min(size, this.length) >> 1);
      isShorter = yield* this.#leaveOutPiecesOf(size);
    }
    if (!this.isSpent) this.#minimal = this.#trace;
  }

  /** Removes pieces again if the trace has changed since, even to one of the same length: parts may have become
   * unnecessary. Returns whether that made it shorter. */
  protected *leaveOutNeedless(): Search<Trace, boolean> {
    if (this.#trace === this.#minimal) return false;
    const before = this.length;
    yield* this.leaveOutPieces();
    return this.length < before;
  }

  /** One pass from the end to the beginning, because the last parts depend on all others, and none depends on them. */
  *#leaveOutPiecesOf(size: number): Search<Trace, boolean> {
    const before = this.length;
    for (let end = this.length; end > 0 && !this.isSpent; ) {
      const first = Math.max(0, end - size);
      const last = end;
      yield* this.leaveOut((_, at) => at < first || at >= last);
      end = Math.min(first, this.length);
    }
    return this.length < before;
  }

  /** Removes two parts that only make sense together. Returns whether there were any. */
  protected *leaveOutPairs(): Search<Trace, boolean> {
    const { length } = this;
    if (length > this.options.maxPaired) return false;
    for (let first = 0; first < length; first++) {
      for (let second = first + 1; second < length && !this.isSpent; second++) {
        if (yield* this.leaveOut((_, at) => at !== first && at !== second)) return true;
      }
    }
    return false;
  }
}

/** Runs a search to its end, with a synchronous replay. */
export function runSearch<Trace>(search: Search<Trace>, replay: (candidate: Trace) => Outcome<Trace>): void {
  let asked = search.next();
  while (asked.done !== true) asked = search.next(replay(asked.value));
}

/** Runs a search to its end, with an asynchronous replay. */
export async function runSearchAsync<Trace>(
  search: Search<Trace>,
  replay: (candidate: Trace) => Promise<Outcome<Trace>>,
): Promise<void> {
  let asked = search.next();
  while (asked.done !== true) asked = search.next(await replay(asked.value));
}
