/** Tests of a trait that run under any test runner. */

import { ok } from "node:assert/strict";
import { warn } from "../../host/base/warning.js";

/** ms after which a test stops waiting. */
const TIMEOUT_MS = 10_000;
/** The longest pause between two attempts, in ms. */
const MAX_PAUSE = 100;
/** The number of foreign bytes on each side of a view that a test passes. */
const MARGIN = 64;

/** One thing that every implementation of a trait must do. */
export interface ConformanceCase {
  readonly name: string;
  /** Runs the test. Rejects with an AssertionError that shows the difference. */
  readonly run: () => Promise<void>;
}

/**
 * Marks the running test as skipped, or warns if the runner cannot do that.
 * @param contexts the test function's argument (node:test, Vitest) and its `this` (Mocha)
 */
export function skip(contexts: readonly ({ skip?(reason: string): void } | undefined)[], reason: string): void {
  const context = contexts.find((each) => typeof each?.skip === "function");
  if (context?.skip) context.skip(reason);
  else warn("test-skipped", `a conformance test was skipped: ${reason}`);
}

/** Repeats an attempt, with growing pauses, until it returns true. After the timeout, it fails with the message. */
export async function until(attempt: () => boolean, message: string): Promise<void> {
  for (let waited = 0, pause = 1; !attempt(); pause = Math.min(2 * pause, MAX_PAUSE)) {
    ok(waited < TIMEOUT_MS, message);
    await sleep(pause);
    waited += pause;
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Passes bytes as a node does: as a view into the core's memory, which is overwritten after the call. */
export function lend<T>(bytes: Uint8Array, use: (view: Uint8Array) => T): T {
  const memory = new Uint8Array(bytes.length + 2 * MARGIN).fill(255);
  memory.set(bytes, MARGIN);
  const result = use(memory.subarray(MARGIN, -MARGIN));
  ok(memory.length > 0, "the caller's buffer was transferred: copy the bytes first");
  const isIntact = [...memory.subarray(0, MARGIN), ...memory.subarray(-MARGIN)].every((byte) => byte === 255);
  ok(isIntact, "bytes outside the caller's view were changed: mind its byteOffset and length");
  memory.fill(255);
  return result;
}
