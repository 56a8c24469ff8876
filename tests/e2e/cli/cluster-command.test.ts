/** `metalraft cluster` from its start to its end. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { filesOf } from "../../../host/cli/certs/certs-directory.js";
import { longTest } from "../../support/extent.js";
import { CliProcess, eventually, QUICK, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { holdPort } from "../../support/processes/held-port.js";
import { HOST, HttpClient } from "../../support/processes/http-client.js";
import { sharedByTests, untilTestEnds } from "../../support/processes/lifetime.js";
import { freePort } from "../../support/processes/ports.js";

/** Flags with ports that are free, for three nodes. */
async function portFlags(): Promise<string[]> {
  return ["--http-port", String(await freePort(3)), "--raft-port", String(await freePort(3))];
}

interface RunningNode {
  readonly id: number;
  readonly port: number;
  readonly pid: number;
}

/** Starts a cluster and waits until it says that it is there. */
async function startCluster(args: readonly string[], lifetime = untilTestEnds) {
  const command = new CliProcess(["cluster", ...QUICK, ...args], { lifetime });
  const nodes = await eventually("the nodes", () => {
    const lines = [...command.stdout.matchAll(/node (\d+) {2}https?:\/\/127\.0\.0\.1:(\d+) {2}pid (\d+)/g)];
    const complete = command.stdout.includes("Ctrl-C");
    return complete
      ? lines.map(([, id, port, pid]) => ({ id: Number(id), port: Number(port), pid: Number(pid) }))
      : undefined;
  });
  lifetime(() => {
    for (const { pid } of nodes) if (isRunning(pid)) process.kill(pid, "SIGKILL");
  });
  return { command, nodes };
}

/** A cluster for several tests, in a directory of its own. */
function sharedCluster(...flags: readonly string[]) {
  return sharedByTests(async (lifetime) => {
    const data = join(temporaryDirectory(lifetime), "data");
    return { data, ...(await startCluster(["--data", data, ...flags, ...(await portFlags())], lifetime)) };
  });
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** Processes of the command line that name a directory. */
function processesWith(directory: string): number[] {
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  return pids.map(Number).filter((pid) => {
    try {
      const words = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
      return words.includes("serve") && words.some((word) => word.startsWith(directory));
    } catch {
      return false;
    }
  });
}

/** @returns the status of the response. */
function secureRequest(options: RequestOptions, body: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const asked = httpsRequest({ host: HOST, agent: false, ...options }, (response) => {
      response.resume();
      resolve(response.statusCode);
    });
    asked.on("error", reject).end(body);
  });
}

async function request(node: RunningNode | undefined, method: string, path: string, body?: string) {
  const http = new HttpClient();
  const reply = await http.send(node?.port ?? 0, method, path, body);
  http.close();
  if (reply.kind !== "reply") throw new Error(reply.reason);
  return { status: reply.status, text: reply.body.toString("utf8") };
}

test("starts, serves, survives a node, stops, and goes on later", async () => {
  const data = join(temporaryDirectory(), "data");
  const ports = await portFlags();
  const { command, nodes } = await startCluster(["--data", data, ...ports]);
  expect(nodes).toHaveLength(3);
  const [first, second, third] = nodes;
  expect(command.stdout).toMatch(/leads \(term \d+\)/);
  expect(await request(first, "PUT", "/v1/kv/a", "1")).toMatchObject({ status: 200 });
  expect(await request(second, "GET", "/v1/kv/a")).toEqual({ status: 200, text: "1" });

  process.kill(third?.pid ?? 0, "SIGKILL");
  await eventually("the notice", () =>
    command.stderr.includes("node 3 has ended (killed by SIGKILL)") ? true : undefined,
  );
  expect(command.stderr).toContain(join(data, "node-3.log"));
  expect(await request(first, "PUT", "/v1/kv/a", "2")).toMatchObject({ status: 200 });

  command.kill("SIGINT");
  expect(await command.ended).toEqual({ code: 0, signal: null });
  expect(nodes.filter(({ pid }) => isRunning(pid))).toEqual([]);

  // Without flags for ports: the ones of last time.
  const again = await startCluster(["--data", data]);
  expect(again.nodes.map(({ port }) => port)).toEqual(nodes.map(({ port }) => port));
  expect(await request(again.nodes[2], "GET", "/v1/kv/a")).toEqual({ status: 200, text: "2" });
  again.command.kill("SIGTERM");
  expect(await again.command.ended).toEqual({ code: 0, signal: null });
  expect(again.nodes.filter(({ pid }) => isRunning(pid))).toEqual([]);
});

longTest("goes on without a node that was removed", async () => {
  const data = join(temporaryDirectory(), "data");
  const { command, nodes } = await startCluster(["--data", data, ...(await portFlags())]);
  expect(await request(nodes[0], "PUT", "/v1/kv/a", "1")).toMatchObject({ status: 200 });
  const removed = await runCli(["remove", "3", "--node", `${HOST}:${nodes[0]?.port}`]);
  expect(removed.code, removed.stderr).toBe(0);
  command.kill("SIGINT");
  await command.ended;
  const again = await startCluster(["--data", data]);
  expect(await request(again.nodes[1], "GET", "/v1/kv/a")).toEqual({ status: 200, text: "1" });
  process.kill(again.nodes[2]?.pid ?? 0, "SIGKILL");
  await eventually("the notice", () => (again.command.stderr.includes("node 3 has ended") ? true : undefined));
  expect(again.command.stderr).not.toContain("nodes are still running");
});

