/** system.ts for runtimes without Node's modules. */

import { sha256 } from "#included/sha2";
import type * as system from "./system.js";

export const createSha256: typeof system.createSha256 = () => sha256.create();

export const allowManyListeners: typeof system.allowManyListeners = () => undefined;

export const mainGlobals: typeof system.mainGlobals = () => globalThis;

export const SHARED_CONTEXT: system.AsyncContext = { runInAsyncScope: (code) => code() };

export const captureContext: typeof system.captureContext = () => SHARED_CONTEXT;

/** Without Node's modules, nothing follows an `await`. */
export const createAsyncSlot: typeof system.createAsyncSlot = () => ({
  run: (_, code) => code(),
  getStore: () => undefined,
});

export const hasNamedProperty: typeof system.hasNamedProperty = (bytes) => Object.values(bytes).length > bytes.length;

export const byteLength: typeof system.byteLength = (data) =>
  typeof data === "string" ? new TextEncoder().encode(data).length : data.length;

/** The memory of a workerd isolate. Runtimes without Node's modules do not report their own. */
export const processMemoryBytes: typeof system.processMemoryBytes = () => 128 << 20;
export const heapLimitBytes: typeof system.heapLimitBytes = processMemoryBytes;
export const oldSpaceBytes: typeof system.oldSpaceBytes = processMemoryBytes;
