import { describe, expect, it } from "vitest";
import { defineMachine } from "../../../../host/index.js";
import { durableJournal, ledgers } from "../machines.js";
import { VirtualCluster } from "../virtual-cluster.js";

let runs = 0;
const register = defineMachine({
  name: "register",
  initial: () => ({ value: 0 }),
  commands: { set: (state, value: number) => void Object.assign(state, { value }) },
  queries: {
    fields: (_, input: object) => Object.keys(input).join(),
    value({ value }) {
      runs++;
      if (value < 0) throw new RangeError("negative");
      return [value];
    },
  },
});

async function collect<T>(results: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const result of results) all.push(result);
  return all;
}

describe("a live query", () => {
  it("gives each watcher its copy of each different result, computed once, until the signal", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(register);
    await cluster.settle(leader.commands.set(1));
    const watching = new AbortController();
    runs = 0;
    const all = Array.from({ length: 100 }, () =>
      collect(follower.watch.value(undefined, { signal: watching.signal })),
    );
    await cluster.sleep(100);
    for (const value of [2, 2, 3]) await cluster.settle(follower.commands.set(value));
    watching.abort();
    const seen = await Promise.all(all);
    expect(seen).toEqual(all.map(() => [[1], [2], [3]]));
    expect(seen[0]?.[0]).not.toBe(seen[1]?.[0]);
    expect(runs).toBe(4);
  });

  it("is not shared between inputs whose fields have different orders", async () => {
    const cluster = new VirtualCluster(1);
    const { watch } = await cluster.start(register, 1);
    expect((await cluster.settle(watch.fields({ a: 1, b: 2 }).next())).value).toBe("a,b");
    expect((await cluster.settle(watch.fields({ b: 2, a: 1 }).next())).value).toBe("b,a");
  });

  it("gives a slow reader the latest result, not the same one again, and the query's error", async () => {
    const cluster = new VirtualCluster(1);
    const { commands, watch } = await cluster.start(register, 1);
    const [slow, fast] = [watch.value(), collect(watch.value()).catch((error) => error)];
    await cluster.settle(slow.next());
    for (const value of [1, 2, 3]) await cluster.settle(commands.set(value));
    expect((await cluster.settle(slow.next())).value).toEqual([3]);
    for (const value of [4, 3]) await cluster.settle(commands.set(value));
    const next = slow.next();
    await cluster.settle(commands.set(5));
    expect((await next).value).toEqual([5]);
    await cluster.settle(commands.set(-1));
    expect(await fast).toBeInstanceOf(RangeError);
  });

  it("follows a durable machine through a snapshot, and ends when the replica stops", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(durableJournal(ledgers()));
    const seen = collect(follower.watch.lines());
    await cluster.sleep(100);
    cluster.isolated.add(follower.id);
    for (const line of ["a", "b"]) await cluster.settle(leader.commands.add(line).then(() => leader.node.snapshot()));
    cluster.isolated.clear();
    await cluster.sleep(2000);
    await cluster.stopAll();
    expect(await seen).toEqual([[], ["a", "b"]]);
    await expect(follower.watch.lines().next()).rejects.toThrow("stopped");
  });
});
