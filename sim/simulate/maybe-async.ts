/** Chains work that may be asynchronous. */

import { isPromise, type MaybePromise } from "../../host/machine/machine.js";

/** Calls `next` with a value, synchronously unless it is a promise: some stores allow no `await` in a transaction. */
export function andThen<Value, Result>(
  value: MaybePromise<Value>,
  next: (value: Value) => MaybePromise<Result>,
): MaybePromise<Result> {
  return isPromise(value) ? (value as Promise<Value>).then(next) : next(value as Value);
}

/** Runs work, and passes its result or its error on, synchronously if the work is. */
export function settle<Result>(
  work: () => unknown,
  next: (outcome: { readonly result: unknown } | { readonly error: unknown }) => MaybePromise<Result>,
): MaybePromise<Result> {
  let result: unknown;
  try {
    result = work();
  } catch (error) {
    return next({ error });
  }
  if (!isPromise(result)) return next({ result });
  return Promise.resolve(result).then(
    (value) => next({ result: value }),
    (error: unknown) => next({ error }),
  );
}
