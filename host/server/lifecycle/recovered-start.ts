/** After a recovery, node.json gets the new addresses and members, so that `serve --data` is enough. */

import { readNodeRecord, writeNodeRecord } from "../../member/directory/node-record.js";
import type { StoppedState } from "../../node/stopped-node.js";
import { formatMemberAddress } from "../../port/cluster/member-address.js";
import { formatMember, type MemberSpec } from "./cluster-spec.js";

export async function recordRecoveredStart(
  data: string,
  members: readonly MemberSpec[],
  before: StoppedState,
): Promise<void> {
  const record = readNodeRecord(data);
  const own = members.find(({ id }) => id === record?.id);
  if (record === undefined || own?.http === undefined) return;
  const address = before.configuration?.members.find(({ id }) => id === own.id)?.address;
  const hasMoved = address !== undefined && address !== formatMemberAddress(own);
  // It may listen elsewhere than where others find it, as on all interfaces.
  const { http, listen } = record.start === undefined || hasMoved ? { listen: own.raft, http: own.http } : record.start;
  const initialMembers = record.origin === "first" ? members.map(formatMember) : [];
  await writeNodeRecord(data, {
    ...record,
    start: { join: [], ...record.start, listen, http, members: initialMembers },
  });
}
