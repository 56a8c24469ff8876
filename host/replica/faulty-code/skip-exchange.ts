/** A member takes over its peers' decisions of `metalraft skip` (state/skips.ts), unless it has begun that command. */

import type { NodeId } from "../../traits/transport.js";
import type { PeerSubscriber } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import type { ProgramContext } from "../context.js";
import type { KnownNotice } from "../notices.js";
import { SKIPPED } from "../state/outcome-journal.js";
import type { StallMonitor } from "../state/stall-monitor.js";
import type { ReplayTracer } from "./replay-tracer.js";

export class SkipExchange implements PeerSubscriber {
  constructor(
    private readonly context: ProgramContext,
    private readonly stalls: StallMonitor,
    private readonly tracer: ReplayTracer | undefined,
  ) {}

  /** Checks the decisions of `metalraft skip` at the start, because that command cannot read a durable store. */
  open(): void {
    const { context } = this;
    const { journal, skips, storedIndex } = context.interpreter;
    const hasRun = (index: number, seedLow: number) => journal.find({ seedLow }, index) !== SKIPPED;
    for (const index of skips.dropApplied((index, seedLow) => index <= storedIndex && hasRun(index, seedLow))) {
      const hint = 'If other members have skipped it, run "metalraft resync --from ID" with one of those';
      this.#tell(
        "skip-differs",
        `member ${context.id} cannot skip index ${index}, which its store has applied. ${hint}`,
      );
    }
  }

  learn(peer: NodeId, { skipped = {} }: ProgramStatus): void {
    for (const [index, seedLow] of Object.entries(skipped))
      if (!this.context.interpreter.skips.has({ seedLow }, Number(index))) this.#consider(peer, Number(index), seedLow);
  }

  #consider(peer: NodeId, index: number, seedLow: number): void {
    const { id, interpreter } = this.context;
    const { journal } = interpreter;
    const { stalled } = this.stalls;
    const skips = `member ${peer} skips the command at index ${index}`;
    const outcome = journal.isBorrowed(index) ? undefined : journal.find({ seedLow }, index);
    // A command in memory has an outcome before Node reports its unhandled rejection.
    if (outcome !== undefined && outcome !== SKIPPED && index !== this.tracer?.suspect?.index) {
      const hint = `run "metalraft resync --from ${peer}" to drop its effect, or "metalraft resync --from ${id}" to keep it`;
      this.#tell("skip-differs", `${skips}, which member ${id} has applied: ${hint}`);
    } else if (stalled?.kind === "command" && stalled.index === index) {
      this.#tell("command-skipped", `${skips}: restart member ${id}, which then skips it too`);
    } else if (outcome === SKIPPED || index > interpreter.heldIndex) {
      // Of two decisions for one index, only one can match the log. The operator's on this member stays.
      if (interpreter.skips.all?.[index] !== undefined) return;
      interpreter.skips.add({ [index]: seedLow });
      this.#tell("command-skipped", `${skips}, and so does member ${id}`);
    }
  }

  #tell(kind: KnownNotice["kind"], message: string): void {
    this.context.notices.once({ kind, message });
  }
}
