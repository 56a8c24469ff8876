/**
 * The chart on a real Kubernetes: Helm installs it, the StatefulSet's controller makes the pods, and the test plays the
 * machines that run them.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { eventually } from "../../support/processes/harness.js";
import { Load } from "./load.js";
import { NAME, Release } from "./release.js";

/** The next pod is replaced half a minute after the one before is ready. */
const UPGRADE = { timeout: 120_000 };

test("members follow the StatefulSet through scaling, an upgrade, a lost volume and a pause, and no write is lost", async () => {
  const release = await Release.install("replicas=1");
  const { plane, pods } = release;
  await release.voters(1);
  const [[, initialMember] = []] = await release.podIds();
  const load = new Load(pods);
  await release.set("upgrade", "replicas=3");
  await release.voters(3);
  await release.set("upgrade", "replicas=5");
  await release.voters(5);
  await release.set("upgrade", "replicas=3");
  const three = await release.voters(3);
  const tested = await plane.helm("test", "demo");
  expect(tested.stdout).toMatch(/Phase: +Succeeded/);

  const before = await release.podIds();
  expect(before.get(`${NAME}-0`), "scaling starts no pod again").toBe(initialMember);
  await release.set("upgrade", "podAnnotations.release=second");
  for (const name of [`${NAME}-2`, `${NAME}-1`, `${NAME}-0`]) {
    await eventually(
      `a new ${name}`,
      async () => {
        const uid = (await release.podIds()).get(name);
        return uid === undefined || uid === before.get(name) ? undefined : true;
      },
      UPGRADE,
    );
  }
  expect(await release.voters(3)).toEqual(three);

  await plane.kubectl("delete", "pvc", `data-${NAME}-1`, "--wait=false");
  await plane.kubectl("delete", "pod", `${NAME}-1`, "--wait=false");
  const replaced = await eventually("the pod's new node", async () => {
    const voters = await release.voters(3);
    return voters.get(`${NAME}-1`) === three.get(`${NAME}-1`) ? undefined : voters;
  });
  expect(replaced.get(`${NAME}-0`)).toBe(three.get(`${NAME}-0`));

  await release.set("upgrade", "replicas=0");
  await eventually("no pods", async () => ((await release.podIds()).size === 0 ? true : undefined));
  await release.set("upgrade", "replicas=3");
  expect(await release.voters(3)).toEqual(replaced);
  const { lost, written } = await load.stop();
  expect(written).toBeGreaterThan(100);
  expect(lost).toEqual([]);
});

test("a scale-down without the first pod is reverted, and no write is lost", async () => {
  const release = await Release.install("replicas=3", "terminationGracePeriodSeconds=10", "storage.whenScaled=Delete");
  const { plane, pods } = release;
  const three = await release.voters(3);
  const load = new Load(pods);
  const resume = pods.suspend(0);
  await release.set("upgrade", "replicas=1");
  await eventually("three pods again", async () => {
    const { stdout } = await plane.kubectl("get", "statefulset", NAME, "--output=jsonpath={.spec.replicas}");
    return stdout === "3" || undefined;
  });
  resume();
  expect(await release.voters(3)).toEqual(three);
  await plane.kubectl("scale", "statefulset", NAME, "--replicas=1");
  await release.voters(1);
  expect((await load.stop()).lost).toEqual([]);
  const claims = async () => (await plane.list("persistentvolumeclaims")).map(({ metadata }) => metadata.name);
  await eventually("the surplus claims to go", async () => (await claims()).join() === `data-${NAME}-0` || undefined);
});

test("surplus pods that are killed while they are needed keep their volumes, also with whenScaled=Delete", async () => {
  const release = await Release.install("replicas=3", "storage.whenScaled=Delete");
  const { plane, pods } = release;
  const three = await release.voters(3);
  const suspended = [0, 1, 2].map((ordinal) => pods.suspend(ordinal));
  await plane.kubectl("scale", "statefulset", NAME, "--replicas=1");
  await eventually("one pod", async () => (await release.podIds()).size === 1 || undefined);
  for (const resume of suspended) resume();
  await eventually("three pods again", async () => (await release.podIds()).size === 3 || undefined, UPGRADE);
  expect(await release.voters(3)).toEqual(three);
});

test("without the marker, the first pod creates no cluster beside the volumes of pods that were scaled away", async () => {
  const release = await Release.install("replicas=3");
  const { plane, pods } = release;
  const before = await release.voters(3);
  await release.set("upgrade", "replicas=0");
  await eventually("no pods", async () => ((await release.podIds()).size === 0 ? true : undefined));
  await plane.kubectl("delete", "pvc", `data-${NAME}-0`);
  await plane.kubectl("annotate", "configmap", `${NAME}-cluster`, "metalraft/cluster-");
  await release.set("upgrade", "replicas=1");
  await eventually("the pod to refuse", () => {
    const log = readFileSync(join(plane.directory, `${NAME}-0.log`), "utf8");
    return log.includes(`delete the claims data-${NAME}-1, data-${NAME}-2`) || undefined;
  });
  expect(pods.ready).toEqual([]);
  await release.set("upgrade", "replicas=3");
  expect((await release.voters(3)).get(`${NAME}-1`)).toBe(before.get(`${NAME}-1`));
});

test("the only pod creates no cluster on a lost volume until the operator says so, also after an upgrade", async () => {
  const release = await Release.install("replicas=1");
  const { plane, pods } = release;
  const before = await release.voters(1);
  await eventually("the marker", async () => {
    const { stdout } = await plane.kubectl("get", "configmap", `${NAME}-cluster`, "--output=yaml");
    return stdout.includes("metalraft/cluster: ") || undefined;
  });
  await release.set("upgrade", "replicas=0");
  await eventually("no pods", async () => ((await release.podIds()).size === 0 ? true : undefined));
  await plane.kubectl("delete", "pvc", `data-${NAME}-0`);
  await release.set("upgrade", "replicas=1");
  const command = await eventually("the pod to refuse", () => {
    const log = readFileSync(join(plane.directory, `${NAME}-0.log`), "utf8");
    return /"bootstrap-refused".* run: kubectl ([^"]+)"/.exec(log)?.[1];
  });
  expect(pods.ready).toEqual([]);
  await plane.kubectl(...command.split(" "));
  expect(await release.voters(1)).not.toEqual(before);
});
