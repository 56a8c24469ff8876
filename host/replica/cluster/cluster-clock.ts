/**
 * The time that a leader stamps on entries. The log's time never goes back, so one stamp from a clock that is far ahead would hold it there.
 * A leader therefore uses its own clock only if that is near the latest time that a majority of the members' clocks has reached.
 */

import { MemberRole } from "../../core/abi.js";
import type { NodeId } from "../../traits/transport.js";
import type { ProgramContext } from "../context.js";

/** Clocks that differ by less agree. */
export const CLOCK_TOLERANCE_MS = 30_000;

export class ClusterClock {
  readonly #context: ProgramContext;
  /** By peer, its time of day minus this member's. */
  readonly #offsets = new Map<NodeId, number>();
  /** The time of day minus the monotonic time. It changes when the clock is set. */
  #epoch = 0;
  /** The ms by which this clock is ahead of a majority; undefined while too few clocks are known. */
  #lead: number | undefined;
  #wasAhead = false;
  #wasFrozen = false;

  constructor(context: ProgramContext) {
    this.#context = context;
  }

  /** @returns undefined until a majority has told its time, also after this member's clock was set */
  now(): number | undefined {
    const own = this.#read();
    this.#lead ??= this.#measureLead();
    if (this.#lead === undefined) return undefined;
    return this.#lead > CLOCK_TOLERANCE_MS ? own - this.#lead : own;
  }

  /** @param time undefined for a peer whose release tells none. It counts as agreeing */
  sample(peer: NodeId, time: number | undefined): void {
    const own = this.#read();
    this.#offsets.set(peer, (time ?? own) - own);
    this.#lead = undefined;
  }

  /** Gives a notice when a problem begins. */
  check(): void {
    const { id, interpreter, notice } = this.#context;
    this.#lead = this.#measureLead();
    const now = this.now();
    if (now === undefined) return;
    const lead = this.#lead ?? 0;
    const isAhead = lead > CLOCK_TOLERANCE_MS;
    const isFrozen = interpreter.time > now + CLOCK_TOLERANCE_MS;
    if (isAhead && !this.#wasAhead) {
      const message = `the clock of member ${id} is ${Math.round(lead / 1000)} s ahead of the others', so it uses their time: correct the clocks`;
      notice({ kind: "clock-ahead", message });
    }
    if (isFrozen && !this.#wasFrozen) {
      const [stamped, shown] = [interpreter.time, now].map((time) => new Date(time).toISOString());
      const message =
        `context.now stands still at ${stamped} until the leader's clock reaches that time, and the clock of member ${id} shows ${shown}: ` +
        "a leader's clock was ahead, or this one is behind";
      notice({ kind: "time-frozen", message });
    }
    [this.#wasAhead, this.#wasFrozen] = [isAhead, isFrozen];
  }

  #read(): number {
    const { runtime } = this.#context;
    const time = runtime.timeOfDay();
    const epoch = time - runtime.now();
    if (Math.abs(epoch - this.#epoch) > CLOCK_TOLERANCE_MS) {
      this.#epoch = epoch;
      this.#offsets.clear();
      this.#lead = undefined;
    }
    return time;
  }

  /** Only voters count: a leader is sure to reach a majority of them. */
  #measureLead(): number | undefined {
    const { id, node } = this.#context;
    const voters = node.members().filter(({ roles }) => (roles & MemberRole.VOTER) !== 0);
    const offsets = voters.flatMap((voter) => (voter.id === id ? 0 : (this.#offsets.get(voter.id) ?? [])));
    const reached = offsets.sort((one, other) => other - one)[Math.floor(voters.length / 2)];
    return reached === undefined ? undefined : -reached;
  }
}
