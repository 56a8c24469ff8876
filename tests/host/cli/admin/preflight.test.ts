/** The preflight check of a node that is to be added. */

import { expect, test } from "vitest";
import { checkNewMembers } from "../../../../host/cli/admin/preflight.js";
import type { NewMember } from "../../../../host/client/admin-body.js";
import { ClusterClient } from "../../../../host/client/cluster-client.js";
import { socketTransport } from "../../../../host/client/node-transport.js";
import { HOST, type Member, startService } from "../../server/api/v1/http-fixture.js";

const CLUSTER = [1, 2].map((id) => ({ id, raft: `h${id}:1`, http: `h${id}:2` }));
const SECONDS = 1;

/** What is said of node 4 at an address. */
async function adding(http: string | undefined, seconds = SECONDS, id = 4): Promise<string> {
  const { node, port } = await startService({ members: CLUSTER });
  const wanted: NewMember = { id, raft: `h${id}:1`, http, role: "voter", witness: false, priority: 0 };
  const problem = await checkNewMembers(new ClusterClient([{ host: HOST, port }], socketTransport()), seconds, [
    wanted,
  ]).then(
    () => "none",
    (error: Error) => error.message,
  );
  expect(node.changes).toEqual([]);
  return problem;
}

async function serving(id: number, cluster: bigint, members: readonly Member[]): Promise<string> {
  const { port } = await startService({ id, cluster, members });
  return `${HOST}:${port}`;
}

test("one that waits to be added may come", async () => {
  expect(await adding(await serving(4, 0xabcn, []), 20)).toBe("none");
});

test("one without HTTP is left to the leader", async () => {
  expect(await adding(undefined)).toBe("none");
});

test("one that does not run is named, with the hint", async () => {
  expect(await adding(`${HOST}:1`)).toMatch(/node 4 does not answer \(127.0.0.1:1: .*ECONNREFUSED.*start it first/);
});

test("one of another cluster, another node, and the initial member of a cluster of its own are refused", async () => {
  expect(await adding(await serving(4, 0xdefn, []))).toMatch(/belongs to cluster 0x0+def, but this is 0x0+abc: start/);
  expect(await adding(await serving(5, 0xabcn, []))).toMatch(/node 5 answers at .*, not node 4: correct the id/);
  const own = [{ id: 4, raft: "h4:1", http: "h4:2" }];
  expect(await adding(await serving(4, 0xabcn, own))).toContain("has started its own cluster: start it with --join");
  // Of the same name, and with the same ids.
  const others = [...own, { id: 1, raft: "elsewhere:1", http: "elsewhere:2" }];
  expect(await adding(await serving(4, 0xabcn, others))).toContain("has started its own cluster");
  expect(await adding(await serving(4, 0xabcn, [...own, ...CLUSTER]))).toBe("none");
});

test("a member may be going to another address, but not to that of another node", async () => {
  expect(await adding(`${HOST}:1`, SECONDS, 2)).toBe("none");
  expect(await adding(await serving(1, 0xabcn, CLUSTER), SECONDS, 2)).toMatch(/node 1 answers at .*, not node 2/);
});

test("one with the identity of another cluster is refused, although name and members are the same", async () => {
  const members = [{ id: 4, raft: "h4:1", http: "h4:2" }, ...CLUSTER];
  const own = await startService({ members: CLUSTER, identity: () => 7n });
  const other = await startService({ id: 4, members, identity: () => 8n });
  const wanted = { id: 4, raft: "h4:1", http: `${HOST}:${other.port}`, role: "voter" } as const;
  const checked = checkNewMembers(new ClusterClient([{ host: HOST, port: own.port }], socketTransport()), 20, [wanted]);
  await expect(checked).rejects.toThrow("has the data of another cluster of this name");
});
