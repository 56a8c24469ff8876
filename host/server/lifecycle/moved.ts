/**
 * Members that were all restarted at new addresses (`serve --moved`). The configuration in the log still has the old
 * addresses, and only a leader can correct it. So the transport uses the addresses of the flags, and the first leader
 * writes them into the log. Only addresses from before the start are replaced: a later change takes precedence.
 */

import { sleep } from "../../base/runtime.js";
import type { MemberInfo } from "../../core/configuration.js";
import { RaftError } from "../../node/errors.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { Runtime } from "../../node/runtime.js";
import { formatMemberAddress } from "../../port/cluster/member-address.js";
import type { NodeId } from "../../traits/transport.js";
import type { MemberSpec } from "./cluster-spec.js";

/** ms from one attempt to correct the configuration to the next. */
const PAUSE_MS = 100;

export class MovedMembers {
  readonly #now: ReadonlyMap<NodeId, string>;
  /** The first address that the configuration had for each member. */
  readonly #before = new Map<NodeId, string>();

  constructor(
    members: readonly MemberSpec[],
    private readonly runtime: Runtime,
  ) {
    this.#now = new Map(members.map((member) => [member.id, formatMemberAddress(member)]));
  }

  /** The present address of a member that has `address` in the configuration. */
  readonly addressOf = (id: NodeId, address: string): string => {
    const before = this.#before.get(id) ?? address;
    this.#before.set(id, before);
    return address === before ? (this.#now.get(id) ?? address) : address;
  };

  /** Corrects the configuration, for as long as the node leads. */
  async correct(node: Pick<RaftNode<unknown>, "configuration" | "isLeader" | "reconfigure">): Promise<void> {
    while (node.isLeader) {
      const { members } = node.configuration();
      const corrected = members.map(
        (member): MemberInfo => ({ ...member, address: this.addressOf(member.id, member.address) }),
      );
      if (corrected.every(({ address }, i) => address === members[i]?.address)) return;
      try {
        await node.reconfigure(corrected);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        await sleep(this.runtime, PAUSE_MS);
      }
    }
  }
}
