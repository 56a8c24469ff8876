/** Holes, Buffers and the results of `match()`: the members' comparison overlooks them, so snapshots must be exact. */

import { expect, it } from "vitest";
import { defineMachine } from "../../../../host/index.js";
import { ClusterVersion } from "../../../../host/replica/state/cluster-version.js";
import { Deployment } from "../upgrades/deployment.js";

interface State {
  list: unknown[];
  row: { count: number };
  other?: unknown;
}

const fieldsOf = (list: object) => [Reflect.get(list, "length"), ...Object.entries(list)];
const VALUES: Record<string, [store: (state: State) => unknown, read: (state: State) => unknown]> = {
  "an item beyond the end": [({ list }) => Object.assign(list, { 5: undefined }), ({ list }) => fieldsOf(list)],
  "a deleted item": [({ list }) => Reflect.deleteProperty(list, 0), ({ list }) => fieldsOf(list)],
  "a new length": [({ list }) => Object.assign(list, { length: 6 }), ({ list }) => fieldsOf(list)],
  "a Buffer": [
    (state) => state.list.push(Object.assign(state, { other: Buffer.from("00ff", "hex") }).other, Uint8Array.of(1)),
    ({ list, other }) => [list.map(String), list[2] === other],
  ],
  "a match with groups and indices": [
    (state) => Object.assign(state, { other: "go e2".match(/(?<file>\w)(\d)/d) }),
    ({ other }) => {
      const { groups, index, indices, input } = other as RegExpMatchArray;
      return [groups?.["file"], index, input, String(indices), indices?.groups?.["file"] === indices?.[1]];
    },
  ],
};

const machine = defineMachine({
  name: "values",
  initial: (): State => ({ list: [1, 2], row: { count: 0 } }),
  commands: {
    store: (state, name: string) => void VALUES[name]?.[0](state),
    share: (state) => void Object.assign(state, { other: Object.assign([], { owner: { row: state.row } }) }),
    clear: (state) => void Object.assign(state, { other: undefined }),
  },
  queries: { read: (state, name: string) => VALUES[name]?.[1](state) },
});

it.each(Object.keys(VALUES))("%s is the same on a member that has loaded a snapshot", async (name) => {
  const cluster = new Deployment(3);
  const [leader, follower] = await cluster.startAll(machine);
  await cluster.settle(leader.commands.store(name));
  const plain = machine.initial?.(undefined as never) as State;
  VALUES[name]?.[0](plain);
  await cluster.stop(follower.id);
  const restarted = await cluster.start(machine, follower.id);
  expect(restarted.node.status.snapshotIndex).toBeGreaterThan(0);
  for (const { queries } of [leader, restarted])
    expect(await cluster.settle(queries.read(name))).toEqual(VALUES[name]?.[1](plain));
});

it("snapshots wait for the last member's upgrade, because that member could not read them", async () => {
  const cluster = new Deployment(3);
  const earlier = { runtime: { ...cluster.runtime, maxClusterVersion: ClusterVersion.EXACT } };
  await cluster.startAll(machine, () => earlier);
  await cluster.command(1, "store", "a deleted item");
  for (const id of cluster.ids) {
    await expect(cluster.settle(cluster.member(1).node.snapshot())).rejects.toThrow("upgrade metalraft on all members");
    await cluster.roll(machine, id);
  }
  await cluster.sleep(1000);
  for (const { node } of cluster.running.values()) await cluster.settle(node.snapshot());
  expect([...cluster.running.values()].map(({ node }) => node.status.snapshotIndex)).not.toContain(0);
});

it("an object that an extra property shares with the state stops snapshots until a command takes it out", async () => {
  const cluster = new Deployment(1);
  const { commands, node } = await cluster.start(machine, 1);
  await cluster.settle(commands.share());
  await expect(cluster.settle(node.snapshot())).rejects.toThrow(/state.other.owner.row is .* A command must take/);
  await cluster.settle(commands.clear());
  await cluster.settle(node.snapshot());
});
