/** A scheduler for urgent work that is too much for one tick of the event loop. */

import type { ServerRuntime } from "../../environment/runtime.js";

/**
 * Returns a function that calls others one after the other: each one after everything that the one before has started, such as the messages
 * of those that it woke. As long as they have taken less than `ms` together, they have the same tick, and then a later one.
 */
export function withinTicks(
  runtime: Pick<ServerRuntime, "nextTurn" | "now">,
  ms: number,
): (action: () => void) => void {
  let end: number | undefined;
  return (action) => {
    if (end === undefined) {
      end = runtime.now() + ms;
      runtime.nextTurn(() => {
        end = undefined;
      });
    }
    const hasTime = () => end !== undefined && runtime.now() < end;
    queueMicrotask(() => process.nextTick(() => (hasTime() ? action() : runtime.nextTurn(action))));
  };
}
