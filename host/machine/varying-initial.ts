/** Finds an `initial` in memory that a replay could not repeat, as when it notes the time or draws an id. */

import { areEqualStates } from "./equality.js";
import type { Machine } from "./machine.js";

/** Calls `initial` twice. A bundle's never varies, because the log pins its clock and its randomness. */
export function hasVaryingInitial({ initial, undoLog, withPin }: Machine): boolean {
  if (initial === undefined || undoLog === undefined || withPin !== undefined) return false;
  // Two calls seldom see different seconds or days, so reading the clock is enough.
  let hasReadClock = false;
  const RealDate = Date;
  globalThis.Date = new Proxy(RealDate, {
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
  try {
    const first = initial(undefined);
    return hasReadClock || !areEqualStates(first, initial(undefined));
  } finally {
    globalThis.Date = RealDate;
  }
}
