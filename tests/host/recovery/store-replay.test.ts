/** A server's recovery keeps the entries after a dropped one or names them, and never repeats a revision. */

import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { succeeds } from "../../../host/base/runtime.js";
import type { AuthChange } from "../../../host/kv/auth/auth-store.js";
import { guarded, guardOf } from "../../../host/kv/guard.js";
import { KvMachine } from "../../../host/kv/machine.js";
import { encodeRequest, NOBODY, type StoreRequest } from "../../../host/kv/request.js";
import { StoppedNode } from "../../../host/node/stopped-node.js";
import { StoppedMember } from "../../../host/recovery/stopped-member.js";
import { replayStore } from "../../../host/recovery/store-replay.js";
import { type RunningServer, startServer } from "../../../host/server/index.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { writtenBy } from "../cli/complaint.js";
import { drawFrom, FaultyDisk } from "../storage/faulty-disk.js";

const bytes = (text: string) => Buffer.from(text);
const put = (key: string, lease = 0n) =>
  ({ kind: "put", request: { key: bytes(key), value: bytes("v"), lease } }) as const;
const rules = (change: AuthChange): StoreRequest => ({ kind: "rules", change });
const range = { key: bytes("a") };

const HISTORY: Record<string, StoreRequest> = {
  clusterVersion: { kind: "clusterVersion", version: 4 },
  identify: { kind: "identify", identity: 7n, replaces: 0n },
  addRoot: rules({ kind: "addUser", user: "root", password: "" }),
  grantRoot: rules({ kind: "grantRole", user: "root", role: "root" }),
  enable: rules({ kind: "enable", secret: bytes("secret") }),
  put: put("a"),
  txn: {
    kind: "txn",
    request: {
      compare: [{ ...range, target: "version", result: "equal", operand: 1 }],
      success: [put("b")],
      failure: [],
    },
  },
  addRole: rules({ kind: "addRole", role: "r" }),
  addRoleAgain: rules({ kind: "addRole", role: "r" }),
  addUser: rules({ kind: "addUser", user: "ann", password: "" }),
  changePassword: rules({ kind: "changePassword", user: "ann", password: "x" }),
  grantRole: rules({ kind: "grantRole", user: "ann", role: "r" }),
  grantPermission: rules({ kind: "grantPermission", role: "r", permission: { kind: "read", ...range } }),
  revokePermission: rules({ kind: "revokePermission", role: "r", range }),
  outdated: put("outdated"),
  revokeRole: rules({ kind: "revokeRole", user: "ann", role: "r" }),
  deleteRole: rules({ kind: "deleteRole", role: "r" }),
  deleteUser: rules({ kind: "deleteUser", user: "ann" }),
  grant: { kind: "grant", id: 1n, ttl: 60 },
  renew: { kind: "renew", ids: [1n] },
  leased: put("leased", 1n),
  expire: { kind: "expire", leases: [{ id: 1n, renewal: 1 }] },
  revoke: { kind: "revoke", id: 1n },
  deleteRange: { kind: "deleteRange", request: range },
  compact: { kind: "compact", revision: 3 },
  disable: rules({ kind: "disable" }),
};

/** Replays the history, up to a step, without one entry. After each step, a write of `after/STEP` follows. */
function replayWithout(lost: string, last = "disable") {
  const original = new KvMachine();
  const entries: { name: string; index: number; command: Uint8Array }[] = [];
  const append = (name: string, request: StoreRequest) => {
    const guard = guardOf(original.space.authStore) - Number(name === "outdated");
    const entry = { name, index: entries.length + 1, command: guarded(encodeRequest(request, NOBODY), guard) };
    entries.push(entry);
    original.apply(entry.command, { index: entry.index, term: 1 });
  };
  for (const [name, request] of Object.entries(HISTORY)) {
    append(name, request);
    append("", put(`after/${name}`));
    if (name === last) break;
  }
  const at = entries.findIndex(({ name }) => name === lost) + 1;
  const log = {
    snapshotIndex: 0,
    dropped: [{ first: at, last: at }],
    isDropped: (index: number) => index === at,
    commands: () => entries.filter(({ index }) => index !== at),
  };
  return replayStore(log, [], { clusterVersion: 4, hasUsers: original.space.authStore.isEnabled });
}

test.each(Object.keys(HISTORY))(
  "later writes survive the loss of %s, and the loss of the login is reported",
  (lost) => {
    const { machine } = replayWithout(lost);
    expect(Object.keys(HISTORY).filter((name) => machine.get(`after/${name}`) === undefined)).toEqual([]);
    const isOpen = ["addRoot", "grantRoot", "enable"].includes(lost);
    if (!isOpen) expect(machine.get("outdated")).toBeUndefined();
    expect(replayWithout(lost, lost === "disable" ? lost : "compact").forecast.losesLogin).toBe(isOpen);
  },
);

test.each([
  ["put", ['txn "b"', "addRole"]],
  ["grant", ['put "leased"', "revoke"]],
  ["addUser", ["changePassword", "grantRole", "revokeRole", "deleteUser"]],
  ["deleteUser", []],
])("the entries that fail without %s are named", (lost, requests) => {
  expect(replayWithout(lost).forecast.failing.map(({ request }) => request)).toEqual(requests);
});

