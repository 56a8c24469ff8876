/**
 * The leader has the members' states compared before it activates a version. A wrong or missing `previous` may change a state and no outcome, and the
 * next regular comparison would come too late. All members run the same code by now, so equal states stay equal, and commands need not wait.
 */

import { sleep } from "../../base/runtime.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import type { ProgramContext } from "../context.js";

/** The most comparisons before an activation, so that a member with `compare: "never"` does not bar it. */
const MAX_ROUNDS = 3;

export class FinalComparison {
  /** The indexes at which the members had loaded their states when the present comparisons began, as text. */
  #loads = "";
  #roundsLeft = MAX_ROUNDS;

  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: Pick<PeerMonitor, "statuses">,
  ) {}

  get isDue(): boolean {
    const { interpreter, machine, peers } = this.context;
    const isUpgrade = interpreter.versions.version < machine.version;
    return isUpgrade && peers().length > 0 && (this.#roundsLeft > 0 || this.#loads !== this.#presentLoads());
  }

  /** Compares the members' states once. A difference shows in the node's health. */
  async run(signal: AbortSignal): Promise<void> {
    const { electionTimeout, node, runtime } = this.context;
    const loads = this.#presentLoads();
    if (loads !== this.#loads) [this.#loads, this.#roundsLeft] = [loads, MAX_ROUNDS];
    this.#roundsLeft = (await node.compareStates()) ? 0 : this.#roundsLeft - 1;
    if (this.#roundsLeft > 0) await sleep(runtime, electionTimeout, signal);
  }

  #presentLoads(): string {
    return String(this.monitor.statuses().map(([, status]) => status?.resumedAt));
  }
}
