/** The rules that exist only so that directories in older formats start. Each test fails without its rule. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { readNodeRecord, writeNodeRecord } from "../../../host/member/directory/node-record.js";
import { MemberRecord, NO_FACTS } from "../../../host/member/directory/record.js";
import { ListCheck } from "../../../host/member/list-check.js";
import { PodVolume } from "../../../host/server/pod/volume.js";
import { NodeFileSystem } from "../../../host/storage/fs/node-file-system.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { journal } from "../replica/machines.js";
import { VirtualCluster } from "../replica/virtual-cluster.js";

const OLDEST = { cluster: "0x1", id: 2, origin: "first" } as const;

it("node.json opens without a checksum, a copy, a transport and a start", () => {
  const data = temporaryDirectory();
  writeFileSync(join(data, "node.json"), JSON.stringify(OLDEST));
  expect(readNodeRecord(data)).toEqual({ ...OLDEST, transport: "tcp" });
});

it("a damaged node.json without a checksum is left to the flags, if there is a log", () => {
  const data = temporaryDirectory();
  writeFileSync(join(data, "node.json"), '{"cluster": "0x');
  expect(() => readNodeRecord(data)).toThrow("cannot be read");
  writeFileSync(join(data, "wal-0000000001.log"), "");
  expect(readNodeRecord(data)).toBeUndefined();
});

it("node.json with a cluster version has a suffix on its transport, and opens with it", async () => {
  const data = temporaryDirectory();
  const record = { ...OLDEST, transport: "udp", clusterVersion: 4 } as const;
  await writeNodeRecord(data, record);
  expect(readFileSync(join(data, "node.json"), "utf8")).toContain('"udp; the cluster has been upgraded');
  expect(readNodeRecord(data)).toEqual(record);
});

it("a member with a log and no storage id runs, and is refused once it has lost that log", async () => {
  const cluster = new VirtualCluster(2);
  await cluster.startAll(journal);
  await cluster.stopAll();
  for (const disk of cluster.disks.values()) disk.record = undefined;
  const [leader] = await cluster.startAll(journal);
  await cluster.settle(leader.commands.add("a"));
  await cluster.sleep(1000);
  await cluster.stop(2);
  cluster.disks.delete(2);
  await expect(cluster.start(journal, 2)).rejects.toThrow("its data is gone");
});

it("a server without a roster keeps the unknown ids of its list, and refuses further ones", async () => {
  const record = new MemberRecord(undefined, NO_FACTS);
  const members = [{ id: 1 }];
  const start = (...ids: number[]) => {
    const context = {
      id: 1,
      node: { configuration: () => ({ index: 5, members }), members: () => members },
      record,
      transport: { addresses: { suggest: () => undefined } },
      notice: () => undefined,
      signal: AbortSignal.abort(),
    };
    const options = { listed: ids.map((id) => ({ id })), mayBeOutdated: true, onFailure: () => expect.unreachable() };
    return new ListCheck(context as never, options).check([1], {
      announce: async () => {},
      isForeign: async () => false,
    });
  };
  await start(1, 2, 3);
  await record.update({ hasLog: true });
  await start(1, 2, 3);
  await expect(start(1, 2, 4)).rejects.toThrow("with join");
});

it.each([1, 2, 3])("a pod whose volume has several unmarked nodes runs the newest one: %i", async (newest) => {
  const path = temporaryDirectory();
  for (const id of [1, 2, 3]) {
    mkdirSync(join(path, `${id}`));
    await writeNodeRecord(join(path, `${id}`), { ...OLDEST, id, transport: "tcp" });
  }
  const volume = new PodVolume({
    path,
    fileSystem: new NodeFileSystem(),
    deleteTree: () => expect.unreachable(),
    createdAt: (directory) => Number(directory.endsWith(`${newest}`)),
  });
  expect(await volume.present()).toMatchObject({ id: newest });
});
