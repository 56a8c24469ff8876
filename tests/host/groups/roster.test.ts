/** A host that returns without its directory takes no part. */

import { expect, test } from "vitest";
import { LostDataError } from "../../../host/index.js";
import { QUICK } from "../../support/memory-cluster.js";
import { GroupCluster } from "./group-hosts.js";

const LONG_MS = 20 * QUICK.electionTimeout;

/** A stopped cluster whose command "paid" in group 1 is only on the hosts 1 and 2. */
async function stoppedCluster(): Promise<GroupCluster> {
  const cluster = new GroupCluster(2);
  await cluster.startAll();
  await cluster.allQuiescent();
  await cluster.stop(3);
  await cluster.write(1, 1, "paid");
  await cluster.stopAll();
  return cluster;
}

/** Expects that all groups of a host stop for its lost data, and stops the host. */
async function expectRefused(cluster: GroupCluster, id: number): Promise<void> {
  const part = cluster.member(id);
  await cluster.soon(() => part.host.groups.every((group) => part.host.node(group)?.status.running === false));
  expect(cluster.failures.splice(0)[0]).toMatchObject({ cause: expect.any(LostDataError) });
  expect(part.host.node(1)?.status).toMatchObject({ term: 0, lastIndex: 0 });
  await expect(cluster.add(part, 9)).rejects.toThrow(LostDataError);
  await expect(cluster.add(part, 9)).rejects.toThrow("change the members of each of its groups");
  await cluster.stop(id);
}

test("it is refused at each start, and no command is lost", async () => {
  const cluster = await stoppedCluster();
  cluster.loseDisk(2);
  await cluster.start(3);
  for (let starts = 0; starts < 2; starts++) {
    await cluster.start(2);
    await expectRefused(cluster, 2);
  }
  await cluster.start(1);
  await cluster.soon(() => cluster.applied(1).every((commands) => commands.includes("paid")));
});

test("two of them create no second cluster, and say for whom they wait", async () => {
  const cluster = await stoppedCluster();
  for (const id of [2, 3]) cluster.loseDisk(id);
  for (const id of [2, 3]) await cluster.start(id);
  await cluster.idle(LONG_MS);
  expect(cluster.nodes(1).map(({ term }) => term)).toEqual([0, 0]);
  expect(cluster.told("members-missing")[0]).toContain("waits for member 1");
});

test("a new host says for whom it waits, also if only one of its groups is complete", async () => {
  const cluster = new GroupCluster(0);
  const [first, second] = [await cluster.start(1), await cluster.start(2)];
  await cluster.add(first, 8, { members: [1, 4, 5, 6].map((id) => ({ id })) });
  for (const part of [first, second]) await cluster.add(part, 9, { members: [{ id: 1 }, { id: 2 }] });
  await cluster.idle(LONG_MS);
  expect(cluster.told("members-missing")).toEqual([expect.stringContaining("member 1 waits for members 4, 5, 6")]);
});

test("a group without peers does not make it pass for a host that has taken part", async () => {
  const cluster = await stoppedCluster();
  cluster.loseDisk(2);
  const alone = await cluster.add(await cluster.start(2), 7, { members: [{ id: 2 }] });
  await cluster.soon(() => alone.status.commit > 0);
  await cluster.stop(2);
  for (const id of [3, 2]) await cluster.start(id);
  await expectRefused(cluster, 2);
});

test("hosts that have taken part go on with a majority", async () => {
  const cluster = await stoppedCluster();
  for (const id of [2, 3]) await cluster.start(id);
  await cluster.write(3, 1, "later");
  await cluster.soon(() => cluster.applied(1).every((commands) => commands.join() === "paid,later"));
});

test("directories without a roster take part at once, and are known from then on", async () => {
  const cluster = await stoppedCluster();
  for (const id of [1, 2, 3]) {
    cluster.disk(id).volume.changeName({ remove: "/groups/roster.json" });
    cluster.disk(id).volume.settle();
  }
  for (const id of [2, 3]) await cluster.start(id);
  await cluster.write(3, 1, "later");
  await cluster.idle(LONG_MS);
  await cluster.stop(2);
  cluster.loseDisk(2);
  await cluster.start(2);
  await expectRefused(cluster, 2);
});
