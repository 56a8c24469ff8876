/** The directories and backups of key-value servers and of a group host open intact, and take further writes. */

import { expect, it, onTestFinished } from "vitest";
import { DiskSnapshotStore, GroupHost, GroupWal, TcpTransport } from "../../../host/index.js";
import { CLUSTER_VERSION } from "../../../host/kv/request.js";
import { readNodeRecord } from "../../../host/member/directory/node-record.js";
import { PodVolume } from "../../../host/server/pod/volume.js";
import { NodeFileSystem } from "../../../host/storage/fs/node-file-system.js";
import { CliProcess, QUICK, runCli, STEADY } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";
import { Archive, DAMAGE, IDS } from "./archive.js";

const ROOT = { authorization: `Basic ${btoa("root:sesame")}` };
const ANN = { authorization: `Basic ${btoa("ann:tulip")}` };

const get = async (url: string, headers: Record<string, string> = ROOT) => (await fetch(url, { headers })).json();
const statusOf = async (url: string, init: RequestInit = {}) => (await fetch(url, init)).status;

/** The keys in the form of expected.json. */
async function keysAt(url: string, headers?: Record<string, string>): Promise<unknown[][]> {
  const { keys }: { keys: Record<string, unknown>[] } = await get(url, headers);
  return keys.map((kv) => [kv["key"], kv["value"] ?? kv["base64"], kv["revision"], kv["created"], kv["version"]]);
}

/**
 * Starts the members in a directory, or one server from a backup, on free ports. Returns their URLs.
 * @param started receives the processes
 */
