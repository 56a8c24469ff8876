/** Traces of real clusters, as a collector gets them. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { GrpcClient } from "../../../host/server/api/etcd/grpc-client.js";
import { KVService } from "../../../host/server/api/etcd/messages.js";
import { loadedWith } from "../../repo/import-graph.js";
import { longTest } from "../../support/extent.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { type TakenSpan, TestCollector, treeOf } from "../../support/processes/collector.js";
import { CliProcess, eventually, runCli, STEADY, temporaryDirectory } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";
import { freePort } from "../../support/processes/ports.js";

const TRACE = "0af7651916cd43dd8448eb211c80319c";
const CALLER = "b7ad6b7169203331";

/** Sends a request that has to be answered, and returns the status. */
async function send(cluster: ServeCluster, id: number, path: string, headers = {}): Promise<number> {
  const reply = await cluster.http.send(cluster.port(id), "PUT", path, "secret value", headers);
  return reply.kind === "reply" ? reply.status : expect.unreachable(reply.reason);
}

function named(spans: readonly TakenSpan[], name: string): TakenSpan[] {
  return spans.filter((span) => span.name === name);
}

/** Until a follower has learned the cluster's identity, it forwards a request several times, and each attempt has spans. */
async function identified(cluster: ServeCluster): Promise<void> {
  await eventually(
    "the cluster's identity",
    async () => (await cluster.settled()).every((status) => "identity" in status) || undefined,
  );
}

test("a write through a follower explains itself", async () => {
  const collector = await TestCollector.start();
  const cluster = await ServeCluster.start(3, [...STEADY, "--otlp", collector.url]);
  const leader = await cluster.leader();
  await identified(cluster);
  const [follower = 0, other = 0] = cluster.ids.filter((id) => id !== leader);
  const headers = { traceparent: `00-${TRACE}-${CALLER}-01`, tracestate: "vendor=1" };
  expect(await send(cluster, follower, "/v1/kv/secret-key", headers)).toBe(200);

  const spans = await collector.trace(TRACE, 11);
  const tree = treeOf(spans);
  expect(tree.slice(0, 6)).toEqual([
    `PUT /v1/kv/{key} @${follower}`,
    `  forward PUT @${follower}`,
    `    PUT /v1/kv/{key} @${leader}`,
    `      raft.propose @${leader}`,
    `        raft.batch @${leader}`,
    `        raft.commit @${leader}`,
  ]);
  expect(tree.slice(6).sort()).toEqual(
    [
      `          wal.append @${leader}`,
      `            wal.sync @${leader}`,
      `          raft.replicate @${leader}`,
      `          raft.replicate @${leader}`,
      `        raft.apply @${leader}`,
    ].sort(),
  );
  const [first] = spans.filter(({ parentSpanId }) => parentSpanId === CALLER);
  expect(first).toMatchObject({
    kind: 2,
    traceState: "vendor=1",
    attributes: { "http.response.status_code": 200, "http.route": "/v1/kv/{key}", "http.request.method": "PUT" },
    resource: { "service.name": "metalraft", "metalraft.node": follower },
  });
  const replicated = named(spans, "raft.replicate").map(({ attributes }) => attributes["metalraft.follower"]);
  expect(replicated.sort()).toEqual([follower, other].sort());
  for (const { endTimeUnixNano, startTimeUnixNano, status } of spans) {
    expect(BigInt(endTimeUnixNano)).toBeGreaterThanOrEqual(BigInt(startTimeUnixNano));
    expect(status?.code ?? 0).toBe(0);
  }
  // What users store is nobody else's business.
  expect(collector.bodies.join("")).not.toContain("secret");
});

