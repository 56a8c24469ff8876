/** Reads a part of a file on one of libuv's threads, so that synchronous reads then find it in the page cache. */

import { open } from "node:fs/promises";

const STEP_BYTES = 1 << 20;

/** The buffer that all prefetches share, because the bytes that they read are discarded. */
let sink: Uint8Array | undefined;

/** Reads a part of a file into the page cache. Never rejects: the read that follows reports any error. */
export async function prefetch(file: string, from: number, length: number): Promise<void> {
  sink ??= new Uint8Array(STEP_BYTES);
  try {
    const handle = await open(file, "r");
    try {
      for (let done = 0; done < length; done += STEP_BYTES) {
        const { bytesRead } = await handle.read(sink, 0, Math.min(STEP_BYTES, length - done), from + done);
        if (bytesRead === 0) return;
      }
    } finally {
      await handle.close();
    }
  } catch {
    return;
  }
}
