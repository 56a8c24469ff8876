/** A pod's volume: its current node, and the deletion of earlier ones. */

import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { markUnfinished, writeNodeRecord } from "../../../../host/member/directory/node-record.js";
import { PodVolume } from "../../../../host/server/pod/volume.js";
import { NodeFileSystem } from "../../../../host/storage/fs/node-file-system.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";

function newVolume() {
  const path = temporaryDirectory();
  const deleteTree = (tree: string) => rm(tree, { recursive: true });
  const volume = new PodVolume({ path, fileSystem: new NodeFileSystem(), deleteTree });
  const addNode = async () => {
    const { data, id } = volume.draw(randomBytes);
    mkdirSync(data);
    await writeNodeRecord(data, { cluster: "0x1", id, origin: "first", transport: "tcp" });
    return id;
  };
  return { path, volume, addNode };
}

test("a pod that ended while it restored a backup begins again, and removes what was left", async () => {
  const { addNode, path, volume } = newVolume();
  const interrupted = volume.draw(randomBytes);
  mkdirSync(interrupted.data);
  await markUnfinished(interrupted.data, "metalraft restore");
  expect(await volume.present()).toBeUndefined();

  const id = await addNode();
  expect(await volume.present()).toMatchObject({ id, origin: "first" });
  expect(await volume.deleteObsolete(id, 7n)).toEqual({ deleted: [interrupted.id], kept: [] });
  expect(readdirSync(path)).toEqual([`${id}`]);
});

test("only a node that this very cluster has removed is deleted", async () => {
  const { addNode, path, volume } = newVolume();
  const [removed, foreign, unidentified] = [await addNode(), await addNode(), await addNode()];
  await volume.markRemoved(unidentified, 0n);
  await volume.markRemoved(removed, 7n);
  expect(volume.formerCluster()).toBe(7n);
  await volume.markRemoved(foreign, 8n);
  expect(await volume.present()).toBeUndefined();
  const [unmarked, own] = [await addNode(), await addNode()];
  mkdirSync(join(path, "20240101"));
  writeFileSync(join(path, "20240101", "notes"), "an operator's");
  writeFileSync(join(path, "42"), "a file");

  expect((await volume.deleteObsolete(own, 0n)).deleted).toEqual([]);
  expect((await volume.deleteObsolete(own, 7n)).deleted).toEqual([removed]);
  expect(readdirSync(path).sort()).toEqual([foreign, unidentified, unmarked, own, 20240101, 42].map(String).sort());
});

test("an operator's files in the directory of a removed node stay, and pass for no node", async () => {
  const { addNode, path, volume } = newVolume();
  const [removed, own] = [await addNode(), await addNode()];
  const directory = join(path, String(removed));
  const snapshot = "snapshot-0000000000000005";
  const created = ["wal-0000000001.log", "checkpoint.new", "users", `${snapshot}.image`, `${snapshot}.2.new`];
  created.push(
    "wal-0000000002.log.repair",
    "last-batch",
    "peer-copies.new",
    "corrupt",
    "owner.json.copy",
    "lock.7.12.ab-cd",
  );
  const added = ["monday.backup", "node.json.orig", `${snapshot}.image.saved`];
  for (const name of [...created, ...added]) writeFileSync(join(directory, name), "");
  await volume.markRemoved(removed, 7n);

  expect(await volume.deleteObsolete(own, 7n)).toEqual({ deleted: [removed], kept: [] });
  expect(readdirSync(directory).sort()).toEqual(added);
  expect(await volume.deleteObsolete(own, 7n)).toEqual({ deleted: [], kept: [] });
  expect(await volume.present()).toMatchObject({ id: own });
  expect(volume.damagedDirectory()).toBeUndefined();
});
