/** Nodes that do not know the users of their cluster let nobody in who is not one of them. */

import { existsSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { TIMEOUT_HEADER } from "../../../../host/client/headers.js";
import { MemberRole } from "../../../../host/core/abi.js";
import { EMPTY_AUTH_STORE } from "../../../../host/kv/auth/auth-store.js";
import { StoreError } from "../../../../host/kv/errors.js";
import type { NodeHealth, NodeStatus } from "../../../../host/node/raft-node.js";
import { formatMemberAddress } from "../../../../host/port/cluster/member-address.js";
import { USERS_PATH } from "../../../../host/port/net/http/forwarded-paths.js";
import { RemoteAuthorizer } from "../../../../host/server/auth/remote-authorizer.js";
import { Forwarder } from "../../../../host/server/cluster/forwarder.js";
import type { Server } from "../../../../host/server/server.js";
import { eventually } from "../../../support/processes/harness.js";
import { freeNodePorts, type NodePorts, Nodes } from "../service/nodes.js";
import { AS_ROOT, basic, ROOT_PASSWORD } from "./served-users.js";

async function ask(port: number, method: string, path: string, headers: Readonly<Record<string, string>> = {}) {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method, headers });
  return { status: response.status, text: await response.text() };
}

/** Gives a cluster the users root and ann. */
async function addUsers(nodes: Nodes, id = [...nodes.running.keys()][0] ?? 0): Promise<void> {
  const { users } = nodes.running.get(id)?.store ?? { users: undefined };
  await eventually("the members to agree", async () => {
    try {
      await users?.change({ kind: "addUser", user: "root", password: ROOT_PASSWORD });
      return true;
    } catch (error) {
      if (error instanceof StoreError && ["ErrNotCapable", "ErrNoLeader"].includes(error.code)) return undefined;
      throw error;
    }
  });
  await users?.change({ kind: "grantRole", user: "root", role: "root" });
  await users?.change({ kind: "addUser", user: "ann", password: "ann" });
  await users?.change({ kind: "enable" });
}

test("a witness asks the others who somebody is, and remembers that there are users", async () => {
  const members = await freeNodePorts(3);
  const nodes = new Nodes(members, { witnesses: [3] });
  for (const { id } of members) await nodes.start(id);
  const port = members[2]?.http ?? 0;
  // As long as there are no users, everybody may look.
  expect(await ask(port, "GET", "/v1/status")).toMatchObject({ status: 200 });
  await addUsers(nodes);
  for (const path of ["/v1/status", "/metrics", "/v1/members?consistency=local", "/v1/cluster"]) {
    expect(await ask(port, "GET", path), path).toMatchObject({ status: 401 });
    expect(await ask(port, "GET", path, basic("ann", "wrong")), path).toMatchObject({ status: 401 });
    expect(await ask(port, "GET", path, basic("ann")), path).toMatchObject({ status: 200 });
  }
  expect(await ask(port, "POST", "/v1/snapshot", basic("ann"))).toMatchObject({ status: 403 });
  expect(await ask(port, "POST", "/v1/snapshot")).toMatchObject({ status: 401 });
  expect(await ask(port, "POST", "/v1/snapshot", AS_ROOT)).not.toMatchObject({ status: 403 });
  expect(await ask(port, "GET", "/healthz")).toMatchObject({ status: 200 });

  // Alone, it can tell nobody from anybody.
  await nodes.stop(1);
  await nodes.stop(2);
  await nodes.stop(3);
  await nodes.start(3);
  const alone = await ask(port, "GET", "/v1/status");
  expect(alone).toMatchObject({ status: 503, text: expect.stringContaining("no member that does answers") });
});

test("a node that starts again without the others shows callers without a login nothing of an older state", async () => {
  const members = await freeNodePorts(3);
  const nodes = new Nodes(members);
  for (const { id } of members) await nodes.start(id);
  const [port = 0] = members.map(({ http }) => http);
  expect((await fetch(`http://127.0.0.1:${port}/v1/kv/a`, { method: "PUT", body: "secret" })).status).toBe(200);
  // This is what it begins with: the users come later.
  expect(await ask(port, "POST", "/v1/snapshot")).toMatchObject({ status: 200 });
  await addUsers(nodes);
  await eventually("node 1 to know", async () =>
    (await ask(port, "GET", "/v1/status")).status === 401 ? true : undefined,
  );
  for (const { id } of members) await nodes.stop(id);
  await nodes.start(1);
  expect(await ask(port, "GET", "/v1/kv/a?consistency=local")).toMatchObject({ status: 503 });
  expect(await ask(port, "GET", "/v1/status")).toMatchObject({ status: 503 });

  await nodes.start(2);
  const path = "/v1/kv/a?consistency=local";
  await eventually("a leader", async () => ((await ask(port, "GET", path, AS_ROOT)).status === 200 ? true : undefined));
  expect(await ask(port, "GET", path)).toMatchObject({ status: 401 });
  // Without users, it forgets them.
  const file = `${nodes.directory}/1/users`;
  expect(existsSync(file)).toBe(true);
  await nodes.running.get(1)?.store.users.change({ kind: "disable" }, { caller: AS_ROOT });
  await eventually("the file to go", () => (existsSync(file) ? undefined : true));
  expect(await ask(port, "GET", path)).toMatchObject({ status: 200, text: "secret" });
});

