/**
 * Proposals that wait for their outcome, by their position in the log. Entries are applied in order, and terms never
 * fall along a log. So once an entry of a later term is applied, all waiting proposals of earlier terms are lost for
 * good. Nothing less proves that (see proposal-outcome.ts).
 */

import type { EntryPosition } from "../../traits/machine.js";
import { LostError, OutcomeUnknownError, type RaftError } from "../errors.js";
import { EVENT_LOOP, type Runtime } from "../runtime.js";
import { excludes } from "./proposal-outcome.js";

interface Pending<Result> {
  readonly resolve: (result: Result) => void;
  readonly reject: (error: RaftError) => void;
  /** Cancels the timeout. */
  readonly cancel: () => void;
}

/** The proposals of one term, by index. */
type Leadership<Result> = Map<number, Pending<Result>>;

export class PendingProposals<Result> {
  readonly #runtime: Runtime;
  /** By term, in rising order. Two proposals may wait at the same index: the entry of the earlier one was truncated
   * here, but another member may still commit it. */
  readonly #byTerm = new Map<number, Leadership<Result>>();
  /** The lowest key of `#byTerm`; Infinity if there is none. */
  #oldestTerm = Number.POSITIVE_INFINITY;

  constructor(runtime: Runtime = EVENT_LOOP) {
    this.#runtime = runtime;
  }

  get size(): number {
    let size = 0;
    for (const leadership of this.#byTerm.values()) size += leadership.size;
    return size;
  }

  /** Whether a proposal of an earlier term still waits. */
  hasOlderThan(term: number): boolean {
    if (this.#oldestTerm >= term) return false;
    for (const [each, leadership] of this.#byTerm) if (each < term && leadership.size > 0) return true;
    return false;
  }

  /** Waits for the outcome of the command at (index, term), `timeout` ms at the most. */
  add(index: number, term: number, timeout: number): Promise<Result> {
    const leadership = this.#leadership(term);
    return new Promise((resolve, reject) => {
      const cancel = this.#runtime.after(timeout, () => {
        leadership.delete(index);
        reject(new OutcomeUnknownError(`no outcome within ${timeout} ms: the command may or may not take effect`));
      });
      leadership.set(index, { resolve, reject, cancel });
    });
  }

  /** Resolves the proposal at (index, term) with the result of applying it. */
  applied(index: number, term: number, result: Result): void {
    this.reached(term);
    const leadership = this.#byTerm.get(term);
    const pending = leadership?.get(index);
    if (leadership === undefined || pending === undefined) return;
    leadership.delete(index);
    pending.cancel();
    pending.resolve(result);
  }

  /** Rejects the proposals of earlier terms as lost, because an entry of this term was applied. */
  reached(term: number): void {
    if (this.#oldestTerm >= term) return;
    for (const [each, leadership] of this.#byTerm) {
      if (each >= term) break;
      this.#byTerm.delete(each);
      for (const pending of leadership.values()) {
        pending.cancel();
        pending.reject(new LostError());
      }
    }
    this.#findOldest();
  }

  /** A snapshot replaced the entries up to `snapshot`. The outcome of the commands among them is known only if the
   * snapshot's last entry proves that they were lost. */
  covered(snapshot: EntryPosition): void {
    for (const [term, leadership] of this.#byTerm) {
      for (const [index, pending] of leadership) {
        const isLost = excludes(snapshot, { index, term });
        if (!isLost && index > snapshot.index) continue;
        leadership.delete(index);
        pending.cancel();
        const unknown = "a snapshot replaced the log entry of the command: it may or may not have taken effect";
        pending.reject(isLost ? new LostError() : new OutcomeUnknownError(unknown));
      }
    }
  }

  /** Rejects all waiting proposals, because no further outcome will be known. */
  abandon(reason: string): void {
    for (const leadership of this.#byTerm.values()) {
      for (const pending of leadership.values()) {
        pending.cancel();
        pending.reject(new OutcomeUnknownError(reason));
      }
    }
    this.#byTerm.clear();
    this.#findOldest();
  }

  #leadership(term: number): Leadership<Result> {
    const known = this.#byTerm.get(term);
    if (known !== undefined) return known;
    const leadership: Leadership<Result> = new Map();
    this.#byTerm.set(term, leadership);
    this.#findOldest();
    return leadership;
  }

  #findOldest(): void {
    const [oldest = Number.POSITIVE_INFINITY] = this.#byTerm.keys();
    this.#oldestTerm = oldest;
  }
}
