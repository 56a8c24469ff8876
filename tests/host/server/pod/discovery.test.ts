/** A pod's discovery of its cluster among other pods. */

import { expect, test } from "vitest";
import { Discovery, expectSameCluster } from "../../../../host/server/pod/discovery.js";
import { StatefulSet } from "../../../../host/server/pod/stateful-set.js";
import { formatCluster } from "../../../../host/transport/cluster-identity.js";

const set = new StatefulSet({ pod: "m-0", host: "m-{n}", raftPort: 8201, httpPort: 8101 });
const NEW = { identity: 0n, members: [] };

/** The status of a node whose members have these ids; the last digit of each is its pod. */
function status(identity: bigint, ids: readonly number[], changes: object = {}) {
  const members = ids.map((id) => ({ id, raft: set.addressOf(id % 10).raft }));
  const known = identity === 0n ? {} : { identity: formatCluster(identity) };
  return { cluster: formatCluster(1n), running: true, leader: ids[0] ?? 0, members, ...known, ...changes };
}

/** The pods 1, 2, ... respond with these statuses. */
async function survey(...statuses: readonly object[]) {
  const discovery = new Discovery({
    set,
    cluster: 1n,
    login: () => ({}),
    client: {
      request: async ({ host }) => {
        const body = Buffer.from(JSON.stringify(statuses[Number(host.at(-1)) - 1]));
        return { kind: "answer", response: { status: 200, headers: {}, body } };
      },
      close: () => undefined,
    },
  });
  const found = await discovery.survey(set.others(statuses.length + 1));
  return {
    discovery,
    found,
    ownPods: (own: Parameters<Discovery["ownPods"]>[0]) =>
      discovery.ownPods(own, found).map(({ address }) => address.host),
  };
}

test("a node of another name, or of another StatefulSet, counts as no response", async () => {
  const elsewhere = { members: [{ id: 11, raft: "other-1:8201" }] };
  const { found } = await survey(status(7n, [11], { cluster: formatCluster(2n) }), status(7n, [], elsewhere), {});
  expect(found).toEqual([]);
});

test("a member believes its own identity, and before it has one, a common member", async () => {
  const { ownPods } = await survey(status(7n, [10, 11]), status(8n, [22]), status(0n, [11, 13]), status(0n, [34]));
  expect(ownPods({ identity: 7n, members: [{ id: 10 }, { id: 11 }] })).toEqual(["m-1", "m-3"]);
  expect(ownPods({ identity: 0n, members: [{ id: 10 }] })).toEqual(["m-1"]);
});

test("a new node joins one of two clusters only if that alone counts on its pod", async () => {
  expect((await survey(status(7n, [11]), status(0n, []))).ownPods(NEW)).toEqual(["m-1"]);
  expect((await survey(status(7n, [11]), status(8n, [20, 22]))).ownPods(NEW)).toEqual(["m-2"]);
  expect((await survey(status(7n, [11]), status(8n, [22]))).ownPods(NEW)).toEqual([]);
});

test("a node yields only to a working cluster that counts on its pod", async () => {
  const own = { identity: 9n, members: [{ id: 90 }] };
  const yields = async (other: object) => {
    const { discovery, found } = await survey(other);
    return discovery.rival(own, found) !== undefined;
  };
  expect(await yields(status(7n, [10, 11, 12]))).toBe(true);
  expect(await yields(status(7n, [10, 11, 12], { leader: 0 }))).toBe(false);
  expect(await yields(status(7n, [11]))).toBe(false);
  expect(await yields(status(9n, [10, 11, 12]))).toBe(false);
});

test("a list of members is believed only if it has the pod's identity or, without one, a member in common", () => {
  const check = (identity: bigint, list: Parameters<typeof expectSameCluster>[1]) => () =>
    expectSameCluster([{ identity, members: [{ id: 1 }, { id: 2 }] }], list);
  expect(check(7n, { identity: "0x07", members: [{ id: 9 }] })).not.toThrow();
  expect(check(7n, { identity: "0x08", members: [{ id: 2 }] })).toThrow("another cluster");
  expect(check(0n, { identity: "0x08", members: [{ id: 2 }] })).not.toThrow();
  expect(check(0n, { identity: "0x08", members: [{ id: 9 }] })).toThrow("another cluster");
  expect(check(7n, { members: [{ id: 9 }] })).toThrow("another cluster");
});
