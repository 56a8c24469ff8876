/** When the cluster marker lets a first pod create a cluster. */

import { expect, test } from "vitest";
import { ClusterMarker } from "../../../../host/server/pod/cluster-marker.js";
import { NO_IDENTITY } from "../../../../host/transport/cluster-identity.js";

function memoryStore(initial: string | undefined) {
  const texts = [initial];
  return {
    texts,
    read: async () => texts.at(-1),
    write: async (text: string) => void texts.push(text),
    clearCommand: "the command",
  };
}

test("a cluster is recorded once it has an identity, and only once", async () => {
  const store = memoryStore("");
  const marker = new ClusterMarker(store);
  await marker.keep(NO_IDENTITY);
  expect(await marker.checkBootstrap()).toBeUndefined();
  await marker.keep(7n);
  await marker.keep(7n);
  expect(store.texts).toEqual(["", "0x0000000000000007"]);
  expect(await marker.checkBootstrap()).toMatch(/has had the cluster 0x0000000000000007.*run: the command$/);
});

test("no cluster is created while Kubernetes does not respond", async () => {
  expect(await new ClusterMarker(memoryStore(undefined), "new.backup").checkBootstrap()).toContain("does not say");
});

test.each([
  { before: undefined, now: "a.backup", mayCreate: true },
  { before: "a.backup", now: "b.backup", mayCreate: true },
  { before: "a b.backup", now: "a b.backup", mayCreate: false },
  { before: "a.backup", now: undefined, mayCreate: false },
])(
  "a cluster that ran with the backup $before is replaced from $now: $mayCreate",
  async ({ before, mayCreate, now }) => {
    const store = memoryStore("");
    await new ClusterMarker(store, before).keep(7n);
    expect((await new ClusterMarker(store, now).checkBootstrap()) === undefined).toBe(mayCreate);
  },
);
