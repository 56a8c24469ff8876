/**
 * Lets a script depose a leader with one late heartbeat timer. The core steps down only after the timers of a whole
 * election timeout, because it takes missed ones for a stall of its process. A script skips them only to be short.
 */

import { MessageKind, TimerKind } from "../../host/core/abi.js";
import { voterSets } from "../base/messages.js";
import type { SimNode } from "./sim-node.js";

export class Contact {
  /** For each leader, when it was elected or woke (key 0), and when each member last replied, by the leader's clock. */
  readonly #heard = new Map<SimNode, Map<number, number>>();

  /** Notes that all members count as in contact with a node now. */
  begins(node: SimNode): void {
    this.#heard.set(node, new Map([[0, node.clock]]));
  }

  /** Notes a message that a node has accepted. */
  accepted(node: SimNode, from: number, kind: number): void {
    const isReply = kind === MessageKind.APPEND_REPLY || kind === MessageKind.SNAPSHOT_REPLY;
    if (isReply) this.#heard.get(node)?.set(from, node.clock);
  }

  /** Before a heartbeat timer fires: gives a leader without a quorum the timers that it may have missed. */
  catchUp(node: SimNode): void {
    const { core, plan } = node;
    const clock = Math.max(node.clock, node.deadlines[TimerKind.HEARTBEAT] ?? 0);
    const heard = this.#heard.get(node);
    const isRecent = (id: number) => id === node.id || clock - (heard?.get(id) ?? -Infinity) <= plan.electionTimeout;
    const hasMajority = (set: readonly number[]) => set.length === 0 || 2 * set.filter(isRecent).length > set.length;
    if (isRecent(0) || voterSets(core.configuration()).every(hasMajority)) return;
    for (let ms = 0; ms < plan.electionTimeout; ms += plan.heartbeat) core.timer(clock, TimerKind.HEARTBEAT);
  }
}
