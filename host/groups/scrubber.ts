/**
 * Reads a host's files through in the background, so that rot is found while other copies exist: the shared log, and the snapshots of one
 * group after the other. It has one timer for all groups, and gives no input to any core, so quiescent groups stay so.
 */

import type { Runtime } from "../node/runtime.js";
import type { GroupWal } from "./wal/wal.js";

const STEP_MS = 1000;
/** The budget of one scrubbing step: four chunks of 256 KiB, or the small snapshots of sixteen groups. */
const STEP_COST = 16;
const CHUNK_COST = 4;
const GROUP_COST = 1;
/** The pause after a scrubbing pass, in steps: a fixed part, and a part for each step that the pass took. */
const REST_STEPS = 5;
const REST_PER_STEP = 4;

export class HostScrubber {
  readonly #passes = [new Pass(() => this.#verifyLog()), new Pass(() => this.#verifySnapshots())];
  #cancel: (() => void) | undefined;

  constructor(
    private readonly wal: GroupWal,
    private readonly runtime: Runtime,
    private readonly verifyRoster: () => Promise<void> | undefined,
  ) {}

  start(): void {
    this.#cancel = this.runtime.after(STEP_MS, () => {
      this.start();
      this.wal.checkpoint();
      for (const pass of this.#passes) void pass.step();
    });
  }

  stop(): void {
    this.#cancel?.();
  }

  async *#verifyLog(): AsyncGenerator<number> {
    while (!(await this.wal.scrub())) yield CHUNK_COST;
    await this.verifyRoster();
  }

  async *#verifySnapshots(): AsyncGenerator<number> {
    for (const group of this.wal.groups) {
      while (!(await this.wal.scrubSnapshots(group))) yield CHUNK_COST;
      yield GROUP_COST;
    }
  }
}

/** Repeats a pass at a slow pace. */
class Pass {
  #work: AsyncGenerator<number> | undefined;
  #steps = 0;
  #rest = 0;
  #isBusy = false;

  /** @param begin makes a pass, which yields the cost of each piece of work */
  constructor(private readonly begin: () => AsyncGenerator<number>) {}

  async step(): Promise<void> {
    if (this.#isBusy || this.#rest-- > 0) return;
    this.#isBusy = true;
    this.#work ??= this.begin();
    this.#steps++;
    for (let cost = 0; cost < STEP_COST && this.#work !== undefined; ) {
      const { done, value } = await this.#work.next();
      if (done === true) this.#work = undefined;
      else cost += value;
    }
    this.#isBusy = false;
    if (this.#work !== undefined) return;
    this.#rest = REST_STEPS + REST_PER_STEP * (this.#steps - 1);
    this.#steps = 0;
  }
}
