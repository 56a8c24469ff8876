/**
 * Tells the errors that an engine raises from those that code throws on purpose. Code calls a constructor, and the engine does not. But an
 * error may have been made before the run, so its message must also be one of an engine. In doubt, an error is deliberate.
 */

import { ENGINE_ERROR_CLASSES, hasEngineMessage, isMisuse } from "../../../host/machine/engine-errors.js";
import type { Patches } from "./patches.js";

const constructed = new WeakSet<object>();

export function patchErrors(patches: Patches): void {
  for (const name of ENGINE_ERROR_CLASSES) {
    patches.class(globalThis, name, (_, args, real) => {
      const error = real(...args) as Error;
      constructed.add(error);
      return error;
    });
  }
}

export function isEngineError(error: unknown): boolean {
  return hasEngineMessage(error) && (!constructed.has(error as object) || isMisuse(error));
}
