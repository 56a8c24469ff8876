/** The choice of a successor when a leader stops. */

import { expect, test } from "vitest";
import { MemberRole } from "../../../../host/core/abi.js";
import { successor } from "../../../../host/node/membership/successor.js";
import type { NodeReport } from "../../../../host/node/raft-node.js";

const COMMIT = 10;

/** A cluster that node 1 leads, with what is special of the others. */
function led(...others: readonly { match?: number; priority?: number; roles?: number }[]): NodeReport {
  const members = [{}, ...others].map(({ match = COMMIT, priority = 0, roles = MemberRole.VOTER }, i) => {
    return { id: i + 1, address: "", priority, roles, ...(i === 0 ? {} : { progress: { match } }) };
  });
  return { id: 1, commit: COMMIT, members } as unknown as NodeReport;
}

test("while all are connected, the core chooses", () => {
  expect(successor(led({}, { priority: 5 }), [2, 3])).toBe(0);
  expect(successor(led({}, { roles: MemberRole.VOTER | MemberRole.WITNESS }), [2])).toBe(0);
});

test("one that has just ended is passed over, whatever its priority", () => {
  expect(successor(led({ priority: 5 }, {}), [3])).toBe(3);
  expect(successor(led({ priority: 5 }, {}, { priority: 2 }, { priority: 3, match: 4 }), [3, 4, 5])).toBe(4);
  expect(successor(led({}, { roles: MemberRole.LEARNER }), [3])).toBe(0);
  expect(successor(led({}, {}), [])).toBe(0);
});
