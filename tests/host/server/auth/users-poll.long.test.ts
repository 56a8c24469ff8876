/** Restarted nodes without a leader show their status unless users are on record; strict ones, once a majority has no record. */

import { existsSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { MemberRole } from "../../../../host/core/abi.js";
import type { MemberInfo } from "../../../../host/core/configuration.js";
import type { NodeStatus } from "../../../../host/node/raft-node.js";
import { AuthActivation } from "../../../../host/server/auth/auth-activation.js";
import { UsersPoll } from "../../../../host/server/auth/users-poll.js";
import { Forwarder } from "../../../../host/server/cluster/forwarder.js";
import { UsersFile } from "../../../../host/server/lifecycle/users-file.js";
import type { Server } from "../../../../host/server/server.js";
import type { RequestHandler } from "../../../../host/transport/requests/peer-requests.js";
import { CliProcess, eventually } from "../../../support/processes/harness.js";
import { complaintOf } from "../../cli/complaint.js";
import { AN_HOUR, freeNodePorts, Nodes } from "../service/nodes.js";
import { ROOT_PASSWORD } from "./served-users.js";

const { LEARNER, OUTGOING, VOTER } = MemberRole;
const STRICT = { statusWithoutQuorum: false, electionTimeout: AN_HOUR };
const voters = (...ids: number[]) => ids.map((id) => ({ id }));
const JOINT = [1, 2, 3, 4, 5].map((id) => ({ id, roles: (id <= 3 ? OUTGOING : 0) | (id >= 3 ? VOTER : 0) }));

/** The result of node 1's poll among nodes without a record, each with its latest configuration. */
function poll(configurations: Record<number, readonly MemberInfo[]>): Promise<boolean> | undefined {
  const handlers = new Map<number, RequestHandler>();
  const polls = Object.entries(configurations).map(([id, members]) => {
    const requests = {
      handle: (_: number, handler: RequestHandler) => handlers.set(Number(id), handler),
      request: async (peer: number, _: number, payload: Uint8Array) =>
        (handlers.get(peer) as RequestHandler)(payload, Number(id)),
    };
    const status = { id: Number(id), running: true } as NodeStatus;
    const node = { members: () => members as never, salvagedMembers: () => [], requests: requests as never, status };
    return new UsersPoll({ node, hasNoRecord: () => true });
  });
  return polls[0]?.run();
}

const same = (members: readonly MemberInfo[], ...ids: number[]) => Object.fromEntries(ids.map((id) => [id, members]));

test.each([
  ["the only voter", same([{ id: 1 }, { id: 2, roles: LEARNER }], 1), true],
  ["two of three", same(voters(1, 2, 3), 1, 2), true],
  ["one of three", same(voters(1, 2, 3), 1), false],
  ["two of four, whose fourth may have been removed", same(voters(1, 2, 3, 4), 1, 4), false],
  ["a learner and one of two voters", same([{ id: 1, roles: LEARNER }, ...voters(2, 3)], 1, 2), false],
  ["two of three, of which one has other voters", { 1: voters(1, 2, 3), 2: voters(2, 3, 4) }, false],
  ["a majority of the outgoing voters alone", same(JOINT, 1, 2, 3), false],
  ["majorities of both sets", same(JOINT, 1, 3, 4), true],
])("%s", async (_, configurations, isSure) => {
  expect(await poll(configurations)).toBe(isSure);
});

async function startedCluster(size: number): Promise<Nodes> {
  const nodes = new Nodes(await freeNodePorts(size));
  const servers = await Promise.all(nodes.ids.map((id) => nodes.start(id)));
  await eventually("identities", () => servers.every(({ identity }) => identity !== 0n) || undefined);
  return nodes;
}

async function get(server: Server, url: string): Promise<string> {
  const { body, status } = await server.handle({ method: "GET", url });
  return `${status} ${body}`;
}

async function enableUsers({ store: { users } }: Server): Promise<void> {
  await users.change({ kind: "addUser", user: "root", password: ROOT_PASSWORD });
  await users.change({ kind: "grantRole", user: "root", role: "root" });
  await users.change({ kind: "enable" }, { deadline: performance.now() + 3000 });
}

test("a strict node says why it refuses, until a majority is up. It needs no leader, and stays sure", async () => {
  const nodes = await startedCluster(3);
  await nodes.stopAll();
  const first = await nodes.start(1, STRICT);
  const error = /this node has restarted, and reaches no majority.*start the other members.*--status-without-quorum/;
  const paths = ["/v1/status", "/metrics", "/v1/cluster", "/v1/members?consistency=local"];
  for (const text of await Promise.all(paths.map((path) => get(first, path)))) {
    expect(text).toMatch(/^503 {"error":"no leader"/);
    expect(text).toMatch(error);
  }
  expect(await complaintOf(["status", "--node", `127.0.0.1:${first.port}`])).toMatch(error);
  expect(await get(first, "/livez")).toBe("200 ok\n");

  await nodes.start(2, { electionTimeout: AN_HOUR });
  await eventually("its status", async () => (await get(first, "/v1/status")).startsWith("200") || undefined);
  await nodes.stop(2);
  expect(await get(first, "/v1/status")).toMatch(/^200 .*"leader":0/);
});

test("a lone node serves its status and local reads, unless it or a member that it reaches has a record of users", async () => {
  const nodes = await startedCluster(5);
  await nodes.member(5).handle({ method: "PUT", url: "/v1/kv/a", body: "public" });
  await get(nodes.member(5), "/v1/kv/a");
  await nodes.member(5).node.snapshot();
  await nodes.stop(5);
  const leader = await nodes.leader();
  await nodes.member(leader).store.users.change({ kind: "addUser", user: "root", password: ROOT_PASSWORD });
  const enabling = new CliProcess(["auth", "enable", "--node", `127.0.0.1:${nodes.member(leader).port}`]);
  await enabling.ended;
  expect(enabling.stderr).toContain("node 5 is unreachable");
  await nodes.stopAll();

  const paths = [
    "/v1/status",
    "/metrics",
    "/v1/cluster",
    "/v1/members?consistency=local",
    "/v1/kv/a?consistency=local",
  ];
  const absent = await nodes.start(5, { requestTimeout: 500 });
  for (const path of paths) expect(await get(absent, path), path).toMatch(/^200/);
  expect(await absent.handle({ method: "POST", url: "/v1/snapshot" })).toMatchObject({ status: 503 });
  const informed = await nodes.start(leader);
  await eventually("its record", () => existsSync(`${nodes.directory}/5/users`) || undefined);
  for (const server of [absent, informed]) {
    for (const path of paths) expect(await get(server, path), path).toMatch(/^503/);
  }
});

test("a member without a leader does not vouch for a restarted one", async () => {
  const nodes = await startedCluster(4);
  await eventually("node 1 to catch up", () => nodes.member(1).store.isReady || undefined);
  await nodes.stop(2, 3, 4);
  expect(await get(await nodes.start(2, STRICT), "/v1/status")).toMatch(/^503/);
});

test("users are recorded over Raft where HTTP fails, and stay off if no majority records them", async () => {
  const nodes = await startedCluster(2);
  const id = await nodes.leader();
  const leader = nodes.member(id);
  const silent = vi.spyOn(Forwarder.prototype, "send").mockResolvedValue({ kind: "unreachable", reason: "elsewhere" });
  const full = vi.spyOn(UsersFile.prototype, "record").mockRejectedValue(new Error("no space"));
  onTestFinished(() => void vi.restoreAllMocks());
  await expect(enableUsers(leader)).rejects.toThrow("no majority has recorded");
  full.mockRestore();
  await leader.store.users.change({ kind: "enable" });
  expect(existsSync(`${nodes.directory}/${3 - id}/users`)).toBe(true);
  silent.mockRestore();
});

test("members whose cluster has no identity yet do not count: an earlier release made no records", async () => {
  const nodes = new Nodes(await freeNodePorts(3));
  const hindered = vi.spyOn(AuthActivation.prototype, "completeRecords").mockRejectedValue(new Error("not yet"));
  onTestFinished(() => hindered.mockRestore());
  const servers = await Promise.all(nodes.ids.map((id) => nodes.start(id)));
  await eventually("entries", () => servers.every(({ status }) => status.applied > 0) || undefined);
  await nodes.stopAll();
  const [first] = await Promise.all([1, 2].map((id) => nodes.start(id, STRICT)));
  expect(await get(first as Server, "/v1/status")).toMatch(/^503/);
});
