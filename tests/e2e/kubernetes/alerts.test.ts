/** Prometheus' own tool takes a node's metrics and the alerts, and the alerts go off when they should. */

import { execFile, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ServeCluster } from "../../support/processes/cluster.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { deployFile } from "../guide/hosts.js";

const DEPLOY = fileURLToPath(new URL("../../../host/deploy/", import.meta.url));

test("alerts are valid, and go off when they should", async () => {
  const run = promisify(execFile);
  const checked = await run("promtool", ["check", "rules", `${DEPLOY}chart/files/alerts.yaml`]);
  expect(checked.stdout).toContain("SUCCESS");
  const tested = await run("promtool", ["test", "rules", `${DEPLOY}alerts.test.yaml`]);
  expect(tested.stdout).toContain("SUCCESS");
});

test("the starter's configuration of Prometheus loads the alerts", async () => {
  const file = `${temporaryDirectory()}/prometheus.yml`;
  writeFileSync(file, deployFile("prometheus.yml").replace("/opt/app/node_modules/metalraft/host/deploy/", DEPLOY));
  expect((await promisify(execFile)("promtool", ["check", "config", file])).stdout).toMatch(/SUCCESS: \d+ rules found/);
});

test("promtool finds nothing to say about a node's metrics", async () => {
  const cluster = await ServeCluster.start(1);
  const [{ http } = { http: 0 }] = cluster.members;
  await cluster.http.send(http, "PUT", "/v1/kv/a", "1");
  const reply = await cluster.http.send(http, "GET", "/metrics");
  if (reply.kind !== "reply") throw new Error(reply.reason);
  const linter = spawn("promtool", ["check", "metrics"], { stdio: ["pipe", "pipe", "pipe"] });
  const said = Promise.all([text(linter.stdout), text(linter.stderr)]);
  linter.stdin.end(reply.body);
  expect(await said).toEqual(["", ""]);
});