longTest("goes on on other ports, also after a snapshot, and returns to its own once they are free", async () => {
  const data = join(temporaryDirectory(), "data");
  const [http, raft] = [await freePort(3), await freePort(3)];
  const ports = ["--http-port", String(http), "--raft-port", String(raft)];
  const { command, nodes } = await startCluster(["--data", data, ...ports]);
  expect(await request(nodes[0], "PUT", "/v1/kv/a", "1")).toMatchObject({ status: 200 });
  for (const node of nodes) {
    // A node that has applied nothing yet takes no snapshot.
    expect(await request(node, "GET", "/v1/kv/a")).toEqual({ status: 200, text: "1" });
    expect(await request(node, "POST", "/v1/snapshot")).toMatchObject({ status: 200 });
  }
  command.kill("SIGINT");
  await command.ended;

  const before = readFileSync(join(data, "cluster.json"), "utf8");
  for (const port of [http, raft]) await holdPort(port);
  const again = await startCluster(["--data", data]);
  expect(again.command.stderr).toContain(`port ${http} is taken: HTTP is on`);
  expect(again.command.stderr).toContain(`port ${raft} is taken: Raft is on`);
  for (const node of again.nodes) expect(await request(node, "GET", "/v1/kv/a")).toEqual({ status: 200, text: "1" });
  expect(readFileSync(join(data, "cluster.json"), "utf8")).toBe(before);
});

describe("a cluster that runs", () => {
  const cluster = sharedCluster();

  test("refuses another in its directory, as one refuses a port that is taken", async () => {
    const unused = join(temporaryDirectory(), "data");
    const port = await freePort(3);
    await holdPort(port);
    const taken = await runCli(["cluster", "--data", unused, "--http-port", String(port)]);
    expect(taken.code).toBe(1);
    expect(taken.stderr).toContain(
      `port ${port} of ${HOST} is taken: stop what uses it, or choose another with --http-port`,
    );
    expect(existsSync(join(unused, "cluster.json"))).toBe(false);

    const { command, data } = cluster();
    const before = readFileSync(join(data, "cluster.json"), "utf8");
    const second = await runCli(["cluster", "--data", data]);
    expect(second.code).toBe(1);
    expect(second.stderr).toContain(`in use by process ${command.pid}`);
    expect(readFileSync(join(data, "cluster.json"), "utf8")).toBe(before);
  });

  test("stops its nodes and fails when too few are left", async () => {
    const { command, nodes } = cluster();
    for (const { pid } of nodes.slice(0, 2)) process.kill(pid, "SIGKILL");
    expect(await command.ended).toEqual({ code: 1, signal: null });
    expect(command.stderr).toContain("too few nodes are left for a quorum");
    expect(nodes.filter(({ pid }) => isRunning(pid))).toEqual([]);
  });

  test("does not go on with another number of nodes", async () => {
    const five = await runCli(["cluster", "--data", cluster().data, "--nodes", "5"]);
    expect(five.code).toBe(1);
    expect(five.stderr).toContain("contains a cluster of 3 nodes");
  });
});

describe("a cluster with --tls", () => {
  const cluster = sharedCluster("--tls");

  test("nodes and clients know each other by their certificates", async () => {
    const { data, nodes } = cluster();
    const certs = join(data, "certs");
    const { ca, cert, key } = filesOf(certs, "client");
    const trusted = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
    // Two of them pass it on to the leader.
    for (const { port } of nodes) {
      expect(await secureRequest({ ...trusted, port, method: "PUT", path: "/v1/kv/a" }, `by ${port}`)).toBe(200);
    }
    const [{ port } = { port: 0 }] = nodes;
    expect(await secureRequest({ ca: trusted.ca, port, method: "PUT", path: "/v1/kv/a" }, "stranger")).toBe(401);

    const node = `https://${HOST}:${port}`;
    const status = await runCli(["status", "--certs", certs, "--node", node, "--json"]);
    expect(status.code).toBe(0);
    expect(JSON.parse(status.stdout).members.map(({ problem }: { problem?: string }) => problem)).toEqual([
      ...[undefined, undefined, undefined],
    ]);
    const distrusted = await runCli(["status", "--node", node]);
    expect(distrusted.stderr).toContain("its certificate is of an authority that --certs or --ca does not name");
    const plain = await runCli(["status", "--node", `${HOST}:${port}`]);
    expect(plain.stderr).toContain(
      "this port speaks TLS only: use https, and with metalraft --secret-file, --certs or --ca",
    );
  });

  longTest("the nodes stop when the command is killed, and speak TLS again without the flag", async () => {
    const { command, data, nodes } = cluster();
    command.kill("SIGKILL");
    await eventually("the nodes to stop", () => (nodes.some(({ pid }) => isRunning(pid)) ? undefined : true));
    const again = await startCluster(["--data", data]);
    expect(again.command.stdout).toContain(`try:  curl --cacert ${join(data, "certs", "ca.pem")} `);
    expect(again.command.stdout).toContain(`https://${HOST}:${again.nodes[0]?.port}/v1/kv/greeting`);
    again.command.kill("SIGINT");
    await again.command.ended;
  });
});

for (const signal of ["SIGINT", "SIGKILL"] as const) {
  test(`${signal} while the nodes are being loaded leaves none of them`, async () => {
    const data = join(temporaryDirectory(), "data");
    const command = new CliProcess(["cluster", "--data", data, ...(await portFlags())]);
    const nodes = await eventually("the processes", () => {
      const found = processesWith(join(data, "node-"));
      return found.length === 3 ? found : undefined;
    });
    onTestFinished(() => {
      for (const pid of nodes) if (isRunning(pid)) process.kill(pid, "SIGKILL");
    });
    command.kill(signal);
    const { code } = await command.ended;
    expect(code).toBe(signal === "SIGINT" ? 0 : null);
    expect(command.stderr).not.toContain("was killed");
    await eventually("the nodes to end", () => (nodes.some(isRunning) ? undefined : true));
    expect(command.stdout).toBe("");
  });
}
