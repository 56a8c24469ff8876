/**
 * Runs before each test file. Vitest gives up waiting for a condition after one second, which a busy machine can spend
 * elsewhere. Here that limit is a bound on hanging, unless a test names its own.
 */

import { vi } from "vitest";

const TIMEOUT_MS = 60_000;

const { waitFor, waitUntil } = vi;
const bounded = (options: Parameters<typeof waitFor>[1] = {}) =>
  typeof options === "number" ? options : { timeout: TIMEOUT_MS, ...options };

vi.waitFor = (callback, options) => waitFor(callback, bounded(options));
vi.waitUntil = (callback, options) => waitUntil(callback, bounded(options));
