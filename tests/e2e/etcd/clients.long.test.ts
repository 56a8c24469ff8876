/** Clients of etcd that are not written in JavaScript, against a cluster of three. */

import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { runProgram } from "./programs.js";

/** Compiling the client of etcd for the first time. */
const BUILD_MS = 300_000;
const GO = new URL("go/", import.meta.url).pathname;

beforeAll(async () => {
  await runProgram("go", ["version"]);
});

async function startCluster(): Promise<string> {
  const cluster = await ServeCluster.start(3);
  const endpoints = cluster.members.map(({ http }) => `127.0.0.1:${http}`);
  await eventually("a leader", async () => {
    const responses = await Promise.all(endpoints.map((endpoint) => fetch(`http://${endpoint}/health`)));
    return responses.every(({ ok }) => ok) ? true : undefined;
  });
  return endpoints.join(",");
}

test("Go's clientv3 with its recipes", { timeout: BUILD_MS }, async () => {
  const program = join(temporaryDirectory(), "client");
  await runProgram("go", ["build", "-o", program, "."], { cwd: GO, env: { CGO_ENABLED: "0" } });
  expect(await runProgram(program, [await startCluster()])).toMatch(/ok\n$/);
});

test("etcdctl", { timeout: BUILD_MS }, async () => {
  const endpoints = await startCluster();
  const env = { ETCDCTL_API: "3", ETCDCTL_ENDPOINTS: endpoints };
  const etcdctl = (...args: string[]) => runProgram("etcdctl", args, { env });
  expect(await etcdctl("put", "greeting", "hello")).toBe("OK\n");
  expect(await etcdctl("get", "--prefix", "greet", "--print-value-only")).toBe("hello\n");
  expect(await etcdctl("lock", "a lock", "echo", "held")).toContain("held");
  expect(await etcdctl("endpoint", "health", "--write-out", "json")).not.toContain('"health":false');
  const members = JSON.parse(await etcdctl("member", "list", "--write-out", "json"));
  expect(members.members).toHaveLength(3);
  const statuses: { Status: { leader: number } }[] = JSON.parse(await etcdctl("endpoint", "status", "-w", "json"));
  const [
    {
      Status: { leader },
    },
  ] = statuses as [(typeof statuses)[0]];
  const next = (leader % 3) + 1;
  expect(await etcdctl("move-leader", next.toString(16))).toContain("Leadership transferred");
  expect(await etcdctl("alarm", "list")).toBe("");
  expect(await etcdctl("del", "greeting")).toBe("1\n");
  // It takes a snapshot from one member only, and checks that the digest is there.
  const [one = ""] = endpoints.split(",");
  const save = ["snapshot", "save", join(temporaryDirectory(), "saved")];
  const saved = await runProgram("etcdctl", save, { env: { ...env, ETCDCTL_ENDPOINTS: one } });
  expect(saved).toContain("Snapshot saved");
});
