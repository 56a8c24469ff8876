/** Users and their permissions, over every protocol. */

import { expect, onTestFinished, test } from "vitest";
import { GrpcClient } from "../../../../host/server/api/etcd/grpc-client.js";
import {
  AuthService,
  ClusterService,
  HealthService,
  KVService,
  LeaseService,
  LockService,
  MaintenanceService,
  ServingStatus,
  WatchService,
} from "../../../../host/server/api/etcd/messages.js";
import { startServer } from "../../../../host/server/index.js";
import { AS_ROOT, basic, bytes, ServedUsers } from "./served-users.js";

test("where there are users, nobody else reads or writes, over any protocol", async () => {
  const served = await ServedUsers.start();
  const stranger = served.client({});
  const put = { key: bytes("a"), value: bytes("1") };
  await expect(stranger.call(KVService, "Put", put)).rejects.toThrow("etcdserver: user name is empty");
  await expect(stranger.call(KVService, "Range", { key: bytes("a") })).rejects.toThrow(
    "etcdserver: user name is empty",
  );
  expect(await stranger.call(AuthService, "AuthStatus", {})).toMatchObject({ enabled: true });
  expect(await stranger.call(HealthService, "Check", {})).toMatchObject({ status: ServingStatus.SERVING });
  const refused = await fetch(`${served.url}/v1/kv/a`, { method: "PUT", body: "1" });
  expect(refused.status).toBe(401);
  expect(refused.headers.get("www-authenticate")).toBe('Basic realm="metalraft", charset="UTF-8"');
  expect(await served.ask("GET", "/v1/kv/a", {})).toMatch(/^401 .*"not logged in"/);
  expect(await served.ask("POST", "/v3/kv/put", {}, "{}")).toMatch(/^400/);
  expect(await served.ask("GET", "/v1/kv/a", basic("root", "wrong"))).toMatch(/^401 .*name or the password is wrong/);

  expect(await served.ask("PUT", "/v1/kv/a", AS_ROOT, "1")).toMatch(/^200/);
  const { kvs } = await served.client(AS_ROOT).call(KVService, "Range", { key: bytes("a") });
  expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(["1"]);
});

test("without TLS, users have to log in only once root has a password", async () => {
  const server = await startServer();
  onTestFinished(() => server.stop());
  const anyone = new GrpcClient(server.url, {}, {});
  onTestFinished(() => anyone.close());
  await anyone.call(AuthService, "UserAdd", { name: "root", options: { noPassword: true } });
  await anyone.call(AuthService, "UserGrantRole", { user: "root", role: "root" });
  await expect(anyone.call(AuthService, "AuthEnable", {})).rejects.toThrow("the user root has no password");
  await anyone.call(AuthService, "UserChangePassword", { name: "root", password: "toor" });
  await anyone.call(AuthService, "AuthEnable", {});
});

test("a token is as good as the password, until that changes", async () => {
  const served = await ServedUsers.start();
  await served.add("ann", ["READWRITE", "a/", "a0"]);
  const { token } = await served.client({}).call(AuthService, "Authenticate", { name: "ann", password: "ann" });
  await served.client({ token }).call(KVService, "Put", { key: bytes("a/1"), value: bytes("1") });
  expect(await served.ask("GET", "/v1/kv/a/1", { authorization: `Bearer ${token}` })).toBe("200 1");
  await served.client(AS_ROOT).call(AuthService, "UserChangePassword", { name: "ann", password: "new" });
  expect(await served.ask("GET", "/v1/kv/a/1", { authorization: `Bearer ${token}` })).toMatch(/^401 .*log in again/);
  await expect(served.client({ token }).call(KVService, "Range", { key: bytes("a/1") })).rejects.toThrow(
    "etcdserver: invalid auth token",
  );
  expect(await served.ask("GET", "/v1/kv/a/1", basic("ann", "new"))).toBe("200 1");
});

