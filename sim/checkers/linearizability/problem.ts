/**
 * The history of one key in the terms of the search: operations are steps, and values are numbers.
 */
import type { Operation } from "../history.js";

/** In place of a value's number: the step has no such condition, or sets nothing. */
export const NONE = -1;

/** An operation as a conditional assignment. It takes effect after `invoked` and before `deadline`. */
export interface Step {
  readonly operation: Operation;
  /** The earliest time at which the step can take effect: an event number, no lower than the invocation's. */
  readonly invoked: number;
  /** The latest time at which the step can take effect, no later than its return; Infinity if it may never. */
  readonly deadline: number;
  readonly requires: number;
  readonly differs: number;
  readonly sets: number;
}

/** The input of a search. */
export interface Problem {
  readonly initial: number;
  /** Values are numbered from 0 to below this. */
  readonly values: number;
  /** Steps that took effect. */
  readonly certain: readonly Step[];
  /** Steps that may have taken effect. */
  readonly possible: readonly Step[];
}
