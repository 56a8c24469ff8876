/** Work that is urgent, and too much for one turn of the event loop. */

/**
 * Returns a function that calls others one after the other: each one after everything that the one before has started, such as the messages
 * of those that it woke. As long as they have taken less than `ms` together, they have the same turn, and then a later one.
 */
export function withinTurns(ms: number): (action: () => void) => void {
  let end: number | undefined;
  return (action) => {
    if (end === undefined) {
      end = performance.now() + ms;
      setImmediate(() => {
        end = undefined;
      });
    }
    const hasTime = () => end !== undefined && performance.now() < end;
    queueMicrotask(() => process.nextTick(() => (hasTime() ? action() : setImmediate(action))));
  };
}
