/**
 * The observer trait: numbered events from inside the algorithm (see docs/reference/abi.md), for logs, metrics, traces
 * and tests. The core masks events by kind, so an unobserved event costs one test.
 */
export interface Observer {
  /** Bit `1 << kind` is set for every kind of event that the observer wants. */
  readonly mask: number;
  /** Receives an event of this kind with its two arguments. */
  event(kind: number, first: number, second: number): void;
}
