/**
 * The time that a Node member stamps while it leads boards: the date if a majority of the voters has one, and otherwise the cluster's
 * own clock. firmware/node/machine/clock.c has the same rules, with their reasons.
 */

import { isVoter } from "../node/membership/change-plan.js";
import type { RaftNode } from "../node/raft-node.js";
import type { NodeId } from "../traits/transport.js";
import type { HelloTimes } from "../transport/udp/udp-options.js";
import type { Applied, BoardMachine } from "./board-machine.js";

const MAX_SKEW_MS = 30_000;
const MAX_DELAY_MS = 1000;
/** The most peers whose dates are kept, which is far more than a cluster of boards has. */
const MAX_PEERS = 64;
/** The earliest plausible date. A computer's clock that shows less was never set. */
const EARLIEST_DATE = Date.UTC(2020, 0);

const ownDate = () => (Date.now() < EARLIEST_DATE ? 0 : Date.now());

export class ClusterClock {
  /** The cluster's clock less `performance.now()`. The members' dates are kept in the same form. */
  #offset = -performance.now();
  readonly #dateOffsets = new Map<NodeId, number>();
  /** Whether the clock stems from a leader. */
  #isSet = false;
  #state: "unsettled" | "settled" | "date" = "unsettled";

  constructor(
    private readonly node: Pick<RaftNode<Applied>, "isLeader" | "members" | "status">,
    private readonly machine: Pick<BoardMachine, "due" | "time">,
  ) {}

  /** Whether the clock was set to the date, and has run since. */
  get isDate(): boolean {
    return this.#state === "date";
  }

  /** Keeps the clock from being behind the machine's time. */
  advance(): void {
    const behind = this.machine.time - performance.now() - this.#offset;
    if (behind > MAX_DELAY_MS) this.#state = "unsettled";
    if (behind > 0) this.#offset += behind;
  }

  /** On a leader that has caught up: settles the clock if no timer can be left over. Otherwise each board decides. */
  settle(): void {
    const { due, time } = this.machine;
    if (this.#state === "unsettled" && (time === 0 || !Number.isFinite(due))) this.#state = "settled";
  }

  /** On the leader: the time for a stamp. */
  now(): number {
    const [own, agreed] = [ownDate(), this.#majorityDate()];
    const date = Math.abs(own - agreed) <= MAX_SKEW_MS ? own : agreed;
    const hasDate = date !== 0 && date + MAX_SKEW_MS >= this.machine.time;
    if (hasDate) this.#offset = date - performance.now();
    this.#isSet = true;
    this.advance();
    if (hasDate) this.#state = "date";
    else if (date !== 0 && this.isDate) this.#state = "settled";
    return performance.now() + this.#offset;
  }

  /** The cluster's clock and this member's date, as its hello message shows them. */
  show(): HelloTimes {
    const followed = this.#isSet ? performance.now() + this.#offset : 0;
    const clock = this.node.isLeader ? this.now() : followed;
    return { clock, date: ownDate(), isSettled: this.#state !== "unsettled", isDate: this.isDate };
  }

  receive(peer: NodeId, { clock, date, isDate, isSettled }: HelloTimes): void {
    this.#dateOffsets.delete(peer);
    if (date !== 0) this.#dateOffsets.set(peer, date - performance.now());
    const [oldest = 0] = this.#dateOffsets.keys();
    if (this.#dateOffsets.size > MAX_PEERS) this.#dateOffsets.delete(oldest);
    if (clock === 0 || (this.#isSet && peer !== this.node.status.leader)) return;
    this.#isSet = true;
    this.#offset = clock - performance.now();
    this.#state = isDate ? "date" : isSettled ? "settled" : "unsettled";
  }

  /** The latest date that a majority of the voters has reached, or 0. */
  #majorityDate(): number {
    const dates = this.node
      .members()
      .filter(isVoter)
      .map(({ id }) => this.#dateOf(id));
    return dates.sort((one, other) => other - one)[dates.length >> 1] ?? 0;
  }

  #dateOf(member: NodeId): number {
    if (member === this.node.status.id) return ownDate();
    const offset = this.#dateOffsets.get(member);
    return offset === undefined ? 0 : performance.now() + offset;
  }
}
