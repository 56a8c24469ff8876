/**
 * The poll by which a node without a leader learns that its cluster has no users: a majority of the voters says that it has no record of any.
 * Users are recorded on a majority before they are turned on (auth-activation.ts), and two majorities have a common member.
 *
 * That holds only among the same voters. So a member counts only if its latest configuration has the voters of the node that asks. No later
 * configuration can be committed without one of such a majority. Half of the voters would not do: a change of one member can pass them by.
 *
 * Below cluster version 4, a stored log may have users without records. So a member counts only once its cluster has an identity. By then, all
 * leaders make records, and the missing ones have been made.
 */

import { MemberRole } from "../../core/abi.js";
import type { MemberInfo } from "../../core/configuration.js";
import type { RaftNode } from "../../node/raft-node.js";
import { isMajority } from "../../port/cluster/served-node.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";

export interface UsersPollOptions {
  readonly node: Pick<RaftNode<unknown>, "members" | "requests" | "salvagedMembers" | "status">;
  /** Whether this node has no record of users, and would have one if it had been told of some. */
  readonly hasNoRecord: () => boolean;
}

/** The time limit for a member's response, in ms. */
const RESPONSE_MS = 500;

export class UsersPoll {
  #inFlight: Promise<boolean> | undefined;

  constructor(private readonly options: UsersPollOptions) {
    options.node.requests.handle(RequestKind.HAS_NO_USERS_RECORD, (voters) =>
      Uint8Array.of(Number(this.#agrees(Buffer.from(voters).toString()))),
    );
  }

  /** Whether a majority says that there are no users. Never rejects. */
  run(): Promise<boolean> {
    this.#inFlight ??= this.#ask().finally(() => {
      this.#inFlight = undefined;
    });
    return this.#inFlight;
  }

  #ask(): Promise<boolean> {
    const members = this.#members();
    const voters = votersOf(members);
    const question = describe(voters);
    const agreeing: number[] = [];
    return new Promise((resolve) => {
      const asked = voters.map(async ({ id }) => {
        if (await this.#askVoter(id, question)) agreeing.push(id);
        if (isMajority(members, agreeing)) resolve(true);
      });
      void Promise.all(asked).then(() => resolve(false));
    });
  }

  async #askVoter(id: number, question: string): Promise<boolean> {
    const { requests, status } = this.options.node;
    if (id === status.id) return this.#agrees(question);
    const response = requests.request(id, RequestKind.HAS_NO_USERS_RECORD, Buffer.from(question), {
      timeout: RESPONSE_MS,
    });
    return await response.then(([agrees]) => agrees === 1).catch(() => false);
  }

  #agrees(question: string): boolean {
    return this.options.hasNoRecord() && describe(votersOf(this.#members())) === question;
  }

  /** The members that this node knows: from its configuration, or those salvaged if it is not running. */
  #members(): readonly MemberInfo[] {
    const { node } = this.options;
    return node.status.running ? node.members() : node.salvagedMembers();
  }
}

/** The members that count in either set of a joint configuration, with only those roles. */
function votersOf(members: readonly MemberInfo[]): MemberInfo[] {
  return members
    .map(({ id, roles = MemberRole.VOTER }) => ({ id, roles: roles & (MemberRole.VOTER | MemberRole.OUTGOING) }))
    .filter(({ roles }) => roles !== 0)
    .sort((one, other) => one.id - other.id);
}

function describe(voters: readonly MemberInfo[]): string {
  return voters.map(({ id, roles }) => `${id}:${roles}`).join();
}
