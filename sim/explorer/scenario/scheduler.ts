/**
 * The scheduler, which runs a world like a real cluster: messages arrive after a latency, writes become durable, and
 * timers fire when they are due. The next event depends only on the world and its history, so a run is repeatable.
 */

import type { Envelope } from "../../core-world/network.js";
import { kindOf } from "../../core-world/network.js";
import { type SimNode, TIMER_KINDS, UNARMED } from "../../core-world/sim-node.js";
import type { Step } from "../../core-world/step.js";
import type { Branch } from "../branch.js";
import { MessageColumn, Moment, NodeColumn } from "../history.js";
import { nextChange } from "../operator.js";
import { LATENCY, SPREAD, WRITE_TIME } from "./preset.js";

/** The pause between two actions of the operator, in simulated ms. */
const OPERATOR_PAUSE = 500;

/** An event that happens by itself, and its time. */
interface Due {
  readonly at: number;
  readonly step: Step;
}

/** How long a message is in flight. It depends only on the message's number. */
export function latencyOf(serial: number): number {
  return LATENCY + ((Math.imul(serial, 0x9e3779b1) >>> 16) % SPREAD);
}

export class Scheduler {
  /** @param accepts whether a step may happen by itself */
  constructor(
    readonly branch: Branch,
    private readonly accepts: (step: Step) => boolean = () => true,
  ) {}

  /** True time that has passed in the world, in ms. */
  get now(): number {
    const { history } = this.branch;
    return history.moment(history.length, Moment.ELAPSED);
  }

  /**
   * Runs all events that are due up to a time. Returns whether that time was reached: a broken rule or the limit on
   * steps ends the run earlier.
   */
  run(until: number, maxSteps: number): boolean {
    const { history } = this.branch;
    for (const end = history.length + maxSteps; history.length < end; ) {
      if (this.branch.isOver) return true;
      const next = this.next();
      if (next === null || next.at > until) return true;
      this.#take(next);
    }
    return false;
  }

  /** Lets things happen until so many steps are taken. The time that passes before something happens is a step of its own, and
   * may be the last one. */
  goTo(length: number): void {
    const { history } = this.branch;
    while (history.length < length) {
      const next = this.branch.isOver ? null : this.next();
      if (next === null) return;
      if (history.length + 1 === length && Math.floor(next.at) > this.now) this.pass(next.at);
      else this.#take(next);
    }
  }

  /** Lets the next thing happen; false if nothing ever does. */
  step(): boolean {
    const next = this.branch.isOver ? null : this.next();
    if (next === null) return false;
    this.#take(next);
    return true;
  }

  /** Lets time pass up to a moment, without anything happening. */
  pass(until: number): void {
    const ms = Math.floor(until) - this.now;
    if (ms > 0) this.branch.do({ do: "ADVANCE", node: 0, ms });
  }

  /** The next event. Of simultaneous events, the one listed first here wins. */
  next(): Due | null {
    let first: Due | null = null;
    for (const due of this.#candidates()) {
      if ((first === null || due.at < first.at) && this.accepts(due.step)) first = due;
    }
    return first;
  }

  #take({ at, step }: Due): void {
    this.pass(at);
    if (this.branch.isOver) return;
    if (!this.branch.do(step)) throw new Error(`what is due makes no sense: ${JSON.stringify(step)}`);
    const desired = step.do === "RECONFIGURE" ? this.branch.history.desiredMembers.at(-1)?.desired : undefined;
    if (desired !== undefined) this.branch.want(desired);
  }

  *#candidates(): Generator<Due> {
    const { nodes, network } = this.branch.world;
    const { paused } = this.branch;
    for (const node of nodes) if (node.isUp && !paused.has(node.id)) yield* this.#ofHost(node);
    for (const { from, messages, to } of network.links) {
      const [oldest] = messages;
      if (oldest === undefined || paused.has(to)) continue;
      const step = { do: "DELIVER", from, to, kind: kindOf(oldest), nth: oldest.nth, at: 0 } as const;
      yield { at: this.#arrival(oldest), step };
    }
    for (const node of nodes) if (node.isUp && !paused.has(node.id)) yield* this.#ofTimers(node);
    yield* this.#ofOperator();
  }

  *#ofHost(node: SimNode): Generator<Due> {
    const { disk, id, snapshots } = node;
    if (node.core.state.failure !== 0) return;
    if (disk.pending.length > 0) {
      yield { at: this.#written(id), step: { do: "DURABLE", node: id, count: disk.pending.length } };
    }
    if (snapshots.isComplete) yield { at: this.now, step: { do: "INSTALL", node: id } };
    else if (snapshots.isUntold) yield { at: this.now, step: { do: "TELL", node: id } };
  }

  *#ofTimers(node: SimNode): Generator<Due> {
    // One that knows no members campaigns for nobody.
    if (node.core.state.failure !== 0 || node.core.state.members === 0) return;
    for (let timer = 0; timer < TIMER_KINDS; timer++) {
      const deadline = node.deadlines[timer] ?? UNARMED;
      if (deadline === UNARMED) continue;
      yield { at: this.now + Math.max(0, deadline - node.clock), step: { do: "TIMER", node: node.id, timer } };
    }
  }

  /** The operator's next change of members, which is due after a pause. */
  *#ofOperator(): Generator<Due> {
    const { history, world } = this.branch;
    const latest = history.desiredMembers.at(-1);
    if (latest === undefined) return;
    const step = nextChange(world, latest.desired);
    const at = history.moment(latest.since, Moment.ELAPSED) + OPERATOR_PAUSE;
    if (step !== null && step !== "later") yield { at: Math.max(this.now, at), step };
  }

  #arrival({ serial }: Envelope): number {
    const { history } = this.branch;
    const left = Math.max(history.message(serial, MessageColumn.LEFT), history.message(serial, MessageColumn.FREED));
    return Math.max(this.now, history.moment(left, Moment.ELAPSED) + latencyOf(serial));
  }

  /** When the oldest write in flight becomes durable. */
  #written(id: number): number {
    const { history } = this.branch;
    const rows = history.nodes[id];
    if (rows === undefined) return this.now;
    let row = rows.length - 1;
    while (row > 0 && rows.at(row - 1, NodeColumn.WRITES) > 0) row--;
    const since = history.moment(rows.at(row, NodeColumn.SINCE), Moment.ELAPSED);
    return Math.max(this.now, since + WRITE_TIME);
  }
}
