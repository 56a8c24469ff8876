/** A campaign of the simulator as a Job: Kubernetes makes a pod for each share of the seeds, and the reports sum to one. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { eventually, jsonOf, runCli } from "../../support/processes/harness.js";
import { ControlPlane, type KubeObject } from "./control-plane.js";

const MANIFEST = fileURLToPath(new URL("../../../host/deploy/campaign.yaml", import.meta.url));
const INDEX = "batch.kubernetes.io/job-completion-index";
const PODS = "/api/v1/namespaces/default/pods";
const RUNS = 20;

interface JobPod extends KubeObject {
  readonly metadata: KubeObject["metadata"] & { readonly annotations: Readonly<Record<string, string>> };
  readonly spec: { readonly containers: readonly { readonly args: readonly string[] }[] };
}

/**
 * Runs the pod's container as a kubelet would, for fewer runs.
 * @returns its log
 */
async function runPod(plane: ControlPlane, { metadata, spec }: JobPod): Promise<string> {
  const index = metadata.annotations[INDEX] ?? "";
  const args = (spec.containers[0]?.args ?? []).map((argument) => argument.replace("$(JOB_COMPLETION_INDEX)", index));
  const run = await runCli([
    ...args,
    "--runs",
    `${RUNS}`,
    "--jobs",
    "1",
    "--out",
    join(plane.directory, metadata.name),
  ]);
  // The exit status also says that so few runs do not reach every rare path.
  const phase = run.stdout.includes('"failures":[]') ? "Succeeded" : "Failed";
  await plane.ask("PATCH", `${PODS}/${metadata.name}/status`, { status: { phase } });
  return run.stdout + run.stderr;
}

test("each pod of the Job takes its share of the seeds, and one report sums them up", async () => {
  const plane = await ControlPlane.start();
  await plane.kubectl("apply", "-f", MANIFEST);
  const pods = await eventually("eight pods", async () => {
    const found = await plane.list<JobPod>("pods");
    return found.length === 8 ? found : undefined;
  });
  const logs: string[] = [];
  for (const pod of pods) logs.push(await runPod(plane, pod));
  await plane.kubectl("wait", "--for=condition=Complete", "--timeout=60s", "job/metalraft-campaign");

  const file = join(plane.directory, "logs");
  writeFileSync(file, logs.join(""));
  const args = ["sim", "--sum", file, "--json"];
  const sum = await runCli(args);
  const report = jsonOf<{ runs: number; failures: unknown[] }>(args, { ...sum, code: 0 });
  expect(report).toMatchObject({ runs: 8 * RUNS, failures: [] });
});
