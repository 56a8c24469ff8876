/**
 * The volatile state of nodes for clients with sessions: the envelopes that they accepted, by their index in the log,
 * and the clocks for their time stamps. A crash loses both.
 */

import { LogClock } from "../../../host/session/log-clock.js";
import type { SessionRequest } from "../../clients/session-client.js";
import type { SimMachine } from "../machine.js";
import type { SimNode } from "../sim-node.js";

/** A request that a node accepted. */
export interface Attempt extends SessionRequest {
  readonly client: number;
  readonly term: number;
}

export class SessionAttempts {
  /** Attempts on each node, by their index in the log. */
  readonly #atNode: Map<number, Attempt>[] = [];
  /** The clock with which each node stamps envelopes, since its last start. */
  readonly #clocks: (LogClock | undefined)[] = [];

  constructor(nodes: number) {
    for (let id = 1; id <= nodes; id++) this.#atNode[id] = new Map();
  }

  /** Records that a node accepted an envelope, at an index of its log. */
  taken(node: number, index: number, attempt: Attempt): void {
    this.#mapOf(node).set(index, attempt);
  }

  /** Returns the attempt in the entry (index, term) that a node applied; null if this node accepted none there. */
  applied(node: number, index: number, term: number): Attempt | null {
    const attempt = this.#mapOf(node).get(index);
    if (attempt === undefined) return null;
    this.#mapOf(node).delete(index);
    // Another entry is committed at its index, and its client is on another node: there is no response.
    return attempt.term === term ? attempt : null;
  }

  /** The attempts that are in a node's log and not yet applied there. */
  *inFlight({ context, core, disk, id }: SimNode): Generator<Attempt> {
    for (const [index, attempt] of this.#mapOf(id)) {
      const { applied } = core.state;
      if (index > applied && context.tree.term(disk.written.at(index)) === attempt.term) yield attempt;
    }
  }

  /** The time stamp of a node for an envelope, in ms. */
  now(node: SimNode): number {
    const { machine } = node;
    if (!hasLogTime(machine)) throw new TypeError(`node ${node.id} keeps no sessions`);
    const clock =
      this.#clocks[node.id] ??
      new LogClock(
        () => machine.logTime,
        () => node.clock,
      );
    this.#clocks[node.id] = clock;
    return clock.now();
  }

  /** Drops the attempts and the clock of a crashed node. Its clients get no response. */
  crashed(node: number): void {
    this.#mapOf(node).clear();
    this.#clocks[node] = undefined;
  }

  #mapOf(node: number): Map<number, Attempt> {
    const map = this.#atNode[node];
    if (map === undefined) throw new RangeError(`there is no node ${node}`);
    return map;
  }
}

/** Whether a machine has sessions: then it knows the latest time stamp in its log, in ms. */
function hasLogTime(machine: SimMachine): machine is SimMachine & { readonly logTime: number } {
  return "logTime" in machine;
}
