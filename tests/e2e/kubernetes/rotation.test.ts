/** The backup Job's deadline, and its upload with an rclone that fails. */

import { execFileSync, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { findProgram } from "../../../host/tools/conda.mjs";

const CHART = fileURLToPath(new URL("../../../host/deploy/chart", import.meta.url));
const VALUES = "insecure=true,backup.schedule=@daily,backup.bucket=backups,backup.keep=1";

const rendered = execFileSync(findProgram("helm") ?? "helm", ["template", CHART, "--set", VALUES], {
  encoding: "utf8",
});
const job = parseAllDocuments(rendered)
  .find((document) => document.get("kind") === "CronJob")
  ?.toJS().spec.jobTemplate.spec;

test("a backup has a deadline", () => {
  expect(job.activeDeadlineSeconds).toBe(3600);
});

test.each([
  ["nothing", 0, /^$/],
  ["copy", 1, /^$/],
  ["lsf", 1, /not rotated: cannot list/],
  ["deletefile", 1, /not rotated: cannot delete old.backup/],
])("the upload, when %s fails", (failing, status, message) => {
  const standIns = `ls() { echo new.backup; }; rclone() { echo old.backup; [ "$1" != ${failing} ]; }`;
  const outcome = spawnSync("sh", ["-c", `${standIns}\n${job.template.spec.containers[0].args[0]}`], {
    encoding: "utf8",
  });
  expect(outcome).toMatchObject({ status, stderr: expect.stringMatching(message) });
});
