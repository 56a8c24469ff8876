/**
 * The messages of a simulated node on their way to the network. Some wait until the disk writes before them are
 * durable. Each is checked when it leaves.
 */

import type { Region } from "../../engines/core-under-test.js";
import type { SimulatedNode } from "../context.js";
import type { Envelope } from "../network.js";
import { checkLeaving } from "./leaving.js";

export class Outbox {
  /** Messages that wait for writes to become durable, oldest first. */
  readonly held: Envelope[] = [];
  /** Inputs that were flushed while messages waited. */
  heldInputs = 0;
  /** Messages that the latest flush sent, including those that had to wait. */
  sent = 0;

  constructor(readonly node: SimulatedNode) {}

  /** Call this before a flush, with the number of inputs since the last one. */
  begins(inputs: number): void {
    this.heldInputs = this.held.length === 0 ? 0 : this.heldInputs + inputs;
    this.sent = 0;
  }

  /** Drops the waiting messages, when the node has crashed. */
  lost(): void {
    const { pool } = this.node.context.network;
    for (const envelope of this.held) pool.release(envelope);
    this.held.length = 0;
    this.heldInputs = 0;
  }

  /** Sends a message; with a barrier, only once everything written so far is durable. */
  send(to: number, memory: Region, offset: number, length: number, barrier: boolean): void {
    const { context, disk, id } = this.node;
    this.sent++;
    const envelope = context.network.pool.fill(id, to, memory, offset, length, barrier);
    if (barrier && disk.done < disk.issued) {
      envelope.awaits = disk.issued;
      this.held.push(envelope);
    } else {
      this.#leave(envelope);
    }
  }

  /** Sends the messages whose writes are durable now. */
  letGo(): void {
    const { disk } = this.node;
    while (this.held.length > 0) {
      const envelope = this.held[0] as Envelope;
      if (envelope.awaits > disk.done) return;
      this.held.shift();
      this.#leave(envelope);
    }
  }

  #leave(envelope: Envelope): void {
    checkLeaving(this.node, envelope);
    this.node.context.network.send(envelope);
  }
}