async function serve(archive: Archive, part: string, started: CliProcess[] = []): Promise<string[]> {
  const port = await freePort(2 * IDS.length);
  const http = (id: number) => `127.0.0.1:${port + 2 * id - 1}`;
  const member = (id: number) => `${id}=127.0.0.1:${port + 2 * id - 2},http=${http(id)}`;
  const isBackup = part.endsWith(".backup");
  const cwd = archive.directory;
  if (isBackup) {
    const args = ["restore", part, "--data", "restored", "--cluster", "again", "--members", member(1)];
    expect(await runCli(args, { cwd })).toMatchObject({ code: 0 });
  }
  const moved = ["--moved", ...IDS.flatMap((id) => ["--member", member(id)])];
  const starts = (isBackup ? [1] : IDS).map(async (id) => {
    const flags = isBackup ? ["--data", "restored"] : ["--data", `${part}/${id}`, ...moved];
    const node = new CliProcess(["serve", ...flags, ...QUICK, ...STEADY], { cwd });
    started.push(node);
    onTestFinished(() => expect(node.stderr.match(/"event":"[^"]+"/g)?.join()).not.toMatch(DAMAGE));
    await expect.poll(() => statusOf(`http://${http(id)}/readyz`)).toBe(200);
    return `http://${http(id)}`;
  });
  return Promise.all(starts);
}

/** @param index of the write that had the idempotency key */
async function expectUsersLeaseAndKey(url: string, lease: bigint | string, index: number): Promise<void> {
  expect(await statusOf(`${url}/v1/kv/key/8`, { headers: ANN })).toBe(200);
  expect(await statusOf(`${url}/v1/kv/late`, { headers: ANN })).toBe(403);
  expect(await statusOf(`${url}/v1/kv/late`)).toBe(401);
  expect(await get(`${url}/v1/leases/${lease}`)).toMatchObject({ keys: ["leased"] });
  const retry = { method: "PUT", body: "once", headers: { ...ROOT, "idempotency-key": "order-1" } };
  expect(await (await fetch(`${url}/v1/kv/once`, retry)).json()).toMatchObject({ index });
  expect(await statusOf(`${url}/v1/kv/new`, { method: "PUT", body: "x", headers: ROOT })).toBe(200);
}

it.each(["data", "cluster.backup"])("0.1.0 (94da225): %s keeps its keys, users and lease", async (part) => {
  const archive = new Archive("0.1.0-94da225");
  for (const url of await serve(archive, part)) {
    const values = Object.fromEntries(await keysAt(`${url}/v1/keys`));
    expect(values).toMatchObject({ "key/8": "value 188", late: "late 30", binary: "AP8B" });
    expect(values).not.toHaveProperty("key/7");
    if (part === "data")
      expect(await get(`${url}/v1/keys?key=key/8&revision=130`)).toMatchObject({ keys: [{ value: "value 128" }] });
    await expectUsersLeaseAndKey(url, 0x04f02b9185ca5386n, 248);
  }
  // The cluster version rises, and only then does the cluster get an identity.
  for (const directory of part === "data" ? IDS.map((id) => `data/${id}`) : ["restored"]) {
    const record = () => readNodeRecord(archive.path(directory));
    await expect.poll(record).toMatchObject({ clusterVersion: CLUSTER_VERSION, identity: expect.any(String) });
  }
});

it("0.1.0 (94da225): a pod takes the newest of the directories that are named by their nodes' ids", async () => {
  const volume = new PodVolume({
    path: new Archive("0.1.0-94da225").path("data"),
    fileSystem: new NodeFileSystem(),
    deleteTree: () => expect.unreachable(),
    createdAt: (directory) => Number(directory.endsWith("2")),
  });
  expect(await volume.present()).toMatchObject({ id: 2, origin: "first" });
});

it.each(["server", "cluster.backup"])("0.2.0: %s keeps its keys, users, lease and metrics", async (part) => {
  type Server = { keys: unknown; history: unknown; identity: string; lease: string; once: number; metrics: string[] };
  const archive = new Archive("0.2.0");
  const { history, identity, keys, lease, metrics, once } = archive.expected<Server>("server");
  const urls = await serve(archive, part);
  for (const url of urls) {
    expect(await keysAt(`${url}/v1/keys`)).toEqual(keys);
    if (part === "server") expect(await keysAt(`${url}/v1/keys?revision=40`)).toEqual(history);
    if (part === "server") expect(await get(`${url}/v1/status`)).toMatchObject({ identity });
    const scraped = await (await fetch(`${url}/metrics`, { headers: ROOT })).text();
    expect(metrics.filter((name) => !scraped.includes(`# TYPE ${name} `))).toEqual([]);
  }
  for (const url of urls) await expectUsersLeaseAndKey(url, lease, once);
});

it("0.3.0: servers with a roster keep their keys", async () => {
  const archive = new Archive("0.3.0");
  const urls = await serve(archive, "server");
  for (const url of urls)
    expect((await keysAt(`${url}/v1/keys`, {})).map((row) => row.slice(0, 3))).toEqual(archive.expected("server"));
  expect(await statusOf(`${urls[0]}/v1/kv/new`, { method: "PUT", body: "x" })).toBe(200);
});

it("2.0.0: servers keep their keys, rename their snapshots, and restart", async () => {
  const archive = new Archive("2.0.0");
  const recorded = archive.expected<unknown[]>("server");
  const started: CliProcess[] = [];
  const urls = await serve(archive, "server", started);
  for (const url of urls) expect(await keysAt(`${url}/v1/keys`, {})).toEqual(recorded);
  await expect.poll(() => archive.snapshotExtensions("server")).toEqual(["image"]);
  // This request needs cluster version 5.
  const raised = await fetch(`${urls[0]}/v1/revision`, { method: "POST", body: '{"above": 0}' });
  const { revision }: { revision: number } = await raised.json();
  expect(await statusOf(`${urls[0]}/v1/kv/new`, { method: "PUT", body: "x" })).toBe(200);
  for (const node of started) node.kill("SIGKILL");
  await Promise.all(started.map(({ ended }) => ended));
  for (const url of await serve(archive, "server"))
    expect(await keysAt(`${url}/v1/keys`, {})).toEqual([...recorded, ["new", "x", revision + 1, revision + 1, 1]]);
});

/**
 * Starts the host of groups, appends a word in each recorded group, and stops it. Returns the groups of its log.
 * @param added the words of earlier calls, and then the one to append
 */
async function appendToGroups(archive: Archive, added: string[]): Promise<number[]> {
  const own = { cluster: 7n, id: 1 };
  const port = await freePort();
  const wal = new GroupWal({ directory: archive.path("groups") });
  const host = new GroupHost({ ...own, wal, transport: new TcpTransport({ ...own, host: "127.0.0.1", port }) });
  await host.start();
  onTestFinished(() => host.stop());
  const groups = wal.groups.toSorted();
  const capacity = { electionTimeout: 100, electionJitter: 50, heartbeat: 20 };
  const checks = Object.entries(archive.expected<Record<string, string[]>>("groups")).map(async ([group, recorded]) => {
    const words: string[] = [];
    const machine = {
      apply: (command: Uint8Array) => words.push(Buffer.from(command).toString()),
      snapshot: () => Buffer.from(JSON.stringify(words)),
      restore: (bytes: Uint8Array) => void words.splice(0, words.length, ...JSON.parse(Buffer.from(bytes).toString())),
    };
    const snapshots = new DiskSnapshotStore({ directory: archive.path(`groups/snapshots/${group}`) });
    const members = [{ id: 1, address: `127.0.0.1:${port}` }];
    const node = await host.add(Number(group), { members, machine, snapshots, capacity });
    await expect.poll(() => node.isLeader).toBe(true);
    await node.propose(Buffer.from(added.at(-1) ?? ""));
    expect(words).toEqual([...recorded, ...added]);
  });
  await Promise.all(checks);
  await host.stop();
  return groups;
}

it("0.2.0: a shared log keeps its groups, except the removed one", async () => {
  expect(await appendToGroups(new Archive("0.2.0"), ["new"])).toEqual([1, 2, 3, 4]);
});

it("2.0.0: a host of groups renames its snapshots, and restarts", async () => {
  const archive = new Archive("2.0.0");
  expect(archive.snapshotExtensions("groups")).toEqual(["snap"]);
  await appendToGroups(archive, ["new"]);
  expect(archive.snapshotExtensions("groups")).toEqual(["image"]);
  expect(await appendToGroups(archive, ["new", "renamed"])).toEqual([1, 2]);
});
