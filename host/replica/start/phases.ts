/**
 * The phases of a replica's state during its start. They follow each other in this order, once in each run:
 *
 *   opening     the node reads its disk, and the machine gets the snapshot, and the entries that a durable store holds already
 *   loaded      the state has everything that the disk gives it, and waits for a leader
 *   checking    the state has everything that was committed before this start, and the program is checked against it
 *   caught up   the checks have ended
 *
 * The member's admission to its cluster has phases of its own (member/lifecycle.ts).
 */

import { invariant } from "../../base/invariant.js";
import { sleep, succeeds } from "../../base/runtime.js";
import type { ClusterContext } from "../../member/context.js";
import type { QueuedMachine } from "../state/queued-machine.js";

const PHASES = ["opening", "loaded", "checking", "caught up"] as const;
type Phase = (typeof PHASES)[number];

/** The longest pause between two attempts to reach the leader, in ms. */
const RETRY_MS = 20;

export class StartPhases {
  #phase: Phase = "opening";
  #logEnd: number | undefined;
  #onLoaded = () => {};
  readonly #loaded = new Promise<void>((resolve) => {
    this.#onLoaded = resolve;
  });
  #checks: Promise<void> | undefined;
  #catchingUp: Promise<void> | undefined;

  /** `check` does the work of the phase "checking". */
  constructor(
    private readonly context: Pick<ClusterContext, "node" | "runtime" | "signal"> & { readonly queue: QueuedMachine },
    private readonly check: () => Promise<void>,
  ) {}

  /** The end of the log that this run has found on the disk. Use it only once the node has read its disk. */
  get logEnd(): number {
    this.#logEnd ??= this.context.node.status.lastIndex;
    return this.#logEnd;
  }

  hasReached(phase: Phase): boolean {
    return PHASES.indexOf(this.#phase) >= PHASES.indexOf(phase);
  }

  loaded(): void {
    // This fixes the value before a leader's entries arrive.
    this.#logEnd = this.logEnd;
    this.#enter("loaded");
    this.#onLoaded();
  }

  /** Starts catching up with the leader, unless that is done. Call this when the leader changes. */
  leaderChanged(): void {
    if (this.#phase !== "caught up") this.#catchingUp ??= this.#catchUp();
  }

  /**
   * Resolves when the state has everything that was committed before the call.
   * @throws {RaftError} if no leader confirms that
   */
  async sync(): Promise<void> {
    await this.#loaded;
    // A member that differs must check its bundle too, because that may be the fix.
    await this.context.node.catchUp();
    await this.context.queue.drained();
    if (this.#phase !== "loaded") return;
    this.#enter("checking");
    this.#checks = this.check().then(() => this.#enter("caught up"));
  }

  /** Like {@link sync}, and also waits for the checks. */
  async syncAndCheck(): Promise<void> {
    await this.sync();
    await this.#checks;
  }

  async #catchUp(): Promise<void> {
    const { node, runtime, signal } = this.context;
    await this.#loaded;
    for (let ms = 1; !signal.aborted && node.status.leader !== 0; ms = Math.min(2 * ms, RETRY_MS)) {
      if (this.#phase !== "loaded" || (await succeeds(this.sync()))) break;
      await sleep(runtime, ms, signal);
    }
    this.#catchingUp = undefined;
  }

  #enter(next: Phase): void {
    invariant(PHASES[PHASES.indexOf(this.#phase) + 1] === next, `the phase "${next}" follows "${this.#phase}"`);
    this.#phase = next;
  }
}
