/** How the members of a cluster follow the pods of a StatefulSet. */

import { expect, test } from "vitest";
import type { MemberBody } from "../../../../host/client/admin-body.js";
import { joined } from "../../../../host/server/pod/membership.js";
import { StatefulSet } from "../../../../host/server/pod/stateful-set.js";

const PORTS = { raftPort: 8201, httpPort: 8101 };

test("a pod that lost its volume replaces what it was, even in a cluster without room for another member", () => {
  const set = new StatefulSet({ pod: "m-8", host: "m-{n}", ...PORTS });
  const at = (ordinal: number): MemberBody => ({
    id: ordinal + 1,
    role: "voter",
    witness: false,
    promote: false,
    priority: 0,
    match: 5,
    ...set.addressOf(ordinal),
  });
  const own = { id: 77, ...set.addressOf(8), role: "voter", witness: false, priority: 0 } as const;
  const next = (count: number, least = 0) => {
    const members = Array.from({ length: count }, (_, i) => at(least + i));
    return joined(own)({ index: 1, committed: true, joint: false, leader: 1, term: 1, members });
  };
  expect(next(8, 1)).toMatchObject({ what: "adding node 77", request: { body: { role: "learner" } } });
  expect(next(9)).toMatchObject({ what: "removing node 9" });
  expect(next(8)).toMatchObject({ what: "adding node 77", request: { body: { role: "voter" } } });
});

test("host names that are too long for a member's address are refused before there is a node", () => {
  const set = (host: string) => () => new StatefulSet({ pod: "m-0", host, ...PORTS });
  expect(set(`${"a".repeat(113)}-{n}`)).not.toThrow();
  expect(set(`${"a".repeat(115)}-{n}`)).toThrow(
    /is too long: .* the address of a pod has 250 bytes, and 248 is the most/,
  );
});