test("a strict node that starts alone trusts neither the rules of its snapshot, nor their absence", async () => {
  const members = await freeNodePorts(3);
  const nodes = new Nodes(members);
  for (const { id } of members) await nodes.start(id);
  const port = members[0]?.http ?? 0;
  const path = "/v1/kv/a?consistency=local";
  /** Node 1 misses a change, and then starts without the others. */
  const missing = async (change: () => Promise<unknown>) => {
    await ask(port, "GET", "/v1/kv/a", AS_ROOT);
    await nodes.running.get(1)?.node.snapshot();
    await nodes.stop(1);
    await change();
    for (const id of [2, 3]) await nodes.stop(id);
    await nodes.start(1, { statusWithoutQuorum: false });
  };
  expect((await fetch(`http://127.0.0.1:${port}/v1/kv/a`, { method: "PUT", body: "secret" })).status).toBe(200);
  await Promise.all(
    [...nodes.running.values()].map((node) => eventually("the version", () => node.identity || undefined)),
  );
  await missing(() => addUsers(nodes));
  expect(await ask(port, "POST", "/v1/snapshot", { [TIMEOUT_HEADER]: "500" })).toMatchObject({ status: 503 });
  expect(await ask(port, "GET", path)).toMatchObject({ status: 503 });
  expect(await ask(port, "GET", "/v1/status")).toMatchObject({ status: 503 });

  for (const id of [2, 3]) await nodes.start(id);
  await nodes.leader();
  const remove = () =>
    nodes.running.get(2)?.store.users.change({ kind: "deleteUser", user: "ann" }, { caller: AS_ROOT });
  await missing(() => eventually("a leader", () => remove()?.catch(() => undefined)));
  expect(await ask(port, "GET", "/v1/status", basic("ann"))).toMatchObject({ status: 503 });
});

test("a member that never applies the entry which turns users on refuses strangers, also after a restart", async () => {
  const members = await freeNodePorts(3);
  const nodes = new Nodes(members);
  for (const { id } of members) await nodes.start(id);
  const leader = await nodes.leader();
  const { node } = nodes.running.get(leader) as Server;
  const { http: port, id } = members.find((member) => member.id !== leader) as NodePorts;
  const propose = node.propose.bind(node);
  vi.spyOn(node, "propose").mockImplementation(async (...args) => {
    if (existsSync(`${nodes.directory}/${id}/users`) && nodes.running.has(id)) await nodes.stop(id);
    return propose(...args);
  });
  await addUsers(nodes, leader);
  await nodes.stopAll();
  await nodes.start(id);
  expect(await ask(port, "GET", "/v1/status")).toMatchObject({ status: 503 });
});

test("a member that was down for the users learns of them from any other, also without a quorum", async () => {
  const members = await freeNodePorts(5);
  const nodes = new Nodes(members);
  for (const { id } of members) await nodes.start(id);
  await eventually("the version", () => nodes.running.get(5)?.identity || undefined);
  await nodes.stop(5);
  await addUsers(nodes, await nodes.leader());
  // Only a majority is sure to know of the users at this point.
  await eventually("node 1's record", () => existsSync(`${nodes.directory}/1/users`) || undefined);
  await nodes.stopAll();
  for (const id of [1, 5]) await nodes.start(id);
  await eventually("its record", () => existsSync(`${nodes.directory}/5/users`) || undefined);
  await nodes.stop(1);
  expect(await ask(members[4]?.http ?? 0, "GET", "/v1/status")).toMatchObject({ status: 503 });
});

test("after a failed attempt to turn users on, a member deletes its record", async () => {
  const members = await freeNodePorts(3);
  const nodes = new Nodes(members);
  for (const { id } of members) await nodes.start(id);
  await eventually("the version", () => nodes.running.get(3)?.identity || undefined);
  const enabling = nodes.running.get(1)?.store.users.change({ kind: "enable" });
  await expect(enabling).rejects.toMatchObject({ code: "ErrRootUserNotExist" });
  await eventually("the record to go", () => (existsSync(`${nodes.directory}/1/users`) ? undefined : true));
  await nodes.stopAll();
  await nodes.start(1);
  expect(await ask(members[0]?.http ?? 0, "GET", "/v1/status")).toMatchObject({ status: 200 });
});