test("a user reads and writes what the roles allow, and nothing else, with any request", async () => {
  const served = await ServedUsers.start();
  await served.add("ann", ["READWRITE", "a/", "a0"], ["READ", "r/", "r0"]);
  const ann = served.client(basic("ann"));
  const denied = "etcdserver: permission denied";
  const own = { key: bytes("a/1"), value: bytes("1") };
  const other = { key: bytes("r/1"), value: bytes("1") };
  await ann.call(KVService, "Put", own);
  await ann.call(KVService, "Range", { key: bytes("r/"), rangeEnd: bytes("r0") });
  await expect(ann.call(KVService, "Put", other)).rejects.toThrow(denied);
  await expect(ann.call(KVService, "Range", { key: bytes("a"), rangeEnd: bytes("b") })).rejects.toThrow(denied);
  await expect(ann.call(KVService, "DeleteRange", { key: bytes("r/1") })).rejects.toThrow(denied);
  // A branch that is not taken would tell what was compared.
  await expect(ann.call(KVService, "Txn", { failure: [{ requestPut: other }] })).rejects.toThrow(denied);
  await expect(ann.call(KVService, "Txn", { compare: [{ key: bytes("x") }] })).rejects.toThrow(denied);
  await expect(ann.call(LockService, "Lock", { name: bytes("lock") })).rejects.toThrow(denied);

  expect(await served.ask("GET", "/v1/keys?prefix=a/", basic("ann"))).toMatch(/^200/);
  expect(await served.ask("GET", "/v1/keys", basic("ann"))).toMatch(/^403 .*may not read all keys"/);
  expect(await served.ask("GET", "/v1/kv/b?consistency=local", basic("ann"))).toMatch(/^403/);
  expect(await served.ask("GET", "/v1/watch?prefix=b", basic("ann"))).toMatch(/^403/);
  expect(await served.ask("DELETE", "/v1/kv/r/1", basic("ann"))).toMatch(/^403 .*may not write the key/);
  const txn = (key: string) => JSON.stringify({ then: [{ put: { key, value: "1" } }] });
  expect(await served.ask("POST", "/v1/txn", basic("ann"), txn("a/2"))).toMatch(/^200/);
  expect(await served.ask("POST", "/v1/txn", basic("ann"), txn("b"))).toMatch(/^403/);

  // Who ends a lease deletes its keys.
  const root = served.client(AS_ROOT);
  const { ID } = await root.call(LeaseService, "LeaseGrant", { TTL: 60 });
  await root.call(KVService, "Put", { ...other, lease: ID });
  await expect(ann.call(LeaseService, "LeaseRevoke", { ID })).rejects.toThrow(denied);
  // Who keeps it alive keeps them.
  await expect(ann.call(LeaseService, "LeaseKeepAlive", { ID })).rejects.toThrow(denied);
  await expect(ann.call(KVService, "Put", { ...own, lease: ID })).rejects.toThrow(denied);
});

test("administration takes the role root", async () => {
  const served = await ServedUsers.start();
  await served.add("ann", ["READWRITE", "\0", "\0"]);
  const [ann, root] = [served.client(basic("ann")), served.client(AS_ROOT)];
  const denied = "etcdserver: permission denied";
  await ann.call(ClusterService, "MemberList", {});
  await ann.call(MaintenanceService, "Status", {});
  await ann.call(AuthService, "UserGet", { name: "ann" });
  await ann.call(AuthService, "RoleGet", { role: "ann" });
  await expect(ann.call(KVService, "Compact", { revision: 1 })).rejects.toThrow(denied);
  await expect(ann.call(ClusterService, "MemberRemove", { ID: 1n })).rejects.toThrow(denied);
  await expect(ann.call(MaintenanceService, "Defragment", {})).rejects.toThrow(denied);
  await expect(ann.call(MaintenanceService, "HashKV", {})).rejects.toThrow(denied);
  await expect(ann.call(MaintenanceService, "Snapshot", {})).rejects.toThrow(denied);
  await expect(ann.call(AuthService, "UserAdd", { name: "bob", password: "bob" })).rejects.toThrow(denied);
  await expect(ann.call(AuthService, "UserList", {})).rejects.toThrow(denied);
  await expect(ann.call(AuthService, "AuthDisable", {})).rejects.toThrow(denied);
  await root.call(MaintenanceService, "Defragment", {});
  expect((await root.call(AuthService, "UserList", {})).users).toEqual(["ann", "root"]);

  const paths = [
    ["POST", "/v1/members"],
    ["DELETE", "/v1/members/1"],
    ["POST", "/v1/transfer"],
    ["POST", "/v1/snapshot"],
    ["POST", "/v1/store/requests"],
  ] as const;
  for (const [method, path] of paths) {
    expect(await served.ask(method, path, basic("ann"), "{}"), path).toMatch(/^403 .*role root/);
    expect(await served.ask(method, path, {}, "{}"), path).toMatch(/^401/);
  }
  for (const path of ["/v1/status", "/v1/members", "/v1/cluster", "/metrics"]) {
    expect(await served.ask("GET", path, basic("ann")), path).toMatch(/^200/);
    expect(await served.ask("GET", path, {}), path).toMatch(/^401/);
  }
  for (const path of ["/healthz", "/readyz", "/health", "/version"]) {
    expect(await served.ask("GET", path, {}), path).toMatch(/^200/);
  }
});

test("only root raises the revision, and not from a page of another site", async () => {
  const served = await ServedUsers.start();
  await served.add("ann", ["READWRITE", "\0", "\0"]);
  for (const value of ["old", "new"]) await served.ask("PUT", "/v1/kv/a", AS_ROOT, value);
  const raise = (headers: Record<string, string>) => served.ask("POST", "/v1/revision", headers, '{"above": 0}');
  const history = () => served.ask("GET", "/v1/keys?revision=2", AS_ROOT);
  expect(await raise({})).toMatch(/^401/);
  expect(await raise(basic("ann"))).toMatch(/^403/);
  expect(await raise({ ...AS_ROOT, origin: "http://other.example" })).toMatch(/^403 .*another site/);
  expect(await history()).toMatch(/^200 .*"old"/);
  expect(await raise(AS_ROOT)).toMatch(/^200/);
  expect(await history()).toMatch(/^410/);
});

test("a watch ends when it is no longer allowed, and the others go on", async () => {
  const served = await ServedUsers.start();
  await served.add("ann", ["READ", "a"], ["READ", "b"]);
  await served.add("bob", ["READ", "a"]);
  const root = served.client(AS_ROOT);
  const watch = async (name: string, key: string) => {
    const stream = served.client(basic(name)).open(WatchService, "Watch");
    stream.send({ createRequest: { key: bytes(key) } });
    const responses = stream[Symbol.asyncIterator]();
    const next = async () => (await responses.next()).value;
    return { first: await next(), next };
  };
  const [a, b, bob] = [await watch("ann", "a"), await watch("ann", "b"), await watch("bob", "a")];
  expect([a, b, bob].map(({ first }) => first?.canceled)).toEqual([false, false, false]);
  expect((await watch("bob", "b")).first).toMatchObject({
    created: true,
    canceled: true,
    cancelReason: "rpc error: code = PermissionDenied desc = etcdserver: permission denied",
  });

  await root.call(AuthService, "RoleRevokePermission", { role: "ann", key: bytes("a") });
  expect(await a.next()).toMatchObject({ canceled: true, cancelReason: expect.stringContaining("permission denied") });
  await root.call(KVService, "Put", { key: bytes("b"), value: bytes("1") });
  expect((await b.next())?.events).toHaveLength(1);
  await root.call(AuthService, "UserChangePassword", { name: "ann", password: "new" });
  expect(await b.next()).toMatchObject({ canceled: true, cancelReason: expect.stringContaining("invalid auth token") });
  await root.call(AuthService, "UserDelete", { name: "bob" });
  expect(await bob.next()).toMatchObject({ canceled: true });
});

test("who watches without a login is told to log in as soon as there are users", async () => {
  const served = await ServedUsers.start();
  const root = served.client(AS_ROOT);
  await root.call(AuthService, "AuthDisable", {});
  const stream = served.client({}).open(WatchService, "Watch");
  stream.send({ createRequest: { key: bytes("a") } });
  const responses = stream[Symbol.asyncIterator]();
  expect((await responses.next()).value).toMatchObject({ created: true, canceled: false });
  await root.call(AuthService, "AuthEnable", {});
  const reason = "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";
  expect((await responses.next()).value).toMatchObject({ canceled: true, cancelReason: reason });
});

test("a page of another site cannot use the login that a browser keeps", async () => {
  const served = await ServedUsers.start();
  const txn = '{"then":[{"put":{"key":"a","value":"1"}}]}';
  const from = (headers: object) => served.ask("POST", "/v1/txn", { ...AS_ROOT, ...headers }, txn);
  expect(await from({ origin: "http://elsewhere.example" })).toMatch(/^403 .*another site/);
  expect(await from({ origin: served.url })).toMatch(/^200/);
  // The explorer's page asks for the password itself, without a dialog of the browser.
  const { headers } = await fetch(`${served.url}/v1/cluster`, { headers: { "sec-fetch-dest": "empty" } });
  expect(headers.get("www-authenticate")).toBe('Bearer realm="metalraft"');
});
