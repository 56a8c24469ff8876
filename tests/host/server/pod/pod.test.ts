/** The choice of a pod's node. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { pino } from "#included/pino";
import { writeNodeRecord } from "../../../../host/member/directory/node-record.js";
import { SYSTEM_RUNTIME } from "../../../../host/port/runtime.js";
import { Pod, type PodOptions } from "../../../../host/server/pod/pod.js";
import { StatefulSet } from "../../../../host/server/pod/stateful-set.js";
import { PodVolume } from "../../../../host/server/pod/volume.js";
import { NodeFileSystem } from "../../../../host/storage/fs/node-file-system.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";

/** The node of the only pod, whose volume has a directory with these files. */
function chooseNode(files: Record<string, string>, options: Partial<PodOptions> = {}, stop = new AbortController()) {
  const path = temporaryDirectory();
  const directory = join(path, "3141592653");
  mkdirSync(directory);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const pod = new Pod({
    set: new StatefulSet({ pod: "m-0", host: "m-{n}", raftPort: 8201, httpPort: 8101 }),
    cluster: 1n,
    client: { request: async () => ({ kind: "unreachable", reason: "no such pod" }), close: () => undefined },
    login: () => ({}),
    volume: new PodVolume({ path, fileSystem: new NodeFileSystem(), deleteTree: () => Promise.reject(new Error()) }),
    self: { host: "m-0", port: 8101 },
    replicas: async () => 1,
    runtime: SYSTEM_RUNTIME,
    log: pino({ enabled: false }),
    ...options,
  });
  return pod.chooseNode(stop.signal);
}

test.each(["", '{"clus'])("a pod bootstraps no empty cluster beside a log whose node.json is %j", async (text) => {
  await expect(chooseNode({ "node.json": text, "wal-1.log": "" })).rejects.toThrow(/3141592653.*node\.json is damaged/);
});

test.each([{}, { "wal-1.log": "" }])("a pod bootstraps no empty cluster beside a snapshot and %j", async (files) => {
  await expect(chooseNode({ ...files, "snapshot-0000000000000005.image": "" })).rejects.toThrow(
    /3141592653.*node\.json is damaged/,
  );
});

test.each([{ "wal-1.log": "" }, { "wal-1.log": "", "node.json": "" }, { "snapshot-0000000000000005.image": "" }])(
  "a pod that has only %j goes on as the same node, and creates no cluster",
  async (files) => {
    const set = new StatefulSet({ pod: "m-1", host: "m-{n}", raftPort: 8201, httpPort: 8101 });
    const node = await chooseNode(files, { set, replicas: async () => 3 });
    expect(node).toMatchObject({ id: 3141592653, origin: "joined", members: [] });
  },
);

test.each(["node.json", "node.json.copy"])("a pod that has only %s stays the same node", async (name) => {
  const source = temporaryDirectory();
  await writeNodeRecord(source, { cluster: "0x1", identity: "0x7", id: 3141592653, origin: "first", transport: "tcp" });
  const node = await chooseNode({ [name]: readFileSync(join(source, name), "utf8") });
  expect(node).toMatchObject({ id: 3141592653, identity: 7n });
});

test.each([
  { claims: [{ name: "data-m-2", ordinal: 2 }], hint: /scale up to 3 pods.*delete the claims data-m-2/ },
  { claims: "forbidden" as const, hint: /scale up to them.*get persistentvolumeclaims/ },
  { claims: undefined, hint: /Kubernetes does not say/ },
])("a lone pod without a marker bootstraps no cluster if the dormant claims are $claims", async ({ claims, hint }) => {
  const stop = new AbortController();
  const log = pino({ level: "error" }, { write: (line) => stop.abort(line) });
  expect(await chooseNode({}, { dormantClaims: async () => claims, log }, stop)).toBeUndefined();
  expect(stop.signal.reason).toMatch(hint);
});

test("a pod bootstraps no cluster while a surplus pod keeps its status to itself", async () => {
  const stop = new AbortController();
  const lines: string[] = [];
  const write = (line: string) => {
    lines.push(line);
    stop.abort();
  };
  const log = pino({}, { write });
  const body = Buffer.from(JSON.stringify({ error: "no leader", message: "it has restarted", definite: true }));
  const client: PodOptions["client"] = {
    request: async ({ host }) =>
      host === "m-2"
        ? { kind: "answer", response: { status: 503, headers: {}, body } }
        : { kind: "unreachable", reason: "no such pod" },
    close: () => undefined,
  };
  expect(await chooseNode({}, { client, log }, stop)).toBeUndefined();
  expect(lines[0]).toMatch(/m-2:8101.*waiting to create the cluster/);
  expect(lines[1]).toMatch(/m-2:8101.*refuse their status.*metalraft recover/);
});

test("a pod that ended during its first start bootstraps the cluster anew", async () => {
  expect(await chooseNode({ "wal-1.log": "" })).toMatchObject({ origin: "first", hostName: "m-0" });
});
