/** The cluster record: the facts about its cluster that a node must know before it has read its log. */

import type { IdentityStore } from "../../node/monitors/identity-monitor.js";

export interface ClusterRecord extends IdentityStore {
  /** Makes older releases, which lack this cluster version, refuse the data directory. Durable when it resolves. */
  keepVersion(version: number): Promise<void>;
}

/** The record of a server without a data directory. */
export class MemoryClusterRecord implements ClusterRecord {
  constructor(public identity: bigint) {}

  async keepIdentity(identity: bigint): Promise<void> {
    this.identity = identity;
  }

  async keepVersion(): Promise<void> {
    // No other release can open this server's data.
  }
}
