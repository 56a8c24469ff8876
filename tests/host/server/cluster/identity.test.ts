/** A cluster's identity: all members have the same, and nothing of another cluster of the same name gets in. */

import { readFileSync, writeFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { Forwarder } from "../../../../host/server/cluster/forwarder.js";
import type { Server } from "../../../../host/server/server.js";
import { eventually } from "../../../support/processes/harness.js";
import { freeNodePorts, Nodes } from "../service/nodes.js";

/** The name that all {@link Nodes} have. */
const CLUSTER = 0x5707en;

const identityOf = (server: Server) => eventually("an identity", () => server.identity || undefined);

async function single() {
  const nodes = new Nodes(await freeNodePorts(1));
  const server = await nodes.start(1);
  return { nodes, server, identity: await identityOf(server), file: `${nodes.directory}/1/node.json` };
}

test("members and a witness have one identity, also when they start alone", async () => {
  const nodes = new Nodes(await freeNodePorts(3), { witnesses: [3] });
  for (const id of [1, 2, 3]) await nodes.start(id);
  const identities = await Promise.all([...nodes.running.values()].map(identityOf));
  expect(new Set(identities).size).toBe(1);
  for (const id of [1, 2, 3]) await nodes.stop(id);
  expect((await nodes.start(3)).identity).toBe(identities[0]);
});

test("a forwarded write takes effect only in the cluster that it names", async () => {
  const [own, other] = [await single(), await single()];
  expect(own.identity).not.toBe(other.identity);
  const forward = (cluster: bigint, identity: bigint) => {
    const forwarder = new Forwarder(2, 1000, { cluster: () => ({ cluster, identity }) });
    onTestFinished(() => forwarder.close());
    const write = { method: "PUT", target: "/v1/kv/a", body: Buffer.from("1"), idempotencyKey: undefined };
    return forwarder.send({ host: "127.0.0.1", port: own.server.port }, write, 10_000);
  };
  const refused = (reason: string) => ({ kind: "unreachable", reason: expect.stringContaining(reason) });
  expect(await forward(CLUSTER, other.identity)).toEqual(refused("another cluster of the same name"));
  expect(await forward(CLUSTER + 1n, own.identity)).toEqual(refused("belongs to cluster"));
  expect(await forward(CLUSTER, 0n)).toEqual(refused("has not learned one yet"));
  expect((await fetch(`http://127.0.0.1:${own.server.port}/v1/kv/a`)).status).toBe(404);
  expect(await forward(CLUSTER, own.identity)).toMatchObject({ response: { status: 200 } });
});

test("the data directory is closed to older releases, and one of a newer release is refused", async () => {
  const { file, nodes } = await single();
  await nodes.stop(1);
  const record = JSON.parse(readFileSync(file, "utf8"));
  // Older releases take only "tcp" and "udp".
  expect(record).toMatchObject({ clusterVersion: 5, transport: expect.stringContaining("start the newer release") });
  writeFileSync(file, JSON.stringify({ ...record, clusterVersion: 6 }));
  await expect(nodes.start(1)).rejects.toThrow("has cluster version 6, and this release knows up to 5");
});

test("the log has the identity: a node that has lost it from node.json gets it back", async () => {
  const { file, identity, nodes } = await single();
  await nodes.stop(1);
  writeFileSync(file, "");
  expect(await identityOf(await nodes.start(1))).toBe(identity);
});
