/** How a node learns that it was removed: the others no longer speak to it. */

import { describe, expect, onTestFinished, test } from "vitest";
import { MemberRole } from "../../../../host/core/abi.js";
import { RemovalMonitor } from "../../../../host/member/removal-monitor.js";
import type { NodeStatus } from "../../../../host/node/raft-node.js";
import { formatMemberAddress } from "../../../../host/port/cluster/member-address.js";
import { SYSTEM_RUNTIME } from "../../../../host/port/runtime.js";
import type { Forwarder } from "../../../../host/server/cluster/forwarder.js";
import { askListing } from "../../../../host/server/service/listing.js";
import { eventually } from "../../../support/processes/harness.js";
import { freeNodePorts, Nodes } from "./nodes.js";

test("it asks the others, and ends what its clients wait for", async () => {
  const nodes = new Nodes(await freeNodePorts(3));
  for (const id of [1, 2, 3]) await nodes.start(id);
  const leader = await nodes.leader();
  const [follower = 0] = [1, 2, 3].filter((id) => id !== leader);
  const store = nodes.running.get(follower)?.store;
  const key = Buffer.from("a");
  await eventually("the members to agree", () => store?.put({ key, value: key }).catch(() => undefined));
  const stream = store?.watch();
  stream?.create({ key });
  expect(await stream?.next()).toMatchObject({ kind: "created" });
  const port = nodes.members.find(({ id }) => id === leader)?.http;
  const removed = await eventually("the members to be ready for a change", async () => {
    const { ok } = await fetch(`http://127.0.0.1:${port}/v1/members/${follower}`, { method: "DELETE" });
    return ok || undefined;
  });
  expect(removed).toBe(true);
  expect(await stream?.next()).toBeUndefined();
  await expect(store?.ready(true)).rejects.toMatchObject({ code: "ErrNotSupportedForLearner" });
  await nodes.running.get(leader)?.store.ready(true);
});

describe("a node without a leader", () => {
  const address = formatMemberAddress({ raft: "127.0.0.1:1", http: "127.0.0.1:2" });
  const members = [1, 2, 3].map((id) => ({ id, roles: MemberRole.VOTER, priority: 0, address }));

  /**
   * @param answers of the nodes 2 and 3
   * @returns whether node 1 takes itself for removed
   */
  async function judge(...responses: readonly { readonly status?: number; readonly body: object }[]): Promise<boolean> {
    const left = [...responses];
    let count = 0;
    const node = {
      status: { id: 1, leader: 0 } as NodeStatus,
      roles: () => MemberRole.VOTER,
      configuration: () => ({ index: 5, joint: false, autoLeave: false, pending: false, members }),
    };
    const forwarder: Pick<Forwarder, "send"> = {
      send: async () => {
        const { body = {}, status = 200 } = left.shift() ?? {};
        return { kind: "answer", response: { status, headers: {}, body: Buffer.from(JSON.stringify(body)) } };
      },
    };
    const watch = new RemovalMonitor({
      node,
      ask: (peer) => askListing(node, forwarder, peer),
      runtime: SYSTEM_RUNTIME,
      onRemoved: () => {
        count += 1;
      },
    });
    onTestFinished(() => watch.stop());
    watch.look();
    await new Promise((resolve) => setImmediate(resolve));
    expect(count).toBe(watch.isRemoved ? 1 : 0);
    return watch.isRemoved;
  }

  const unable = { status: 503, body: { error: "no leader" } };

  test("was removed if a member says so that has a leader", async () => {
    expect(await judge(unable, { body: { member: false, index: 6 } })).toBe(true);
  });

  test("was not if nobody can tell, or the latest configuration has it", async () => {
    // Older releases do not know the question.
    expect(await judge(unable, { status: 404, body: { member: false, index: 6 } })).toBe(false);
    expect(await judge({ body: { member: false, index: 4 } }, unable)).toBe(false);
    expect(await judge({ body: { member: false, index: 6 } }, { body: { member: true, index: 7 } })).toBe(false);
  });
});
