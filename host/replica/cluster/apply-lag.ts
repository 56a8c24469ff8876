/**
 * Notices a member that applies the log much later than a majority does. Each check marks the index that a majority of the voters has applied.
 * The lag is the age of the oldest mark that this member has not reached. The fastest majority has reached all marks, so overload never makes
 * all members behind.
 */

import { MemberRole } from "../../core/abi.js";
import type { ProgramContext } from "../context.js";
import type { PeerMonitor } from "./peer-monitor.js";

/** The lag from which a member counts as behind. It stays so until a lower limit, so its readiness does not flicker. */
export const BEHIND_MS = 5000;
const RECOVERED_MS = 1000;

export class ApplyLag {
  /** Why this member is behind; undefined if it is not. */
  fault: string | undefined;
  /** The indexes that a majority had applied at earlier checks, with their times, oldest first. */
  #marks: { readonly index: number; readonly time: number }[] = [];
  /** The ms in which this member could apply entries. Marks have their time from this clock. */
  #clock = 0;
  #lastCheck = 0;

  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
  ) {}

  /** Measures the lag, and decides whether this member is behind. Call this after each round of the peer monitor. */
  check(): void {
    const { id, notices, phases, standing } = this.context;
    const lag = this.#measure();
    const isBehind = phases.hasReached("caught up") && lag >= (this.fault === undefined ? BEHIND_MS : RECOVERED_MS);
    this.fault = isBehind ? `member ${id} applies the log seconds later than the other members` : undefined;
    if (!isBehind) notices.clear("lag");
    // Any other standing has a notice of its own.
    if (!isBehind || standing().name !== "behind") return;
    const message = `${this.fault}, and is not ready until it has caught up: check its processor, its disk and its queries`;
    notices.once({ kind: "member-behind", message }, "lag");
  }

  #measure(): number {
    const { electionTimeout, node, queue, runtime } = this.context;
    const now = runtime.now() - queue.pausedMs;
    // A round takes at most two election timeouts. For any further time, the process was blocked or suspended.
    this.#clock += Math.min(now - this.#lastCheck, 2 * electionTimeout);
    this.#lastCheck = now;
    const applied = queue.appliedIndex(node.status.applied);
    const index = this.#majorityIndex(applied);
    const marks = this.#marks.filter((mark) => mark.index > applied);
    if (index > (marks.at(-1)?.index ?? applied)) marks.push({ index, time: this.#clock });
    // Of the marks that are too old, only the latest is needed.
    this.#marks = marks.slice(
      Math.max(
        0,
        marks.findLastIndex(({ time }) => this.#clock - time >= BEHIND_MS),
      ),
    );
    return this.#clock - (this.#marks[0]?.time ?? this.#clock);
  }

  #majorityIndex(own: number): number {
    const { id, node } = this.context;
    const voters = node.members().filter(({ roles }) => (roles & MemberRole.VOTER) !== 0);
    const indexes = voters.map((voter) =>
      voter.id === id ? own : (this.monitor.statusOf(voter.id)?.appliedIndex ?? 0),
    );
    return indexes.sort((one, other) => other - one)[Math.floor(voters.length / 2)] ?? 0;
  }
}
