/**
 * The leader has the members' states compared before it activates a version. A wrong or missing `previous` may change a state and no outcome, and the
 * next regular comparison would come too late. All members run the same code by now, so equal states stay equal, and commands need not wait.
 */

import { sleep } from "../../base/runtime.js";
import { ComparisonAttempts } from "../cluster/comparison-attempts.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import type { ProgramContext } from "../context.js";

export class FinalComparison {
  readonly #attempts: ComparisonAttempts;

  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: Pick<PeerMonitor, "statuses">,
  ) {
    this.#attempts = new ComparisonAttempts(context.node);
  }

  /** Whether a comparison is due. It is due again whenever a member has loaded another state. */
  get isDue(): boolean {
    const { interpreter, machine, peers } = this.context;
    if (interpreter.versions.version >= machine.version || peers().length === 0) return false;
    return this.#attempts.isDue(String(this.monitor.statuses().map(([, status]) => status?.resumedAt)));
  }

  /** Compares the members' states once. A difference shows in the node's health. */
  async run(signal: AbortSignal): Promise<void> {
    const { electionTimeout, runtime } = this.context;
    if (await this.#attempts.run()) await sleep(runtime, electionTimeout, signal);
  }
}
