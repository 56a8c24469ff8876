/** A pod's volume, with what the pod was before. */

import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { PodFolder } from "../../../../host/server/pod/volume.js";
import { markUnfinished, writeIdentity } from "../../../../host/server/lifecycle/data-dir.js";

test("a pod that ended while it restored a backup begins again, and removes what was left", async () => {
  const volume = mkdtempSync(join(tmpdir(), "metalraft-pod-"));
  onTestFinished(() => rmSync(volume, { recursive: true }));
  const pod = new PodFolder(volume);
  const [interrupted, again] = [pod.draw(), pod.draw()];
  mkdirSync(interrupted.data);
  await markUnfinished(interrupted.data, "metalraft restore");
  expect(await pod.newest()).toBeUndefined();

  mkdirSync(again.data);
  await writeIdentity(again.data, { cluster: "0x1", id: again.id, origin: "first", transport: "tcp" });
  expect(await pod.newest()).toMatchObject({ id: again.id, origin: "first" });
  expect(await pod.keepOnly(again)).toEqual([interrupted.id]);
  expect(readdirSync(volume)).toEqual([`${again.id}`]);
});
