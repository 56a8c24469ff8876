/**
 * The time that a leader stamps on entries. The log's time never goes back, so one stamp from a clock that is far ahead would hold it there.
 * A stamp from a clock that is behind would make deadlines too early.
 * A leader therefore uses its own clock only if that is near the latest time that a majority of the members' clocks has reached.
 */

import { MemberRole } from "../../core/abi.js";
import type { NodeId } from "../../traits/transport.js";
import type { ProgramContext } from "../context.js";
import type { PeerSubscriber } from "./peer-monitor.js";
import type { Poll, PollResponse } from "./peer-status.js";

/** Members' clocks count as agreeing if they differ by less than this. */
export const CLOCK_TOLERANCE_MS = 30_000;
/**
 * The election timeouts for which a peer's time counts, if it is ahead. It may have been corrected since, and a time
 * that is too late cannot be taken back.
 */
const SAMPLE_TIMEOUTS = 3;

interface Sample {
  /** The peer's time of day minus this member's. */
  readonly offset: number;
  /** When the peer's time arrived, on the monotonic clock. */
  readonly takenAt: number;
}

export class ClusterClock implements PeerSubscriber {
  readonly #context: ProgramContext;
  readonly #samples = new Map<NodeId, Sample>();
  /** The time of day minus the monotonic time. It changes when the clock is set. */
  #epoch = 0;
  /** The ms by which this clock is ahead of a majority, or negative; undefined while too few clocks are known. */
  #lead: number | undefined;

  constructor(context: ProgramContext) {
    this.#context = context;
  }

  /** The time to stamp on entries; undefined until a majority has told its time, also after this clock was set. */
  now(): number | undefined {
    const own = this.#read();
    this.#lead ??= this.#measureLead();
    if (this.#lead === undefined) return undefined;
    return Math.abs(this.#lead) > CLOCK_TOLERANCE_MS ? own - this.#lead : own;
  }

  respond(): Pick<PollResponse, "time"> {
    return { time: this.#context.runtime.timeOfDay() };
  }

  /** Notes the time in a peer's response. A peer whose release tells no time counts as agreeing. */
  polled(peer: NodeId, _: Poll, { time }: PollResponse): void {
    const own = this.#read();
    this.#samples.set(peer, { offset: (time ?? own) - own, takenAt: this.#context.runtime.now() });
    this.#lead = undefined;
  }

  /** Compares this member's clock with the others, and emits a notice when a problem begins. */
  check(): void {
    const { id, interpreter, notices } = this.#context;
    this.#lead = this.#measureLead();
    const now = this.now();
    if (now === undefined) return;
    const lead = this.#lead ?? 0;
    if (Math.abs(lead) > CLOCK_TOLERANCE_MS) {
      const distance = `${Math.round(Math.abs(lead) / 1000)} s ${lead > 0 ? "ahead of" : "behind"}`;
      const message = `the clock of member ${id} is ${distance} the others', so it uses their time: correct the clocks`;
      notices.once({ kind: lead > 0 ? "clock-ahead" : "clock-behind", message }, "own clock");
    } else notices.clear("own clock");
    if (interpreter.time > now + CLOCK_TOLERANCE_MS) {
      const [stamped, shown] = [interpreter.time, now].map((time) => new Date(time).toISOString());
      const message =
        `context.now stands still at ${stamped} until the leader's clock reaches that time, and the clock of member ${id} shows ${shown}: ` +
        "a leader's clock was ahead, or this one is behind";
      notices.once({ kind: "time-frozen", message }, "time of the log");
    } else notices.clear("time of the log");
  }

  #read(): number {
    const { runtime } = this.#context;
    const time = runtime.timeOfDay();
    const epoch = time - runtime.now();
    if (Math.abs(epoch - this.#epoch) > CLOCK_TOLERANCE_MS) {
      this.#epoch = epoch;
      this.#samples.clear();
      this.#lead = undefined;
    }
    return time;
  }

  #offsetOf(peer: NodeId): number | undefined {
    const { electionTimeout, runtime } = this.#context;
    const sample = this.#samples.get(peer);
    if (sample === undefined) return undefined;
    const isRecent = runtime.now() - sample.takenAt <= SAMPLE_TIMEOUTS * electionTimeout;
    return isRecent ? sample.offset : Math.min(sample.offset, 0);
  }

  /** How far this clock is ahead of a majority of the voters, whom a leader is sure to reach. */
  #measureLead(): number | undefined {
    const { id, node } = this.#context;
    const voters = node.members().filter(({ roles }) => (roles & MemberRole.VOTER) !== 0);
    const offsets = voters.flatMap((voter) => (voter.id === id ? 0 : (this.#offsetOf(voter.id) ?? [])));
    const reached = offsets.sort((one, other) => other - one)[Math.floor(voters.length / 2)];
    return reached === undefined ? undefined : -reached;
  }
}
