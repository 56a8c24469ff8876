/** The choice of a pod's node. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { pino } from "#included/pino";
import { SYSTEM_RUNTIME } from "../../../../host/server/environment/runtime.js";
import { Pod } from "../../../../host/server/pod/pod.js";
import { StatefulSet } from "../../../../host/server/pod/stateful-set.js";
import { PodVolume } from "../../../../host/server/pod/volume.js";
import { NodeFileSystem } from "../../../../host/storage/fs/node-file-system.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";

/** The node of the only pod, whose volume has a directory with these files. */
function chooseNode(files: Record<string, string>) {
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
  });
  return pod.chooseNode(new AbortController().signal);
}

test.each(["", '{"clus'])("a pod founds no empty cluster beside a log whose node.json is %j", async (text) => {
  await expect(chooseNode({ "node.json": text, "wal-1.log": "" })).rejects.toThrow(/3141592653.*node\.json is damaged/);
});

test("a pod that ended during its first start founds the cluster anew", async () => {
  expect(await chooseNode({ "wal-1.log": "" })).toMatchObject({ origin: "first" });
});
