/** Which live queries run, and in which order. Each run takes 1 ms of the virtual clock. */

import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { defineDurableMachine, defineMachine, type QueryContext } from "../../../../../host/index.js";
import { VirtualCluster } from "../../virtual-cluster.js";

const USERS = 400;
const STORE = {
  appliedIndex: () => 0,
  transaction: (_: object, __: number, apply: () => unknown) => apply(),
  snapshot: () => [],
  restore: async () => undefined,
};

async function start(isDurable: boolean) {
  const cluster = new VirtualCluster(1);
  /** The callers whose inboxes were read, in their order. */
  const runs: unknown[] = [];
  let spent = 0;
  const send = (inboxes: number[], to: number) => inboxes.push(to);
  const definition = {
    name: "mail",
    caller: v.number(),
    commands: { send, untagged: send, badlyTagged: send },
    queries: {
      inbox(inboxes: number[], _: undefined, { caller }: QueryContext) {
        runs.push(caller);
        spent++;
        return inboxes.filter((to) => to === caller).length;
      },
    },
    tags: {
      inbox: (_: unknown, { caller }: QueryContext) => [`${caller}`],
      send: (to: number) => [`${to}`],
      badlyTagged: (to: number) => [to as unknown as string],
    },
  };
  const empty = (): number[] => [];
  const machine = isDurable
    ? defineDurableMachine({ ...definition, ...STORE, open: empty })
    : defineMachine({ ...definition, initial: empty });
  const runtime = { ...cluster.runtime, now: () => cluster.runtime.now() + spent };
  const replica = await cluster.start(machine, 1, { runtime });
  const follow = async (caller: number) => {
    for await (const _ of replica.watch.inbox(undefined, { caller }));
  };
  for (let user = 0; user < USERS; user++) void follow(user);
  await cluster.until(() => runs.length === USERS);
  await cluster.sleep(1000);
  runs.length = 0;
  const notices = () => cluster.notices.filter((message) => message.includes("tags"));
  return { cluster, follow, notices, replica, runs };
}

describe.each([false, true])("live queries (durable: %s)", (isDurable) => {
  it("rerun only if they share a tag with the command", async () => {
    const { cluster, notices, replica, runs } = await start(isDurable);
    for (const to of [7, USERS, 300]) await cluster.settle(replica.commands.send(to, { caller: 1 }));
    await cluster.sleep(100);
    expect([runs, notices()]).toEqual([[7, 300], []]);
  });

  it("let the caller's own, first results and ordinary queries go first", async () => {
    const { cluster, follow, replica, runs } = await start(isDurable);
    await cluster.settle(replica.commands.untagged(0, { caller: 399 }));
    await cluster.sleep(200);
    expect(runs[0]).toBe(399);
    runs.length = 0;
    void follow(1000);
    void follow(397);
    void replica.queries.inbox(undefined, { caller: 2000 });
    await cluster.settle(replica.commands.untagged(0, { caller: 398 }));
    await cluster.sleep(200);
    expect(runs.slice(0, 10)).toEqual(expect.arrayContaining([397, 398, 1000, 2000]));
  });

  it("all get their turn while urgent ones keep coming", async () => {
    const { cluster, follow, replica, runs } = await start(isDurable);
    for (let round = 0; !runs.includes(USERS - 1); round++) {
      expect(round).toBeLessThan(USERS);
      for (const caller of [0, 1, 2, 3, 4]) {
        void follow(USERS + 5 * round + caller);
        replica.commands.untagged(0, { caller }).catch(() => undefined);
      }
      await cluster.sleep(12);
    }
    expect(new Set(runs.filter((caller) => Number(caller) < USERS)).size).toBe(USERS);
  });

  it("are named in a notice when they fall behind, and so is a tag function that fails", async () => {
    const { cluster, notices, replica, runs } = await start(isDurable);
    await cluster.settle(replica.commands.badlyTagged(0));
    await cluster.until(() => runs.length === USERS);
    expect(notices()).toEqual([
      expect.stringMatching(/^tags.badlyTagged has failed.*return an array of strings/),
      expect.stringMatching(/^live queries are 2.0 s behind, and query "inbox" .* tags/),
    ]);
  });
});
