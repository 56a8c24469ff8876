/** The voters of a cluster that has finished its changes of members. */

import type { MemberBody, MembersBody } from "../../../host/client/admin-body.js";

/** @returns undefined unless there are so many members, all are voters, and no change is in flight */
export function settledVoters({ committed, joint, members }: MembersBody, count: number): MemberBody[] | undefined {
  const voters = members.filter(({ role }) => role === "voter");
  return committed && !joint && members.length === count && voters.length === count ? voters : undefined;
}
