/** The pending requests of this node's clients: each waits until its log entry is applied here. */

import { StoreError } from "../../../kv/errors.js";
import type { StoreOutcome } from "../../../kv/executor.js";
import type { HistoryPin } from "../../../kv/mvcc/key-history.js";
import type { RequestId } from "../../../kv/request.js";
import type { ServerRuntime } from "../../../port/runtime.js";
import type { CallLimits } from "../backend.js";

export interface Applied {
  readonly outcome: Exclude<StoreOutcome, { readonly kind: "error" }>;
  /** The store's revision after the request. */
  readonly revision: number;
  /** Keeps the history for the ranges of a transaction that are still to be read. The receiver must end it. */
  readonly pin?: HistoryPin | undefined;
}

interface Waiting {
  readonly resolve: (applied: Applied) => void;
  readonly reject: (error: StoreError) => void;
  /** Cancels the deadline's timer, which runs only once the proposal has ended without a response. */
  cancelTimer: (() => void) | undefined;
}

export class PendingRequests {
  readonly #waiting = new Map<number, Waiting>();
  readonly #node: number;
  #last: number;

  /**
   * @param first the number of the first request. Each start of a node draws a new one, so that old requests are not
   *   confused with new ones.
   */
  constructor(
    node: number,
    first: number,
    private readonly runtime: Pick<ServerRuntime, "after" | "now">,
  ) {
    this.#node = node;
    this.#last = first;
  }

  awaits({ node, number }: RequestId): boolean {
    return node === this.#node && this.#waiting.get(number) !== undefined;
  }

  /** @param pin is called only if the client still waits: nobody else would end the pin */
  respond({ number }: RequestId, outcome: StoreOutcome, revision: number, pin: () => HistoryPin | undefined): void {
    const waiting = this.#end(number);
    if (outcome.kind === "error") waiting?.reject(outcome.error);
    else waiting?.resolve({ outcome, revision, pin: pin() });
  }

  /**
   * Resolves with the response, from wherever it arrives first: an entry may be applied here although its proposal had
   * an unknown outcome.
   * @param propose puts the request into the log, and rejects if that failed or the outcome is unknown
   * @param isOver after an unknown outcome, tells whether the entry is either applied here by now or lost
   * @throws {StoreError}
   */
  ask(
    { deadline }: CallLimits,
    propose: (requestId: RequestId) => Promise<void>,
    isOver: () => Promise<boolean>,
  ): Promise<Applied> {
    const number = ++this.#last;
    return new Promise((resolve, reject) => {
      // It may be applied before `propose` returns.
      this.#waiting.set(number, { resolve, reject, cancelTimer: undefined });
      propose({ node: this.#node, number }).then(
        () => this.#giveUpAt(deadline, number, noOutcome),
        (error: unknown) => {
          if (error instanceof StoreError && !error.definite) {
            this.#giveUpAt(deadline, number, () => error);
            const giveUp = (over: boolean) => (over ? this.#end(number)?.reject(error) : undefined);
            isOver().then(giveUp, () => undefined);
          } else if (this.#end(number) !== undefined) reject(error);
        },
      );
    });
  }

  /** Rejects all pending requests, because this node applies nothing any more. */
  stop(): void {
    for (const number of this.#waiting.keys()) {
      this.#end(number)?.reject(new StoreError("ErrStopped", "this node was removed from the cluster", false));
    }
  }

  /** Rejects at the deadline, unless the response is there by then. Usually it is there already. */
  #giveUpAt(deadline: number, number: number, reason: () => StoreError): void {
    const waiting = this.#waiting.get(number);
    if (waiting === undefined) return;
    const giveUp = () => this.#end(number)?.reject(reason());
    waiting.cancelTimer = this.runtime.after(Math.max(0, deadline - this.runtime.now()), giveUp);
  }

  /** Removes a pending request, and returns it. */
  #end(number: number): Waiting | undefined {
    const waiting = this.#waiting.get(number);
    if (waiting === undefined) return undefined;
    this.#waiting.delete(number);
    waiting.cancelTimer?.();
    return waiting;
  }
}

function noOutcome(): StoreError {
  return new StoreError("ErrTimeout", "no outcome in time", false);
}
