/** CRC-32C: native where `@node-rs/crc32` can be loaded, and otherwise in JavaScript. */

// With a named import of `createRequire`, webpack would follow its calls, and try to bundle the native file.
import * as nodeModule from "node:module";
import { portableCrc32c } from "./portable-crc32c.js";

/**
 * Loads the native CRC-32C, if there is one. Bundlers must not follow this call to the native file, and Turbopack would
 * without the comment in it.
 */
function loadNative(): typeof portableCrc32c | undefined {
  try {
    return nodeModule.createRequire(import.meta.url)(/* turbopackIgnore: true */ "@node-rs/crc32").crc32c;
  } catch {
    return undefined;
  }
}

/** Computes the CRC-32C of some bytes. The second argument is the checksum of the bytes before them. */
export const crc32c: typeof portableCrc32c = loadNative() ?? portableCrc32c;
