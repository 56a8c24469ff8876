/** The store in a cluster: any node takes any request, and no watch notices a change of leader. */

import { expect, test, vi } from "vitest";
import { StoreError } from "../../../../host/kv/errors.js";
import type { StoreService } from "../../../../host/server/service/store-service.js";
import { RequestKind } from "../../../../host/transport/requests/peer-requests.js";
import { eventually } from "../../../support/processes/harness.js";
import { freeNodePorts, Nodes } from "./nodes.js";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

/** Asks until the members have agreed that they can. */
async function capable(store: StoreService): Promise<void> {
  await eventually("the members to agree", async () => {
    try {
      await store.put({ key: bytes("first"), value: bytes("") });
      return true;
    } catch (error) {
      if (error instanceof StoreError && ["ErrNotCapable", "ErrNoLeader"].includes(error.code)) return undefined;
      throw error;
    }
  });
}

test("the first requests to a new cluster wait until its members have agreed that they understand them", async () => {
  const nodes = new Nodes(await freeNodePorts(3));
  const started = [await nodes.start(1), await nodes.start(2), await nodes.start(3)];
  await nodes.leader();
  const put = { key: bytes("k"), value: bytes("v") };
  await Promise.all(started.map(({ store }) => store.put(put)));
});

test("a new cluster that loses a member at once serves as soon as it says that it is ready", async () => {
  const nodes = new Nodes(await freeNodePorts(3));
  const started = [await nodes.start(1), await nodes.start(2)];
  await nodes.start(3);
  await nodes.leader();
  await nodes.stop(3);
  const put = { key: bytes("k"), value: bytes("v") };
  for (const { store } of started) {
    await eventually("a ready node", () => store.isReady || undefined);
    await store.put(put);
  }
  const { store } = await nodes.start(3);
  await eventually("a ready node", () => store.isReady || undefined);
  expect((await store.range({ key: put.key })).kvs).toMatchObject([{ version: 2 }]);
});

test("a restarted follower reports the time that a lease has left on the leader", async () => {
  const nodes = new Nodes(await freeNodePorts(3));
  const [{ store }] = [await nodes.start(1), await nodes.start(2), await nodes.start(3)];
  await capable(store);
  const { id } = await store.leaseGrant({ ttl: 600 });
  const leader = await nodes.leader();
  const follower = (leader % 3) + 1;
  await nodes.stop(follower);
  const restarted = (await nodes.start(follower)).store;
  await eventually("a ready node", () => restarted.isReady || undefined);
  const atLeader = nodes.running.get(await nodes.leader())?.store.leaseLeft(id) ?? 0;
  expect((await restarted.leaseTimeToLive(id)).ttl).toBeLessThanOrEqual(atLeader);
});

test("a node that finds no leader says so: clients try that again, and take other errors for final", async () => {
  const nodes = new Nodes(await freeNodePorts(3));
  const { store } = await nodes.start(1);
  await expect(store.put({ key: bytes("k"), value: bytes("v") })).rejects.toMatchObject({
    code: "ErrNoLeader",
    definite: true,
  });
});

test("a watch on one node sees what others take, in order, while leaders go and come", async () => {
  const nodes = new Nodes(await freeNodePorts(3));
  const [first, second, third] = [await nodes.start(1), await nodes.start(2), await nodes.start(3)];
  await capable(first.store);
  const leader = await nodes.leader();
  const watcher = [first, second, third].find((node) => node.status.id !== leader) ?? first;
  const stream = watcher.store.watch();
  stream.create({ key: bytes("k") });
  const { id: lease } = await watcher.store.leaseGrant({ ttl: 60 });
  const written: number[] = [];
  const write = async (count: number) => {
    for (let number = 0; number < count; number++) {
      for (const node of nodes.running.values()) {
        const put = { key: bytes("k"), value: bytes(`${number}`), lease };
        const { header } = await node.store.put(put).catch((error: unknown) => {
          if (error instanceof StoreError) return { header: { revision: 0 } };
          throw error;
        });
        if (header.revision > 0) written.push(header.revision);
      }
    }
  };
  await write(10);
  await nodes.stop(leader);
  await write(10);
  await nodes.start(leader);
  await write(10);
  expect(written.length).toBeGreaterThan(60);
  const seen: number[] = [];
  while ((seen.at(-1) ?? 0) < Math.max(...written)) {
    const message = await stream.next();
    if (message?.kind === "events") seen.push(...message.events.map(({ kv }) => kv.modRevision));
  }
  expect(seen).toEqual([...new Set(seen)].sort((a, b) => a - b));
  expect(written.filter((revision) => !seen.includes(revision))).toEqual([]);
  for (const node of nodes.running.values()) {
    const { kvs } = await node.store.range({ key: bytes("k") });
    expect(kvs.map(({ modRevision }) => modRevision)).toEqual([seen.at(-1)]);
    expect((await node.store.leaseTimeToLive(lease, { keys: true })).keys.map(text)).toEqual(["k"]);
  }
  const hashes = await Promise.all([...nodes.running.values()].map(({ store }) => store.hash(seen.at(-1))));
  expect(new Set(hashes.map(({ hash }) => hash)).size).toBe(1);
});

test("requests are refused, with the member's name, until every member says that it understands them", async () => {
  const nodes = new Nodes(await freeNodePorts(3));
  const { store } = await nodes.start(1);
  await nodes.start(2);
  // The others hear that node 3 knows everything but users.
  const asked = [...nodes.running.values()].map(({ node: { requests } }) => {
    const request = requests.request.bind(requests);
    return vi
      .spyOn(requests, "request")
      .mockImplementation(async (to, kind, ...rest) =>
        to === 3 && kind === RequestKind.PREPARE_VERSION ? Uint8Array.of(1) : request(to, kind, ...rest),
      );
  });
  await nodes.start(3);
  await capable(store);
  const add = () => store.users.change({ kind: "addUser", user: "ann", password: "ann" }).then(() => "", String);
  await expect.poll(add).toContain("node 3 runs an older release, which does not understand this request: upgrade it");
  await nodes.stop(3);
  for (const spy of asked) spy.mockRestore();
  await expect.poll(add).toContain("node 3 does not say which requests it understands");
  await nodes.start(3);
  await expect.poll(add).toBe("");
});
