/** CRC-32C: native where `@node-rs/crc32` can be loaded, and otherwise in JavaScript. */

import { createRequire } from "./create-require.js";
import { portableCrc32c } from "./portable-crc32c.js";

/**
 * Loads the native CRC-32C, if there is one. Bundlers must not follow this call to the native file, and Turbopack would
 * without the comment in it.
 */
function loadNative(): typeof portableCrc32c | undefined {
  try {
    return createRequire(import.meta.url)(/* turbopackIgnore: true */ "@node-rs/crc32").crc32c;
  } catch {
    return undefined;
  }
}

/** Computes the CRC-32C of some bytes. The second argument is the checksum of the bytes before them. */
export const crc32c: typeof portableCrc32c = loadNative() ?? portableCrc32c;
