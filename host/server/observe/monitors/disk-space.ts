/** Notices when the disk of a directory is nearly full. */

import { statfs } from "node:fs/promises";
import type { ServerRuntime } from "../../../port/runtime.js";
import { PeriodicMonitor } from "./periodic-monitor.js";

const LOOK_MS = 60_000;
/** The part of the disk that has to be free. */
const MIN_FREE = 0.1;
/** The part of the disk that has to be free again before the warning can be repeated. */
const ENOUGH_FREE = 0.15;

/** The free space and the size of a disk, in bytes. */
export interface DiskSpace {
  readonly free: number;
  readonly size: number;
}

export interface DiskSpaceMonitorOptions {
  readonly onNearlyFull: (space: DiskSpace) => void;
  readonly measure: () => Promise<DiskSpace>;
}

export class DiskSpaceMonitor extends PeriodicMonitor {
  readonly #options: DiskSpaceMonitorOptions;
  #isTold = false;

  constructor(options: DiskSpaceMonitorOptions) {
    super(LOOK_MS);
    this.#options = options;
  }

  override start(runtime?: ServerRuntime): void {
    void this.look();
    super.start(runtime);
  }

  /** Measures the disk, and reports it if it is nearly full. Never rejects. */
  async look(): Promise<void> {
    // Some file systems do not tell.
    const space = await this.#options.measure().catch(() => undefined);
    if (space === undefined || space.size === 0) return;
    const free = space.free / space.size;
    if (free < MIN_FREE && !this.#isTold) {
      this.#isTold = true;
      this.#options.onNearlyFull(space);
    } else if (free > ENOUGH_FREE) {
      this.#isTold = false;
    }
  }
}

/** Measures the disk that a directory is on. */
export async function diskSpaceOf(directory: string): Promise<DiskSpace> {
  const { bavail, blocks, bsize } = await statfs(directory);
  return { free: bavail * bsize, size: blocks * bsize };
}