test("a follower deletes its record although the leader's HTTP address is silent", async () => {
  const members = await freeNodePorts(2);
  const nodes = new Nodes(members);
  for (const { id } of members) await nodes.start(id);
  const { http: port, id } = members[2 - (await nodes.leader())] as NodePorts;
  const silent = vi.spyOn(Forwarder.prototype, "send").mockResolvedValue({ kind: "unreachable", reason: "elsewhere" });
  onTestFinished(() => silent.mockRestore());
  expect(await ask(port, "POST", USERS_PATH)).toMatchObject({ status: 200 });
  await eventually("the record to go", () => (existsSync(`${nodes.directory}/${id}/users`) ? undefined : true));
  expect(await ask(port, "GET", "/v1/status")).toMatchObject({ status: 200 });
});

test("a learner that has not caught up lets the leader decide, and decides itself from then on", async () => {
  let catchUp: () => void = () => undefined;
  const caughtUp = new Promise<void>((resolve) => {
    catchUp = resolve;
  });
  const asked: string[] = [];
  let roles: number = MemberRole.LEARNER;
  const address = formatMemberAddress({ raft: "127.0.0.1:1", http: "127.0.0.1:2" });
  const members = [1, 2].map((id) => ({ id, roles: MemberRole.VOTER, priority: 0, address }));
  const memory = {
    hasUsers: false,
    keep(hasUsers: boolean) {
      this.hasUsers = hasUsers;
    },
  };
  const unknown = new RemoteAuthorizer({
    node: {
      status: { id: 2, leader: 1 } as NodeStatus,
      health: { isDamaged: false } as NodeHealth,
      isLeader: false,
      roles: () => roles,
      configuration: () => ({ index: 1, committed: true, joint: false, pending: false, members }) as never,
    },
    forwarder: {
      send: async (_to, { target }, _timeout, caller) => {
        asked.push(target);
        const status = caller?.authorization === undefined ? 401 : 200;
        return {
          kind: "answer",
          response: {
            status,
            headers: {},
            body: Buffer.from('{"error":"not logged in","message":"log in","definite":true}'),
          },
        };
      },
    },
    memory,
    activation: { learnFrom: async () => undefined, settle: async () => memory.keep(false) },
    poll: { run: async () => false },
    authStore: () => EMPTY_AUTH_STORE,
    refresh: () => caughtUp,
  });
  onTestFinished(() => unknown.stop());
  expect(unknown.isDoubtful).toBe(true);
  await unknown.allow([{ kind: "login" }], { caller: AS_ROOT });
  await expect(unknown.allow([{ kind: "root" }], {})).rejects.toThrow("log in");
  expect(asked).toEqual(["/v1/store/access", "/v1/store/access?role=root"]);
  expect(memory.hasUsers).toBe(true);
  catchUp();
  await unknown.allow([{ kind: "login" }], {});
  expect([unknown.isDoubtful, memory.hasUsers]).toEqual([false, false]);
  // A node that joins can catch up before it learns that it is a witness.
  roles = MemberRole.VOTER | MemberRole.WITNESS;
  expect(unknown.isDoubtful).toBe(true);
  roles = 0;
  unknown.removed();
  await expect(unknown.allow([{ kind: "login" }], {})).rejects.toThrow("log in");
});

test.each([
  ["has just joined", 0],
  ["was restarted", MemberRole.VOTER | MemberRole.WITNESS],
])("a witness that %s shows nothing until a member has said that there are no users", async (_, rolesAtStart) => {
  let roles: number = rolesAtStart;
  let isReachable = false;
  const address = formatMemberAddress({ raft: "127.0.0.1:1", http: "127.0.0.1:2" });
  const members = [1, 2].map((id) => ({ id, roles: MemberRole.VOTER, priority: 0, address }));
  const open = {
    kind: "answer",
    response: { status: 200, headers: {}, body: Buffer.from('{"users":false}') },
  } as const;
  const memory = { hasUsers: false, keep: () => undefined };
  const witness = new RemoteAuthorizer({
    statusWithoutQuorum: false,
    node: {
      status: { id: 2, leader: 0, lastIndex: 7, running: true } as NodeStatus,
      health: { isDamaged: false } as NodeHealth,
      isLeader: false,
      roles: () => roles,
      configuration: () => ({ index: 7, committed: true, joint: false, pending: false, members }) as never,
    },
    forwarder: { send: async () => (isReachable ? open : { kind: "unreachable", reason: "down" }) },
    memory,
    activation: { learnFrom: async () => undefined, settle: async () => undefined },
    poll: { run: async () => false },
    authStore: () => EMPTY_AUTH_STORE,
    refresh: async () => undefined,
  });
  onTestFinished(() => witness.stop());
  witness.started();
  roles = MemberRole.VOTER | MemberRole.WITNESS;
  await expect(witness.allow([{ kind: "login" }], {})).rejects.toMatchObject({ code: "ErrNoLeader" });
  isReachable = true;
  await witness.allow([{ kind: "login" }], {});
  isReachable = false;
  await witness.allow([{ kind: "login" }], {});
  // With a record of users, only the leader's word counts that there are none.
  isReachable = true;
  memory.hasUsers = true;
  await expect(witness.allow([{ kind: "login" }], {})).rejects.toMatchObject({ code: "ErrNoLeader" });
});
