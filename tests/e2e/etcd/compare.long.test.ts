/**
 * The same random requests to etcd and to a server in memory: every field of the responses is the same, but for what
 * docs/reference/etcd.md lists.
 */

import { spawn } from "node:child_process";
import { expect, onTestFinished, test } from "vitest";
import { GrpcClient } from "../../../host/server/api/etcd/grpc-client.js";
import { startServer } from "../../../host/server/index.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";
import { compareServers } from "./compare.js";
import { runProgram } from "./programs.js";

const REQUESTS = 400;

async function startEtcd(): Promise<string> {
  await runProgram("etcd", ["--version"]);
  const client = `http://127.0.0.1:${await freePort()}`;
  const peer = `http://127.0.0.1:${await freePort()}`;
  const urls = ["--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer];
  const own = ["--initial-advertise-peer-urls", peer, "--initial-cluster", `default=${peer}`];
  const etcd = spawn("etcd", ["--data-dir", temporaryDirectory(), ...urls, ...own], { stdio: "ignore" });
  onTestFinished(() => void etcd.kill("SIGKILL"));
  await eventually("etcd", () => fetch(`${client}/health`).then(({ ok }) => (ok ? true : undefined)).catch(() => undefined)); // biome-ignore format: one thing
  return client;
}

test.each([1, 2, 3])("random requests, seed %d", { timeout: 120_000 }, async (seed) => {
  const server = await startServer();
  const clients = [server.url, await startEtcd()].map((url) => new GrpcClient(url));
  onTestFinished(async () => {
    for (const client of clients) client.close();
    await server.stop();
  });
  const [ours, theirs] = clients as [GrpcClient, GrpcClient];
  expect(await compareServers(ours, theirs, seed, REQUESTS)).toEqual([]);
});
