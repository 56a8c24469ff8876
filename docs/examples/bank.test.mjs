/** Tests of a program that embeds a node: three real nodes in this process, one of which crashes. Run it with `node --test`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { RealTimeCluster } from "metalraft/sim";
import { Bank, transfer } from "./bank.mjs";

test("no money is lost when the leader crashes", async (t) => {
  const cluster = new RealTimeCluster({ members: 3, machine: () => new Bank(), capacity: { electionTimeout: 2000 } });
  t.after(() => cluster.stop());
  await cluster.start();
  const leader = await cluster.until("a leader", () => cluster.leader());
  await cluster.get(leader)?.node.propose(transfer("treasury", "ada", 100));

  await cluster.crash(leader);
  const next = await cluster.until("another leader", () => cluster.leader());
  const life = cluster.get(next);
  await cluster.until("the money", () => life?.machine.accounts.get("ada") === 100);
  assert.equal(life?.machine.accounts.get("treasury"), 900);
});
