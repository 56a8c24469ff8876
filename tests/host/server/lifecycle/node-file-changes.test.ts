/** The messages about edits of node.json that a server undoes. */

import { expect, test } from "vitest";
import { type NodeRecord, writeNodeRecord } from "../../../../host/member/directory/node-record.js";
import { NodeFileChanges } from "../../../../host/server/lifecycle/node-file-changes.js";
import { replaceFile } from "../../../../host/storage/fs/replace-file.js";
import { FaultyDisk } from "../../storage/faulty-disk.js";

const DIRECTORY = "/node";
const FILE = `${DIRECTORY}/node.json`;

function identity(http: string): NodeRecord {
  return {
    cluster: "0x1",
    id: 1,
    origin: "first",
    transport: "tcp",
    start: { listen: "h:8201", http, members: [], join: [] },
  };
}

/** Edits the file, and starts a server with this HTTP address. */
async function messageAfter(edit: (text: string) => string, http: string): Promise<string | undefined> {
  const disk = new FaultyDisk();
  const fs = disk.mount();
  await writeNodeRecord(DIRECTORY, identity("h:8101"), fs);
  await replaceFile(FILE, edit(new TextDecoder().decode(disk.contents().get(FILE))), fs);
  const changes = new NodeFileChanges(DIRECTORY, fs);
  await writeNodeRecord(DIRECTORY, identity(http), fs);
  return changes.isFromCopy ? changes.describeRepair() : changes.describeLostEdits();
}

test("an edit that passes for damage is named, with the way to make it", async () => {
  expect(await messageAfter((text) => text.replace("8101", "8102"), "h:8101")).toMatch(
    /node.json has a wrong checksum, and says start.http = "h:8102"\. .*undoes any edit.*remove its field crc32c/,
  );
  expect(await messageAfter((text) => `${text},`, "h:8101")).toContain("node.json is not JSON");
});

test("an edit that the flags override is named", async () => {
  const edit = (text: string) => text.replace(/"crc32c": "\w+",/, '"note": 1,').replace("8101", "8102");
  expect(await messageAfter(edit, "h:8101")).toContain('no longer says note = 1, start.http = "h:8102": flags take');
});

test("an edit that stays, and a new flag without an edit, need no message", async () => {
  expect(await messageAfter((text) => text.replace("8101", "18101"), "h:18101")).toBeUndefined();
  expect(await messageAfter((text) => text, "h:9000")).toBeUndefined();
});
