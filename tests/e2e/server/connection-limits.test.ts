/** Clients that take all connections they can get: the cluster goes on, and others are served. */

import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually } from "../../support/processes/harness.js";
import { HOST, HttpClient } from "../../support/processes/http-client.js";

/** With so few, a node has slots for 150 clients. */
const FEW = { descriptors: 300 };
const CONNECTIONS = 250;

test("idle connections in any number keep neither the nodes apart nor other clients out", async () => {
  const cluster = await ServeCluster.plan(3);
  for (const id of cluster.ids) cluster.startNode(id, FEW);
  await cluster.leader(cluster.ids);
  let closed = 0;
  for (const id of cluster.ids) {
    for (let i = 0; i < CONNECTIONS; i++) {
      const socket = connect(cluster.port(id), HOST).on("error", () => undefined);
      socket.on("close", () => closed++);
      onTestFinished(() => void socket.destroy());
    }
  }
  await eventually("the nodes to close some", () => (closed >= 3 * 100 ? true : undefined));

  // A node needs new connections to the others, and to the disk, to come back.
  await cluster.end(3, "SIGKILL");
  cluster.startNode(3, FEW);
  const other = new HttpClient();
  onTestFinished(() => other.close());
  for (const id of cluster.ids) {
    await eventually(`node ${id} to serve`, async () => {
      const reply = await other.send(cluster.port(id), "PUT", `/v1/kv/${id}`, "1");
      return reply.kind === "reply" && reply.status === 200 ? true : undefined;
    });
  }
  expect(await cluster.settled()).toHaveLength(3);
});