async function serve(data: string) {
  const server = await startServer({ data });
  onTestFinished(() => server.stop());
  const call = async (path: string, body = {}) => {
    const response = await fetch(`${server.url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
    expect(response.status).toBe(200);
    return Number(((await response.json()) as { header: { revision: string } }).header.revision);
  };
  return { server, call, write: (key: string) => call("kv/put", { key: btoa(key), value: btoa(key) }) };
}

const recovery = (data: string) => ["recover", "--data", data, "--members", "1=127.0.0.1:8201,http=127.0.0.1:8101"];

test("a lagging node continues above all revisions of the old cluster, whose watchers must list again", async () => {
  const [data, lagging] = [temporaryDirectory(), join(temporaryDirectory(), "data")];
  const first = await serve(data);
  await first.write("in-snapshot");
  await fetch(`${first.server.url}/v1/snapshot`, { method: "POST" });
  await first.write("in-log");
  await first.server.stop();
  cpSync(data, lagging, { recursive: true });
  const seen = await (await serve(data)).write("lost");
  await writtenBy([...recovery(lagging), "--yes"], 0);
  const { server, write } = await serve(lagging);
  expect(await write("new")).toBeGreaterThan(seen);
  expect(await (await fetch(`${server.url}/v1/watch?since=${seen}`)).text()).toContain("event: compacted");
  const keys = ["in-log", "in-snapshot", "new"].map((key) => ({ key }));
  expect(await (await fetch(`${server.url}/v1/keys`)).json()).toMatchObject({ keys });
});

test.each(["recover", "restore"])(
  "after %s, no write gets an entity tag that the old cluster gave out",
  async (how) => {
    const [data, next] = [temporaryDirectory(), join(temporaryDirectory(), "data")];
    const put = async ({ url }: RunningServer) => {
      const response = await fetch(`${url}/v1/kv/stock`, { method: "PUT", body: "1" });
      return Number(response.headers.get("etag")?.replaceAll('"', ""));
    };
    const first = await serve(data);
    const kept = await put(first.server);
    const backup = join(temporaryDirectory(), "backup");
    await writtenBy(["backup", backup, "--node", first.server.endpoint], 0);
    await first.server.stop();
    if (how === "recover") cpSync(data, next, { recursive: true });
    const old = await serve(data);
    let seen = 0;
    for (let writes = 0; writes < 20; writes++) seen = await put(old.server);
    const [, ...target] = recovery(next);
    const flags = how === "recover" ? ["--yes"] : [backup, "--cluster", "0x1"];
    await writtenBy([how, ...target, ...flags, "--keep-revisions"], 0);
    const { server } = await serve(next);
    expect((await fetch(`${server.url}/v1/kv/stock`)).headers.get("etag")).toBe(`"${kept}"`);
    expect(await put(server)).toBeGreaterThan(seen);
  },
);

test("--keep-revisions keeps the history, and continues with the next revision", async () => {
  const data = temporaryDirectory();
  const first = await serve(data);
  const revision = await first.write("a");
  await first.write("a");
  await first.server.stop();
  const { stderr } = await writtenBy([...recovery(data), "--keep-revisions", "--yes"], 0);
  expect(stderr).not.toContain("list again");
  const { call, write } = await serve(data);
  expect(await call("kv/range", { key: btoa("a"), revision })).toBe(revision + 1);
  expect(await write("b")).toBe(revision + 2);
});

test("a recovery can be repeated after a power failure at any of its calls", async () => {
  const data = temporaryDirectory();
  const { server, write } = await serve(data);
  const seen = await write("kept");
  await server.stop();
  const files = new Map(readdirSync(data).map((name) => [`/data/${name}`, readFileSync(join(data, name))]));
  for (let calls = 0, isDone = false; !isDone; calls++) {
    const disk = FaultyDisk.of(files);
    const options = () => ({ id: 1, directory: "/data", fileSystem: disk.mount() });
    const interrupted = new StoppedMember(options());
    let left = calls;
    disk.fault = (call) => (/write|sync|rename|remove/.test(call) && left-- <= 0 ? "EIO" : undefined);
    isDone = await succeeds(interrupted.write([{ id: 1 }]));
    disk.fault = () => undefined;
    disk.crash(drawFrom(calls + 1));
    if (!isDone) await new StoppedMember(options()).write([{ id: 1 }]);
    disk.kill();
    const facts = { clusterVersion: undefined, hasUsers: false };
    const { machine } = await new StoppedNode(options()).replay((log, state) => replayStore(log, state, facts));
    expect(machine.get("kept"), `after ${calls} calls`).toBeDefined();
    expect(machine.space.compacted).toBeGreaterThan(seen);
  }
});

test("a dry run names the failing entries, and a recovery that turns the login off needs consent", async () => {
  const data = temporaryDirectory();
  const { call, server } = await serve(data);
  await call("auth/user/add", { name: "root", password: "password" });
  await call("auth/user/grant", { user: "root", role: "root" });
  await call("auth/enable");
  await server.stop();
  for (const name of readdirSync(data)) if (name.endsWith(".image")) rmSync(join(data, name));
  const file = join(data, "wal-0000000001.log");
  writeFileSync(file, readFileSync(file, "latin1").replace("$scrypt$", "$broken$"), "latin1");
  const { stderr } = await writtenBy(recovery(data), 1);
  expect(stderr).toMatch(/FAILS: entry \d+, enable: there is no user root/);
  expect(stderr).toContain("AUTHENTICATION WILL BE OFF");
  const before = readFileSync(file);
  expect((await writtenBy([...recovery(data), "--yes"], 1)).stderr).toContain("add --without-login");
  expect(readFileSync(file)).toEqual(before);
  await writtenBy([...recovery(data), "--yes", "--without-login"], 0);
});
