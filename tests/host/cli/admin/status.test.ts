/** The output of `metalraft status` for members that respond without a status. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { HOST, startService } from "../../server/api/v1/http-fixture.js";
import { complaintOf, responseOf } from "../complaint.js";

test("a member that refuses is quoted, and not taken for one that knows no leader", async () => {
  const message = "more than 5 requests a second come from your address: try again in a moment";
  const busy = createServer((_, response) => {
    response.writeHead(429).end(JSON.stringify({ error: "busy", message, definite: true }));
  });
  await new Promise<void>((resolve) => busy.listen(0, HOST, resolve));
  onTestFinished(() => void busy.close());
  const refusing = (busy.address() as AddressInfo).port;
  const members = [2, 3].map((id) => ({ id, raft: `h${id}:1`, http: `${HOST}:${refusing}` }));
  const { port } = await startService({ id: 1, members: [{ id: 1, raft: "h1:1", http: `${HOST}:1` }, ...members] });
  const args = ["status", "--node", `${HOST}:${port}`];
  const shown = await complaintOf(args, "stdout");
  expect(shown).toMatch(/: too few voters say who leads\n.*\n1 +it does not answer .*\n2 +it refuses /);
  expect(shown).toContain(`\nnode 2 refuses: ${message}\nnode 3 refuses: ${message}\n`);
  const { members: found } = JSON.parse(await complaintOf([...args, "--json"], "stdout"));
  expect(found[1]).toEqual({ id: 2, http: `${HOST}:${refusing}`, problem: message });
});

/** Nodes of one cluster by their ids: each follows node 1, and knows all of them as members. */
async function clusterOf(...ids: readonly number[]) {
  const nodes = await Promise.all(ids.map((id) => startService({ id })));
  const members = nodes.map(({ node: { id }, port }) => ({ id, address: `h${id}:1,http=${HOST}:${port}` }));
  for (const { node } of nodes) {
    await node.reconfigure(members);
    node.leader = 1;
  }
  return nodes;
}

test("a removed node that is asked does not hide that the cluster is well", async () => {
  const nodes = await clusterOf(1, 2, 3, 4);
  const removed = nodes.filter(({ node }) => node.id > 2);
  for (const { node } of nodes) {
    if (removed.some((one) => one.node === node)) node.leader = 0;
    else Object.assign(node, { configurationIndex: 7, members: node.members.filter(({ id }) => id <= 2) });
  }
  const shown = await responseOf(["status", "--node", `${HOST}:${removed[0]?.port}`]);
  expect(shown).toMatch(
    /: node 1 leads\n.*\n1 \* +LEADER .*\n2 +FOLLOWER .*\nnode 3, which was asked, is not a member: /,
  );
});

test("a node that waits for its repair says so, and is not called a stranger", async () => {
  const indexes = { term: 0, leader: 0, commit: 0, applied: 0, lastIndex: 0 };
  const status = {
    ...indexes,
    cluster: "0x1",
    id: 2,
    role: "FOLLOWER",
    core: "",
    members: [],
    running: false,
    diskDamaged: true,
  };
  const node = createServer((_, response) => response.end(JSON.stringify(status)));
  await new Promise<void>((resolve) => node.listen(0, HOST, resolve));
  onTestFinished(() => void node.close());
  const shown = await complaintOf(["status", "--node", `${HOST}:${(node.address() as AddressInfo).port}`], "stdout");
  expect(shown).toContain("node 2 has a damaged disk, and takes no part");
  expect(shown).not.toContain("not a member");
});

test("a leader that is not where the others look for it is a problem", async () => {
  const [leader, follower] = await clusterOf(1, 2, 3);
  await leader?.service.close();
  const shown = await complaintOf(["status", "--node", `${HOST}:${follower?.port}`], "stdout");
  expect(shown).toContain("\n1 *   it does not answer");
  expect(shown).toContain(`which look for it at ${HOST}:${leader?.port}: it does not answer. If it has stopped`);
});
