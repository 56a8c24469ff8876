/** Lets random time pass: for all nodes until the next timer fires, or for one whose clock is ahead of the others'. */

import { TimerKind } from "../../../host/core/abi.js";
import type { Random } from "../../base/random.js";
import { type SimNode, TIMER_KINDS, UNARMED } from "../sim-node.js";
import type { World } from "../world.js";
import type { RandomNodes } from "./nodes.js";

/** One early timer of a leader in this many is followed by those of a whole election timeout. A single one deposes no
 * leader, so runs would rarely reach a step-down. */
const BURSTS = 4;

export class RandomTimers {
  constructor(
    readonly world: World,
    readonly random: Random,
    readonly nodes: RandomNodes,
  ) {}

  /** Lets time pass for all nodes, until the next timer fires. */
  time(): boolean {
    let next: SimNode | null = null;
    let wait = Number.POSITIVE_INFINITY;
    for (const node of this.world.nodes) {
      if (this.nodes.isHeld(node)) continue;
      for (let kind = 0; kind < TIMER_KINDS; kind++) {
        const deadline = node.deadlines[kind] ?? UNARMED;
        if (deadline === UNARMED || deadline - node.clock >= wait) continue;
        wait = Math.max(0, deadline - node.clock);
        next = node;
      }
    }
    if (next === null) return false;
    if (wait > 0) this.world.advanceAll(wait);
    return this.fireDue(next);
  }

  fireDue(node: SimNode): boolean {
    if (!node.isUp) return false;
    for (let kind = 0; kind < TIMER_KINDS; kind++) {
      const deadline = node.deadlines[kind] ?? UNARMED;
      if (deadline !== UNARMED && deadline <= node.clock) return this.#fire(node, kind as TimerKind);
    }
    return false;
  }

  fireAny(): boolean {
    return this.nodes.onAny((node) => this.#fireAnyOf(node));
  }

  #fireAnyOf(node: SimNode): boolean {
    // Leases rely on clocks that stay within the drift bound.
    if (node.plan.leaseDrift > 0) return this.fireDue(node);
    if (node.leads && this.random.oneIn(BURSTS)) this.#fireHeartbeats(node);
    const start = this.random.below(TIMER_KINDS);
    for (let i = 0; i < TIMER_KINDS; i++) {
      const kind = (start + i) % TIMER_KINDS;
      if (node.isUp && node.deadlines[kind] !== UNARMED) return this.#fire(node, kind as TimerKind);
    }
    return false;
  }

  #fireHeartbeats(node: SimNode): void {
    for (let ms = 0; ms < node.plan.electionTimeout; ms += node.plan.heartbeat) {
      if (node.isUp && node.deadlines[TimerKind.HEARTBEAT] !== UNARMED) this.#fire(node, TimerKind.HEARTBEAT);
    }
  }

  #fire(node: SimNode, kind: TimerKind): boolean {
    this.world.fire(node, kind);
    this.nodes.touched(node);
    return true;
  }
}
