/** A scheduler for urgent work that is too much for one tick of the event loop. */

import type { ServerRuntime } from "../../../port/runtime.js";

/**
 * Returns a scheduler that runs actions in order, each after all that the previous one started, such as sending
 * messages. Actions share a tick until they have taken `ms` together, and then continue in a later tick.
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
