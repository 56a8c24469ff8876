/** The leadership of whole servers, in virtual time: no pause of the test's process can depose a leader. */

import { expect, it } from "vitest";
import { isWitness } from "../../../host/port/cluster/served-node.js";
import type { Server } from "../../../host/server/server.js";
import type { ServerHost } from "../../../sim/host-world/servers/host.js";
import type { ServerWorld } from "../../../sim/host-world/servers/server-world.js";
import { quietWorld, until } from "./quiet-world.js";

async function settled(world: ServerWorld): Promise<void> {
  const [cluster] = world.clusters;
  const isCaughtUp = ({ up }: ServerHost) => up?.status.lastIndex === (cluster.leader?.up?.status.lastIndex ?? -1);
  await until(world, () => cluster.pending() === undefined && cluster.wanted.every(isCaughtUp));
}

/** @returns the status and the body of the response */
async function request(world: ServerWorld, host: ServerHost, method: string, url: string, body = ""): Promise<string> {
  let text: string | undefined;
  void (host.up as Server).handle({ method, url, body }).then((response) => {
    text = `${response.status} ${Buffer.from(response.body)}`;
  });
  await until(world, () => text !== undefined);
  return text as string;
}

it("a transfer goes to the named node, or to the fittest one", async () => {
  const world = await quietWorld();
  await settled(world);
  const [cluster] = world.clusters;
  const named = world.hosts.find((host) => host !== cluster.leader) as ServerHost;
  expect(await request(world, named, "POST", "/v1/transfer", `{"to":${named.id}}`)).toMatch(/^200/);
  expect(cluster.leader).toBe(named);
  expect(await request(world, named, "POST", "/v1/transfer")).toMatch(/^200/);
  expect(world.hosts.filter((host) => host !== named)).toContain(cluster.leader);
});

it("two nodes and a witness survive the loss of either node", async () => {
  const world = await quietWorld(2);
  const [cluster] = world.clusters;
  const findWitness = () => cluster.wanted.find(({ up }) => up !== undefined && isWitness(up.node));
  await settled(world);
  while (findWitness() === undefined) {
    cluster.changeMembers();
    await settled(world);
  }
  const witness = findWitness() as ServerHost;
  const [first, second] = cluster.wanted.filter((host) => host !== witness) as [ServerHost, ServerHost];
  let previous = "first";
  expect(await request(world, witness, "PUT", "/v1/kv/k", previous)).toMatch(/^200/);
  for (const [lost, survivor] of [[first, second] as const, [second, first] as const]) {
    await settled(world);
    lost.retire();
    lost.end("kill");
    await until(world, () => cluster.leader === survivor && witness.up?.status.leader === survivor.up?.status.id);
    expect(await request(world, witness, "GET", "/v1/kv/k")).toBe(`200 ${previous}`);
    previous = `without ${lost.name}`;
    expect(await request(world, witness, "PUT", "/v1/kv/k", previous)).toMatch(/^200/);
    lost.start();
  }
});
