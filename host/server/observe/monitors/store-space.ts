/** Notices when the store is full, and when it has room again. */

import type { ServerRuntime } from "../../../port/runtime.js";
import { PeriodicMonitor } from "./periodic-monitor.js";

const LOOK_MS = 5000;
/** Checks in a row that must find room before it is reported: at the limit, keys may come and go. */
const GRACE_CHECKS = 12;

export interface StoreSpaceMonitorOptions {
  /** Why nothing can be added; undefined if there is room. */
  readonly problem: () => string | undefined;
  readonly onFull: (problem: string) => void;
  readonly onRoom: () => void;
}

export class StoreSpaceMonitor extends PeriodicMonitor {
  readonly #options: StoreSpaceMonitorOptions;
  /** The number of checks in a row that found room. */
  #roomy = GRACE_CHECKS;

  constructor(options: StoreSpaceMonitorOptions) {
    super(LOOK_MS);
    this.#options = options;
  }

  override start(runtime?: ServerRuntime): void {
    this.look();
    super.start(runtime);
  }

  look(): void {
    const { onFull, onRoom, problem } = this.#options;
    const reason = problem();
    if (reason !== undefined) {
      if (this.#roomy === GRACE_CHECKS) onFull(reason);
      this.#roomy = 0;
    } else if (this.#roomy < GRACE_CHECKS) {
      this.#roomy += 1;
      if (this.#roomy === GRACE_CHECKS) onRoom();
    }
  }
}
