/** The functions of Node that a `RaftNode` uses. package.json has bundles for browsers take portable-system.ts in place of this file. */

import { createHash } from "node:crypto";
import { setMaxListeners } from "node:events";

export interface Sha256 {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
}

export function createSha256(): Sha256 {
  return createHash("sha256");
}

/** Node warns of a signal with more than ten listeners. */
export function allowManyListeners(signal: AbortSignal): void {
  setMaxListeners(0, signal);
}
