/** Notices methods of a state machine that return promises. The node does not wait for them, so what they do later may come after the
 * next command. */

import type { NodeNotice } from "../options.js";

export class PromiseMonitor {
  readonly #notice: (notice: NodeNotice) => void;
  readonly #told = new Set<string>();

  constructor(notice: (notice: NodeNotice) => void) {
    this.#notice = notice;
  }

  /** Emits a notice if a method of the machine has returned a promise, once for each method. */
  returned(method: string, value: unknown): void {
    if (!isPromise(value) || this.#told.has(method)) return;
    this.#told.add(method);
    const message =
      `${method}() of the state machine returned a promise, and the node does not wait for it: the method must have finished ` +
      "when it returns, or the members' states may differ. Do without async and await there";
    // Not from inside the flush, because the callback may want to propose.
    queueMicrotask(() => this.#notice({ kind: "machine-returned-promise", message }));
  }
}

function isPromise(value: unknown): boolean {
  return typeof value === "object" && value !== null && "then" in value && typeof value.then === "function";
}
