/** The base of monitors that check something at a fixed interval while the node runs. */

import { type ServerRuntime, SYSTEM_RUNTIME } from "../../../port/runtime.js";

export abstract class PeriodicMonitor {
  #cancel: (() => void) | undefined;

  /** @param interval ms between two checks */
  constructor(private readonly interval: number) {}

  /** Performs one check. It must not throw. */
  abstract look(): unknown;

  start(runtime: ServerRuntime = SYSTEM_RUNTIME): void {
    this.#cancel = runtime.every(this.interval, () => this.look());
  }

  stop(): void {
    this.#cancel?.();
  }
}
