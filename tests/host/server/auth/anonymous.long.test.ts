/** A caller without a login gains nothing by coming early, or by keeping streams open. */

import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { expect, onTestFinished, test, vi } from "vitest";
import { MEMBERS_PATH, TRANSFER_PATH } from "../../../../host/client/admin-body.js";
import { encodeRequest, NOBODY } from "../../../../host/kv/request.js";
import { REQUESTS_PATH } from "../../../../host/port/net/http/forwarded-paths.js";
import { BACKUP_PATH } from "../../../../host/port/routes/backup.js";
import { GrpcClient } from "../../../../host/server/api/etcd/grpc-client.js";
import {
  AuthService,
  ClusterService,
  MaintenanceService,
  WatchService,
} from "../../../../host/server/api/etcd/messages.js";
import { MAX_UNCHECKED_CALLS } from "../../../../host/server/api/etcd/services/memory-guard.js";
import { Code } from "../../../../host/server/grpc/status.js";
import { startServer } from "../../../../host/server/index.js";
import { freeNodePorts, Nodes } from "../service/nodes.js";
import { AS_ROOT, ROOT_PASSWORD, ServedUsers } from "./served-users.js";

const peerURLs = ["http://127.0.0.1:1", "http://127.0.0.1:2"];

/** A server that gets users right after it has let the next caller in. */
async function aboutToGetUsers() {
  const server = await new Nodes(await freeNodePorts(1)).start(1);
  const { access, users } = server.store;
  await vi.waitFor(() => expect(server.store.isReady).toBe(true), 60_000);
  await users.change({ kind: "addUser", user: "root", password: ROOT_PASSWORD });
  await users.change({ kind: "grantRole", user: "root", role: "root" });
  const allow = access.allow.bind(access);
  vi.spyOn(access, "allow").mockImplementationOnce(async (...args) => {
    const permit = await allow(...args);
    await users.change({ kind: "enable" });
    return permit;
  });
  const stranger = new GrpcClient(`http://127.0.0.1:${server.port}`);
  onTestFinished(() => stranger.close());
  return { server, stranger };
}

test.each<[string, (stranger: GrpcClient) => Promise<unknown>]>([
  [
    "Snapshot",
    (stranger) => {
      const stream = stranger.open(MaintenanceService, "Snapshot");
      stream.send({});
      return stream[Symbol.asyncIterator]().next();
    },
  ],
  ["MemberAdd", (stranger) => stranger.call(ClusterService, "MemberAdd", { peerURLs, isLearner: true })],
  ["MemberUpdate", (stranger) => stranger.call(ClusterService, "MemberUpdate", { ID: 1n, peerURLs })],
  ["MemberRemove", (stranger) => stranger.call(ClusterService, "MemberRemove", { ID: 1n })],
  ["MemberList", (stranger) => stranger.call(ClusterService, "MemberList", { linearizable: true })],
])("%s is refused if the cluster gets users after the first check", async (_, call) => {
  const { server, stranger } = await aboutToGetUsers();
  const members = server.node.members();
  await expect(call(stranger)).rejects.toThrow("user name is empty");
  expect(server.node.members()).toEqual(members);
});

test.each([
  { method: "GET", url: BACKUP_PATH },
  { method: "POST", url: MEMBERS_PATH, body: JSON.stringify({ id: 2, raft: "127.0.0.1:1", role: "learner" }) },
  { method: "POST", url: REQUESTS_PATH, body: encodeRequest({ kind: "grant", id: 1n, ttl: 60 }, NOBODY) },
])("$method $url is refused if the cluster gets users after the first check", async (request) => {
  const { server } = await aboutToGetUsers();
  expect(await server.handle(request)).toMatchObject({ status: 401 });
});

test("an administrative request is refused if the cluster gets users before its body arrives", async () => {
  const server = await startServer();
  const anyone = new GrpcClient(server.url);
  onTestFinished(async () => {
    anyone.close();
    await server.stop();
  });
  const headers = { expect: "100-continue", "content-type": "application/json" };
  const early = request(`${server.url}${TRANSFER_PATH}`, { method: "POST", headers });
  early.flushHeaders();
  await once(early, "continue");
  await anyone.call(AuthService, "UserAdd", { name: "root", password: ROOT_PASSWORD });
  await anyone.call(AuthService, "UserGrantRole", { user: "root", role: "root" });
  await anyone.call(AuthService, "AuthEnable", {});
  const [response] = (await once(early.end('{"to":1}'), "response")) as [IncomingMessage];
  expect(response.resume().statusCode).toBe(401);
});

test("streams without a login are limited, and users still open theirs", async () => {
  const served = await ServedUsers.start();
  const open = (client: GrpcClient) => {
    const watch = client.open(WatchService, "Watch");
    watch.send({ createRequest: { key: Buffer.from("k") } });
    const first = watch[Symbol.asyncIterator]().next();
    return first.then(() => Code.OK).catch(({ code }) => code);
  };
  const stranger = served.client({});
  const outcomes = await Promise.all(Array.from({ length: MAX_UNCHECKED_CALLS + 10 }, () => open(stranger)));
  expect(outcomes.filter((code) => code === Code.OK)).toHaveLength(MAX_UNCHECKED_CALLS);
  expect(await open(served.client(AS_ROOT))).toBe(Code.OK);
});
