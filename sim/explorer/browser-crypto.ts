/** The browser's replacement for `node:crypto`, with which host/session hashes commands. */

import { sha256 } from "@noble/hashes/sha2.js";

/** Hashes as Node does, as far as the sources that the page shares with hosts ask for it. */
export function createHash(algorithm: string) {
  if (algorithm !== "sha256") throw new Error(`the page knows no ${algorithm}`);
  const hash = sha256.create();
  const hasher = {
    update(bytes: Uint8Array) {
      hash.update(bytes);
      return hasher;
    },
    digest: () => hash.digest(),
  };
  return hasher;
}
