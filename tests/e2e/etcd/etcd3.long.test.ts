/** The npm client "etcd3" against a cluster of three, each of its parts: keys, transactions, watches, leases, locks, elections. */

import { Etcd3, EtcdLeaseInvalidError } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually } from "../../support/processes/harness.js";

test("npm etcd3 does all that it can, through any node", async () => {
  const cluster = await ServeCluster.start(3);
  const hosts = cluster.members.map(({ http }) => `http://127.0.0.1:${http}`);
  const client = new Etcd3({ hosts });
  onTestFinished(() => client.close());
  await eventually("a first write", () => client.put("a/1").value("one").then(() => true, () => undefined)); // biome-ignore format: short

  await client.put("a/2").value("two");
  expect(await client.get("a/1").string()).toBe("one");
  expect(await client.getAll().prefix("a/").sort("Key", "Descend").keys()).toEqual(["a/2", "a/1"]);

  const swapped = await client.if("a/1", "Value", "==", "one").then(client.put("a/1").value("1")).commit();
  expect(swapped.succeeded).toBe(true);
  const refused = await client.if("a/1", "Version", "<", 2).then(client.delete().key("a/1")).commit();
  expect(refused.succeeded).toBe(false);

  const watcher = await client.watch().prefix("w/").create();
  const seen: string[] = [];
  watcher.on("put", ({ key, value }) => seen.push(`${key}=${value}`));
  watcher.on("delete", ({ key }) => seen.push(`${key} deleted`));
  for (const value of ["1", "2"]) await client.put("w/k").value(value);
  await client.delete().key("w/k");
  await eventually("the events", () => (seen.length === 3 ? true : undefined));
  expect(seen).toEqual(["w/k=1", "w/k=2", "w/k deleted"]);
  await watcher.cancel();

  const lease = client.lease(10);
  await lease.put("leased").value("x");
  await lease.keepaliveOnce();
  await lease.revoke();
  expect(await client.get("leased").exists()).toBe(false);
  // It tells errors by their texts.
  await expect(client.put("leased").value("x").lease("7").exec()).rejects.toBeInstanceOf(EtcdLeaseInvalidError);

  let inside = 0;
  let most = 0;
  const work = () =>
    client.lock("lock").do(async () => {
      most = Math.max(most, ++inside);
      await client.put("in lock").value("x");
      inside--;
    });
  // The client gives up at a lock that is taken, and leaves it to its user to try again.
  await Promise.all([1, 2, 3].map(() => eventually("the lock", () => work().then(() => true, () => undefined)))); // biome-ignore format: short
  expect(most).toBe(1);

  const election = client.election("e");
  const campaign = election.campaign("me");
  await new Promise((resolve) => campaign.once("elected", () => resolve(undefined)));
  expect(await election.leader()).toBe("me");
  await campaign.resign();

  const increment = () =>
    client.stm().transact(async (tx) => {
      await tx.put("n").value(Number((await tx.get("n").string()) ?? 0) + 1);
    });
  await Promise.all([increment(), increment(), increment()]);
  expect(await client.get("n").number()).toBe(3);

  const replies = await Promise.all(cluster.ids.map((id) => cluster.http.send(cluster.port(id), "GET", "/metrics")));
  const metrics = replies.map((reply) => (reply.kind === "reply" ? reply.body.toString() : "")).join("");
  expect(metrics).toContain('_count{method="POST",route="/etcdserverpb.KV/Put",status="200"}');
  expect(metrics).toContain('metalraft_http_refusals_total{reason="not found"}');
});
