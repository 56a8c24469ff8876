/** How the members of a cluster follow the pods of a StatefulSet. */

import { expect, onTestFinished, test, vi } from "vitest";
import { pino } from "#included/pino";
import type { MemberBody } from "../../../../host/client/admin-body.js";
import { MemberRole } from "../../../../host/core/abi.js";
import { formatMemberAddress } from "../../../../host/port/cluster/member-address.js";
import { SYSTEM_RUNTIME } from "../../../../host/port/runtime.js";
import { Discovery } from "../../../../host/server/pod/discovery.js";
import { joined, PodMembership, type PodMembershipOptions } from "../../../../host/server/pod/membership.js";
import { StatefulSet } from "../../../../host/server/pod/stateful-set.js";
import { VirtualClock } from "../../../support/clocks.js";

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
  expect(next(8, 1)).toMatchObject({ what: "adding node 77", request: { json: { role: "learner" } } });
  expect(next(9)).toMatchObject({ what: "removing node 9" });
  expect(next(8)).toMatchObject({ what: "adding node 77", request: { json: { role: "voter" } } });
});

/** Stops a pod whose log has that many members. Kubernetes says "one pod" for a number of times, and then nothing. */
async function stopPod(ordinal: number, count: number, responses: number): Promise<string[]> {
  const clock = new VirtualClock(200);
  onTestFinished(() => clock.close());
  const set = new StatefulSet({ pod: `m-${ordinal}`, host: "m-{n}", ...PORTS });
  const members = Array.from({ length: count }, (_, n) => ({
    id: n + 1,
    address: formatMemberAddress(set.addressOf(n)),
  }));
  const steps: string[] = [];
  const pods = members.map(({ id }) => ({ id, members, identity: 7n }));
  const spies = [
    vi.spyOn(Discovery.prototype, "survey").mockResolvedValue([]),
    vi.spyOn(Discovery.prototype, "ownPods").mockReturnValue(pods as never),
    vi.spyOn(Discovery.prototype, "clientFor").mockImplementation(() => {
      steps.push("changes the members");
      throw new Error("no leader");
    }),
  ];
  onTestFinished(() => void spies.map((spy) => spy.mockRestore()));
  const node = {
    members: () => members,
    configuration: () => ({ members: members.slice(0, 1) }),
    roles: () => MemberRole.VOTER,
    stop: async () => steps.push("stops the node"),
  };
  let asked = 0;
  const membership = new PodMembership({
    set,
    join: [],
    server: { node, identity: 7n, store: {}, status: { running: true, lastIndex: count, leader: 1 } },
    volume: { damagedDirectory: () => undefined },
    replicas: async () => (asked++ < responses ? 1 : undefined),
    releaseVolume: async () => steps.push("deletes the claim"),
    runtime: SYSTEM_RUNTIME,
    log: pino({ level: "silent" }),
  } as unknown as PodMembershipOptions);
  void membership.run();
  await clock.sleep(200);
  steps.length = 0;
  await clock.settle(membership.beforeStop());
  return steps;
}

test("a joining pod stops its node before it deletes its claim, so that the node cannot become a voter", async () => {
  expect(await stopPod(1, 0, 9)).toEqual(["stops the node", "deletes the claim"]);
});

test.each([
  [0, 1, []],
  [2, 1, []],
  [0, 2, ["changes the members"]],
])("pod %d removes members only by a current number of pods (%d responses)", async (ordinal, responses, steps) => {
  expect(await stopPod(ordinal, 3, responses)).toEqual(steps);
});

test("host names that are too long for a member's address are refused before there is a node", () => {
  const set = (host: string) => () => new StatefulSet({ pod: "m-0", host, ...PORTS });
  expect(set(`${"a".repeat(113)}-{n}`)).not.toThrow();
  expect(set(`${"a".repeat(115)}-{n}`)).toThrow(
    /is too long: .* the address of a pod has 250 bytes, and 248 is the most/,
  );
});
