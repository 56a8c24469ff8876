/** The cluster record: the facts about its cluster that a node must know before it has read its log. */

import type { IdentityStore } from "../../node/monitors/identity-monitor.js";
import { type BoardIdentityStore, finalOrNone } from "../../transport/udp/identity.js";

/** A node's durable record of its cluster's identity and version. With boards, `identity` is the `boardIdentity`. */
export interface ClusterRecord extends IdentityStore, BoardIdentityStore {
  /** Makes older releases, which lack this cluster version, refuse the data directory. Durable when it resolves. */
  keepVersion(version: number): Promise<void>;
}

/** The record of a server without a data directory. */
export class MemoryClusterRecord implements ClusterRecord {
  boardIdentity = 0;

  constructor(public identity: bigint) {}

  async keepIdentity(identity: bigint): Promise<void> {
    this.identity = identity;
  }

  async keepBoardIdentity(identity: number): Promise<void> {
    this.boardIdentity = identity;
    this.identity = BigInt(finalOrNone(identity));
  }

  async keepVersion(): Promise<void> {}
}
