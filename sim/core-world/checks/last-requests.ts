/**
 * The requests that clients send once faults have stopped: a write and both kinds of reads to every member, and reads
 * to every node that is not a member. A member answers or refuses. A removed node refuses its reads, whether it knows
 * of its removal or not. This file also says whether earlier requests can still be answered, and if not, why.
 */

import { ReadKind } from "../../../host/core/abi.js";
import type { OpenRun } from "../settings.js";
import type { SimNode } from "../sim-node.js";
import type { CheckedActions } from "./checked-actions.js";

/** The requests: the shortest possible write, and a read of the same key. */
export const LAST_REQUEST = { client: 0, key: 0, write: true, length: 8 } as const;
const RULE = "removed nodes refuse reads";

/** Earlier requests that can never be answered, by reason. */
export interface GivenUp {
  /** Requests whose node is no longer a member. */
  readonly removed: number;
  /** Requests whose effect reached their node within a snapshot. */
  readonly snapshot: number;
  /** Requests whose entry is gone: another leader's entry is at its index, or none. */
  readonly gone: number;
}

export class LastRequests {
  /** Nodes that are not members, and how many reads each had answered before the last requests. */
  readonly #others = new Map<SimNode, number>();

  constructor(
    readonly open: OpenRun,
    readonly actions: CheckedActions,
  ) {}

  /**
   * Whether a client waits for a response that a member still owes. It does not if the entry is gone, or if its effect
   * came with a snapshot.
   */
  isWriteAwaited(members: readonly SimNode[]): boolean {
    const { clients, world } = this.open;
    for (const { index, node: id, term } of clients.waiting()) {
      const node = world.node(id);
      if (!members.includes(node) || index < 0) continue;
      const { applied } = node.core.state;
      if (applied < index && world.tree.term(node.disk.written.at(index)) === term) return true;
    }
    return false;
  }

  /** Has the clients give up what they are still waiting for, and counts those requests by reason. */
  giveUp(members: readonly SimNode[]): GivenUp {
    const { clients, world } = this.open;
    const givenUp = { removed: 0, snapshot: 0, gone: 0 };
    for (const { client, index, node: id } of [...clients.waiting()]) {
      const node = world.node(id);
      if (!members.includes(node)) givenUp.removed++;
      else if (index <= node.core.state.applied) givenUp.snapshot++;
      else givenUp.gone++;
      this.actions.giveUp(client);
    }
    return givenUp;
  }

  /** Sends one request to each running node, each from its own client. */
  ask(members: readonly SimNode[]): void {
    const { clients, world } = this.open;
    let client: number = LAST_REQUEST.client;
    for (const node of world.nodes) {
      if (!node.isUp) continue;
      if (!members.includes(node)) this.#others.set(node, node.counts.readsAnswered);
      else this.actions.propose(node, { ...LAST_REQUEST, client });
      if (!clients.isIdle(client)) client++;
      for (const kind of node.isWitness ? [] : [ReadKind.INDEX, ReadKind.LEASE]) {
        this.actions.query(node, { client, key: LAST_REQUEST.key }, kind);
        if (!clients.isIdle(client)) client++;
      }
    }
  }

  /** Whether all reads have ended, and all writes that a member can still carry out. */
  areEnded(members: readonly SimNode[]): boolean {
    for (const { index } of this.open.clients.waiting()) if (index < 0) return false;
    for (const [{ counts, id }, before] of this.#others) {
      if (counts.readsAnswered === before) continue;
      this.open.world.report(RULE, `node ${id} is not a member, and answers a read`);
    }
    return !this.isWriteAwaited(members);
  }
}
