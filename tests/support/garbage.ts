/** The garbage collector, for tests of freed memory. */

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
export const collectGarbage: () => void = runInNewContext("gc");

/** Bytes of the buffers that are still in use. They are freed in the background after a collection, which the next one waits for. */
export function bufferBytes(): number {
  collectGarbage();
  collectGarbage();
  return process.memoryUsage().arrayBuffers;
}

/** Collects garbage until a condition is true, and lets observers and finalizers run in between. */
export async function untilCollected(isDone: () => boolean): Promise<void> {
  for (let attempt = 0; !isDone(); attempt++) {
    if (attempt === 100) throw new Error(`this is still false after ${attempt} collections: ${isDone}`);
    collectGarbage();
    // Node tells its observers two ticks later.
    for (let tick = 0; tick < 3; tick++) await new Promise((resolve) => setImmediate(resolve));
  }
}
