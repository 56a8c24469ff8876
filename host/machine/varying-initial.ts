/** Finds an `initial` in memory that a replay could not repeat, as when it notes the time or draws an id. */

import { areEqualStates } from "./equality.js";
import type { Machine } from "./machine.js";

/** Calls `initial` two or three times. A bundle's never varies, because the log pins its clock and its randomness. */
export function hasVaryingInitial({ initial, undoLog, withPin }: Machine): boolean {
  if (initial === undefined || undoLog === undefined || withPin !== undefined) return false;
  const { hasReadClock, state } = watchClock(() => initial(undefined));
  // Two calls seldom see different seconds or days, so reading the clock is enough.
  if (hasReadClock) return true;
  const unwatched = initial(undefined);
  return !areEqualStates(unwatched, state) && !areEqualStates(unwatched, initial(undefined));
}

/** The watch disturbs code that tests `value.constructor === Date`, so the state may be wrong or missing. */
function watchClock(call: () => unknown): { hasReadClock: boolean; state?: unknown } {
  let hasReadClock = false;
  const RealDate = Date;
  const watched = new Proxy(RealDate, {
    get(target, key) {
      hasReadClock ||= key === "now";
      return Reflect.get(target, key);
    },
    apply(target) {
      hasReadClock = true;
      return target();
    },
    construct(target, args, subclass) {
      hasReadClock ||= args.length === 0;
      return Reflect.construct(target, args, subclass);
    },
  });
  // Unlike an assignment, this leaves a read-only `Date` alone.
  Reflect.set(globalThis, "Date", watched);
  try {
    const state = call();
    return { hasReadClock, state };
  } catch {
    return { hasReadClock };
  } finally {
    Reflect.set(globalThis, "Date", RealDate);
  }
}
