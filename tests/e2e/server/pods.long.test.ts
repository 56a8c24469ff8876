/** `metalraft pod`: the members of a cluster follow the pods of a StatefulSet. The test plays Kubernetes. */

import { cpSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { eventually, runCli } from "../../support/processes/harness.js";
import { PodCluster } from "../../support/processes/pod-cluster.js";

test("members follow the pods: scaled up and down, to nothing and back, with a volume lost on the way", async () => {
  const pods = await PodCluster.create();
  await pods.scale(3);
  const first = await pods.voters(3);
  await pods.put(2, "kept", "since the beginning");
  await pods.scale(1);
  expect([...(await pods.voters(1)).keys()]).toEqual([pods.host(0)]);

  await pods.scale(3);
  const again = await pods.voters(3);
  expect(again.get(pods.host(0))).toBe(first.get(pods.host(0)));
  expect(again.get(pods.host(2))).not.toBe(first.get(pods.host(2)));

  await pods.end(0, "SIGKILL");
  rmSync(pods.volume(0), { recursive: true });
  pods.start(0);
  const replaced = await eventually("the pod's new node", async () => {
    const voters = await pods.voters(3);
    return voters.get(pods.host(0)) === again.get(pods.host(0)) ? undefined : voters;
  });
  expect(replaced.get(pods.host(1))).toBe(again.get(pods.host(1)));

  await pods.scale(0);
  await pods.scale(3);
  expect(await pods.voters(3)).toEqual(replaced);
  expect(await pods.get(0, "kept")).toBe("since the beginning");
});

test("pods with data start without Kubernetes, and one without answers its probes", async () => {
  const pods = await PodCluster.create();
  await pods.scale(3);
  const before = await pods.voters(3);
  pods.refuse();
  for (const ordinal of [1, 2]) await pods.end(ordinal, "SIGKILL");
  for (const ordinal of [1, 2, 3]) pods.start(ordinal);
  expect(await pods.ask(3, "/healthz")).toBe("ok\n");
  await pods.end(3);
  expect(await pods.voters(3)).toEqual(before);
  // Pod 0 knew the members all the time, while this one may still be starting.
  await eventually(
    "pod 1 to be ready",
    async () => (await fetch(`http://${pods.http(1)}/readyz`).catch(() => undefined))?.ok || undefined,
  );
  await pods.put(1, "written", "without Kubernetes");
});

test("pods that have all lost node.json and its copy keep their ids and their data", async () => {
  const pods = await PodCluster.create();
  await pods.scale(3);
  const before = await pods.voters(3);
  await pods.put(0, "kept", "in the logs");
  for (const ordinal of [0, 1, 2]) await pods.end(ordinal, "SIGKILL");
  for (const ordinal of [0, 1, 2]) {
    const directory = join(pods.volume(ordinal), String(before.get(pods.host(ordinal))));
    for (const name of ["node.json", "node.json.copy"]) rmSync(join(directory, name));
    pods.start(ordinal);
  }
  expect(await pods.voters(3)).toEqual(before);
  expect(await pods.get(1, "kept")).toBe("in the logs");
});

test("a directory without node.json that shows no cluster is never deleted", async () => {
  const [other, pods] = [await PodCluster.create(), await PodCluster.create()];
  await other.scale(1);
  const id = String((await other.voters(1)).get(other.host(0)));
  await other.scale(0);
  await pods.scale(1);
  await pods.voters(1);
  const directory = join(pods.volume(1), id);
  cpSync(join(other.volume(0), id), directory, { recursive: true, filter: (file) => !file.includes("node.json") });
  await pods.scale(2);
  await eventually("the warning", () => readFileSync(pods.logFile(1), "utf8").includes("also has the") || undefined);
  expect(readdirSync(directory)).toContain("wal-0000000001.log");
});

test("a pod that nobody has added yet ends without trying to leave", async () => {
  const pods = await PodCluster.create();
  pods.start(1, "--replicas", "2");
  await eventually("the node to wait", async () => (await pods.ask(1, "/readyz")).includes("no leader") || undefined);
  // By then it has asked in vain.
  await new Promise((resolve) => setTimeout(resolve, 2000));
  await pods.end(1);
  expect(readFileSync(pods.logFile(1), "utf8")).not.toMatch(/leaving the cluster|could not leave/);
});

test("a new cluster begins with the state of a backup", async () => {
  const [before, after] = [await PodCluster.create(), await PodCluster.create()];
  await before.scale(1);
  await before.voters(1);
  await before.put(0, "kept", "in the backup");
  const file = join(before.directory, "a.backup");
  expect((await runCli(["backup", file, "--node", before.http(0)])).code).toBe(0);
  await before.scale(0);
  after.start(0, "--replicas", "1", "--restore", file);
  await after.voters(1);
  expect(await after.get(0, "kept")).toBe("in the backup");
});

/** Three pods with the key "kept". */
async function threePods(): Promise<PodCluster> {
  const pods = await PodCluster.create();
  await pods.scale(3);
  await pods.voters(3);
  await pods.put(0, "kept", "all along");
  for (const ordinal of [1, 2]) await pods.get(ordinal, "kept");
  return pods;
}

test("a first pod that bootstrapped a cluster on a lost volume yields to the pods with the data", async () => {
  const pods = await threePods();
  await pods.scale(0);
  const before = [1, 2].map((ordinal) => readdirSync(pods.volume(ordinal)));
  rmSync(pods.volume(0), { recursive: true });
  await pods.scale(1);
  await pods.voters(1);
  await pods.scale(3);
  expect((await pods.ended(0)).code).toBe(1);
  expect([1, 2].map((ordinal) => readdirSync(pods.volume(ordinal)))).toEqual(before);
  // As the error says.
  rmSync(pods.volume(0), { recursive: true });
  pods.start(0);
  await eventually("the data", async () => (await pods.get(0, "kept")) === "all along" || undefined);
});

test("a scale-down keeps the majority when all pods end at once, and when the first one is down", async () => {
  const pods = await threePods();
  pods.want(1);
  await Promise.all([0, 1, 2].map((ordinal) => pods.end(ordinal)));
  pods.start(0);
  await pods.voters(1);

  await pods.scale(3);
  await pods.voters(3);
  await pods.end(0);
  const surplus = pods.scale(1);
  await new Promise((resolve) => setTimeout(resolve, 4000));
  pods.start(0);
  await surplus;
  await pods.voters(1);
  expect(await pods.get(0, "kept")).toBe("all along");
});

test("after two lost volumes, the third is recovered and the other pods join it", async () => {
  const pods = await threePods();
  const [id = ""] = readdirSync(pods.volume(2));
  const data = join(pods.volume(2), id);
  // A new node assumes users until its leader denies them, and a recovery would then need --without-login.
  await expect.poll(() => readdirSync(data)).not.toContain("users");
  await pods.scale(0);
  for (const ordinal of [0, 1]) rmSync(pods.volume(ordinal), { recursive: true });
  const recover = ["recover", "--data", data, "--members", `${id}=${pods.addresses(2)}`, "--yes"];
  expect((await runCli(recover)).code).toBe(0);
  await pods.scale(3);
  await pods.voters(3);
  expect(await pods.get(0, "kept")).toBe("all along");
});
