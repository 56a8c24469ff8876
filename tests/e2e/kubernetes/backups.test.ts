/** Backups in a bucket or a claim: a Job writes them, and a new release begins with one. rclone is the bucket's server, too. */

import { spawn } from "node:child_process";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { findProgram } from "../../../host/tools/conda.mjs";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";
import type { KubeObject } from "./control-plane.js";
import { NAME, Release } from "./release.js";

const KEY = { id: "a-key-for-tests", secret: "not/a+secret" };

/** An operator's backup, and those of an earlier release of the chart, of another release, and of an earlier cluster. */
const FOREIGN = ["0-manual", "2020-01-01T00-00-00Z", "2020-01-01T00-00-00Z.other.demo-metalraft.0123456789abcdef"]
  .concat(`2020-01-01T00-00-00Z.default.${NAME}.0123456789abcdef`)
  .map((name) => `${name}.backup`);

/**
 * Makes two backups beside foreign ones in a directory, of which one is to stay.
 * @returns its name
 */
async function backUpTwice({ plane, pods }: Release, directory: string): Promise<string> {
  mkdirSync(directory, { recursive: true });
  for (const name of FOREIGN) writeFileSync(join(directory, name), "not the job's");
  for (const value of ["first", "second"]) {
    expect((await fetch(`http://${pods.http(0)}/v1/kv/kept`, { method: "PUT", body: value })).status).toBe(200);
    await plane.kubectl("create", "job", value, `--from=cronjob/${NAME}-backup`);
    await plane.kubectl("wait", "--for=condition=Complete", "--timeout=60s", `job/${value}`);
  }
  const names = readdirSync(directory).sort();
  expect(names).toEqual([
    ...[...FOREIGN].sort(),
    expect.stringMatching(/Z\.default\.demo-metalraft\.[0-9a-f]{16}\.backup$/),
  ]);
  return names.at(-1) ?? "";
}

/**
 * Installs the release anew on empty volumes.
 * @returns the value that it then has
 */
async function reinstall(release: Release, ...values: readonly string[]): Promise<string> {
  const { plane, pods } = release;
  await plane.helm("uninstall", "demo");
  await eventually("no pods", async () => ((await release.podIds()).has(`${NAME}-0`) ? undefined : true));
  await plane.kubectl("delete", "pvc", `data-${NAME}-0`);
  await release.set("install", ...values);
  await release.voters(1);
  return await (await fetch(`http://${pods.http(0)}/v1/kv/kept`)).text();
}

/** A bucket named "backups" in a directory. */
async function startBucket(): Promise<{ readonly directory: string; readonly endpoint: string }> {
  const directory = temporaryDirectory();
  mkdirSync(join(directory, "backups"));
  const address = `127.0.0.1:${await freePort()}`;
  const args = ["serve", "s3", directory, "--addr", address, "--auth-key", `${KEY.id},${KEY.secret}`];
  const server = spawn(findProgram("rclone") ?? "rclone", args, { stdio: "ignore" });
  onTestFinished(() => void server.kill("SIGKILL"));
  const endpoint = `http://${address}`;
  await eventually("the bucket", () => fetch(endpoint).catch(() => undefined));
  return { directory: join(directory, "backups", "demo"), endpoint };
}

test("a Job writes backups to a bucket and removes old ones, and a new release begins with the newest", async () => {
  const { endpoint, directory } = await startBucket();
  const release = await Release.install("replicas=1", "s3.secret=bucket", `s3.endpoint=${endpoint}`);
  const { plane } = release;
  const literals = [`AWS_ACCESS_KEY_ID=${KEY.id}`, `AWS_SECRET_ACCESS_KEY=${KEY.secret}`];
  await plane.kubectl("create", "secret", "generic", "bucket", ...literals.map((one) => `--from-literal=${one}`));
  await release.set("upgrade", "backup.schedule=@yearly", "backup.bucket=backups/demo", "backup.keep=1");
  await release.voters(1);
  const newest = await backUpTwice(release, directory);
  expect(await reinstall(release, "restore.bucket=backups", `restore.file=demo/${newest}`)).toBe("second");
});

test("the same with a claim, which only Jobs mount; the restore settings may stay", async () => {
  const release = await Release.install(
    "replicas=1",
    "backup.schedule=@yearly",
    "backup.claim=backups",
    "backup.keep=1",
  );
  const { plane, pods } = release;
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  const claims = "/api/v1/namespaces/default/persistentvolumeclaims";
  const claim = await plane.ask<KubeObject>("POST", claims, { metadata: { name: "backups" }, spec });
  await release.voters(1);
  const newest = await backUpTwice(release, pods.directory(claim?.metadata.uid ?? ""));
  expect(await reinstall(release, "restore.claim=backups", `restore.file=${newest}`)).toBe("second");
  await plane.kubectl("delete", "pvc", "backups", "--wait=false");
  await release.set("upgrade", "replicas=2");
  await release.voters(2);
});
