/**
 * The pending reads of a simulated node, with the commit index when each was requested: the response must reflect it.
 */

import { ReadKind, StatusCode } from "../../../host/core/abi.js";
import type { SimulatedNode } from "../context.js";

/** A read that waits. */
interface Waiting {
  readonly ticket: number;
  /** The commit index at the time of the request: the response must reflect it, if that is checked. */
  readonly committed: number;
  readonly done: ((answered: boolean) => void) | undefined;
}

export class NodeReads {
  /** The driver's callback for the outcome of the next read. */
  onNext: ((answered: boolean) => void) | undefined;
  readonly #waiting: Waiting[] = [];

  constructor(readonly node: SimulatedNode) {}

  /** Number of reads that wait for their response. */
  get count(): number {
    return this.#waiting.length;
  }

  /** Sends the read to the core. */
  ask(kind: number): number {
    const { node } = this;
    const isChecked = kind !== ReadKind.LEASE || node.context.leasesHold;
    const committed = isChecked ? node.context.committed : 0;
    const done = this.onNext;
    this.onNext = undefined;
    const status = node.core.read(node.clock, kind);
    if (status === StatusCode.OK) this.#waiting.push({ ticket: node.core.state.readTicket, committed, done });
    else if (status === StatusCode.READY) this.#respond(committed, node.core.state.applied, done);
    else done?.(false);
    return status;
  }

  /** Ends the reads up to a ticket, which the core has answered or refused. */
  told(ticket: number, index: number, answered: boolean): void {
    let next = this.#waiting[0];
    while (next !== undefined && next.ticket <= ticket) {
      this.#waiting.shift();
      if (answered) this.#respond(next.committed, index, next.done);
      else {
        this.node.counts.readsRefused++;
        next.done?.(false);
      }
      next = this.#waiting[0];
    }
  }

  /** Ends all pending reads without a response, when the node has crashed. */
  lost(): void {
    for (const { done } of this.#waiting) done?.(false);
    this.#waiting.length = 0;
  }

  #respond(committed: number, index: number, done: Waiting["done"]): void {
    this.node.counts.readsAnswered++;
    this.node.context.rules.reads.answers(this.node.id, committed, index);
    done?.(true);
  }
}