longTest("a call by gRPC is followed in the same way", async () => {
  const collector = await TestCollector.start();
  const cluster = await ServeCluster.start(2, [...STEADY, "--otlp", `${collector.url}/`, "--otlp-ratio", "0"]);
  const leader = await cluster.leader();
  await identified(cluster);
  const follower = cluster.ids.find((id) => id !== leader) ?? 0;
  const client = new GrpcClient(`http://${HOST}:${cluster.port(follower)}`);
  onTestFinished(() => client.close());
  const put = async (flags: string) => {
    const call = client.open(KVService, "Put", { traceparent: `00-${TRACE}-${CALLER}-${flags}` });
    call.send({ key: Buffer.from("key"), value: Buffer.from("value") });
    call.end();
    for await (const response of call) expect(response.header?.revision).toBeGreaterThan(0);
  };
  // The client has decided against a trace, and the ratio against those that begin here.
  await put("00");
  expect(await send(cluster, follower, "/v1/kv/a")).toBe(200);
  await put("01");
  const first = await collector.trace(TRACE, 10);
  const spans = await collector.trace(TRACE, 10 + named(first, "raft.read").length);
  // A follower that has applied the write before the leader's response arrives need not ask how far the log is.
  expect(treeOf(spans).filter((line) => !line.includes("raft.read"))).toEqual([
    `etcdserverpb.KV/Put @${follower}`,
    `  forward POST @${follower}`,
    `    POST /v1/store/requests @${leader}`,
    `      raft.propose @${leader}`,
    `        raft.batch @${leader}`,
    `        raft.commit @${leader}`,
    `          wal.append @${leader}`,
    `            wal.sync @${leader}`,
    `          raft.replicate @${leader}`,
    `        raft.apply @${leader}`,
  ]);
  expect(collector.spans.filter(({ traceId }) => traceId !== TRACE)).toEqual([]);
  expect(named(spans, "etcdserverpb.KV/Put")[0]?.attributes).toEqual({
    "rpc.system.name": "grpc",
    "rpc.method": "etcdserverpb.KV/Put",
    "rpc.status_code": "OK",
  });
});

longTest(
  "a node serves while its collector is down, says so once, and remembers the collector until told otherwise",
  async () => {
    const url = `http://${HOST}:${await freePort()}`;
    const cluster = await ServeCluster.start(1, ["--otlp", url]);
    const log = () => readFileSync(join(cluster.directory, "node-1.log"), "utf8");
    const troubles = () => log().split("the collector does not take all traces").length - 1;
    const metric = async () => {
      const reply = await cluster.http.send(cluster.port(1), "GET", "/metrics");
      return reply.kind === "reply" && /^metalraft_trace_spans_dropped_total/m.test(reply.body.toString());
    };
    for (let i = 0; i < 3; i++) expect(await send(cluster, 1, "/v1/kv/a")).toBe(200);
    await eventually("a word about the collector", () => (troubles() > 0 ? true : undefined));
    expect(log()).toContain(`${url}/v1/traces`);
    expect(await metric()).toBe(true);
    expect(await cluster.end(1, "SIGTERM")).toEqual({ code: 0, signal: null });
    expect(troubles()).toBe(1);

    const again = async (...flags: string[]) => {
      const node = new CliProcess(["serve", "--data", join(cluster.directory, "node-1"), ...flags]);
      await cluster.leader();
      const isTracing = await metric();
      node.kill("SIGTERM");
      await node.ended;
      return isTracing;
    };
    expect(await again()).toBe(true);
    expect(await again("--no-otlp")).toBe(false);
    expect(await again()).toBe(false);
  },
);

longTest.each([
  [["--otlp", "127.0.0.1:4318"], "Write the URL of a collector"],
  [["--otlp", "http://user:password@127.0.0.1"], "OTEL_EXPORTER_OTLP_HEADERS"],
  [["--otlp-ratio", "0.5"], "--otlp-ratio needs --otlp"],
  [["--otlp", "http://127.0.0.1", "--otlp-ratio", "2"], "Give a number from 0 to 1"],
])("serve %j says what to write", async (flags, message) => {
  const { code, stderr } = await runCli([
    "serve",
    "--data",
    temporaryDirectory(),
    "--id",
    "1",
    "--cluster",
    "c",
    ...flags,
  ]);
  expect(code).toBe(1);
  expect(stderr).toContain(message);
});

test("without --otlp nothing that traces is loaded", () => {
  const isTracing = (file: string) => file.startsWith("host/server/tracing/");
  for (const start of [
    "host/cli/serve/serve.ts",
    "host/cli/serve/run-node.ts",
    "host/cli/pod/pod.ts",
    "host/cli/cluster/cluster.ts",
    "host/index.ts",
  ]) {
    expect([...loadedWith(start)].filter(isTracing), start).toEqual([]);
  }
  expect([...loadedWith("host/server/tracing/tracing.ts")].filter(isTracing).length).toBeGreaterThan(5);
});
