/** A caller without a login gains nothing by coming early, or by keeping streams open. */

import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { TRANSFER_PATH } from "../../../../host/client/admin-body.js";
import { GrpcClient } from "../../../../host/server/api/etcd/grpc-client.js";
import { AuthService, WatchService } from "../../../../host/server/api/etcd/messages.js";
import { MAX_UNCHECKED_CALLS } from "../../../../host/server/api/etcd/services/memory-guard.js";
import { startServer } from "../../../../host/server/index.js";
import { Code } from "../../../../host/server/net/grpc/status.js";
import { AS_ROOT, ROOT_PASSWORD, ServedUsers } from "./served-users.js";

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
