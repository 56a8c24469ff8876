/**
 * Members that were started again at other addresses, all at once (`serve --moved`). The configuration in the log still says where
 * they were, and without a leader nobody can correct it. So they are looked for where the flags say, and the first leader writes
 * that into the log. Only addresses of before the start are replaced: what is changed later counts.
 */

import type { MemberFlag } from "../../cli/flags/flags.js";
import type { MemberInfo } from "../../core/configuration.js";
import { RaftError } from "../../node/errors.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { NodeId } from "../../traits/transport.js";
import { formatMemberAddress } from "../cluster/member-address.js";

/** ms from one attempt to correct the configuration to the next. */
const PAUSE_MS = 100;

export class MovedMembers {
  readonly #now: ReadonlyMap<NodeId, string>;
  /** The first address that the configuration had for each. */
  readonly #before = new Map<NodeId, string>();

  constructor(members: readonly MemberFlag[]) {
    this.#now = new Map(members.map((member) => [member.id, formatMemberAddress(member)]));
  }

  /** Where a member is that the configuration has at `address`. */
  readonly placeOf = (id: NodeId, address: string): string => {
    const before = this.#before.get(id) ?? address;
    this.#before.set(id, before);
    return address === before ? (this.#now.get(id) ?? address) : address;
  };

  /** Corrects the configuration, for as long as the node leads. */
  async correct(node: Pick<RaftNode<unknown>, "configuration" | "isLeader" | "reconfigure">): Promise<void> {
    while (node.isLeader) {
      const { members } = node.configuration();
      const corrected = members.map(
        (member): MemberInfo => ({ ...member, address: this.placeOf(member.id, member.address) }),
      );
      if (corrected.every(({ address }, i) => address === members[i]?.address)) return;
      try {
        await node.reconfigure(corrected);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
      }
    }
  }
}
