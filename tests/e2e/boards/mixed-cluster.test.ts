/**
 * One cluster of different kinds: nodes of the library and firmware nodes under WAMR, over UDP on loopback. Every
 * acknowledged write is there after each leader has been killed.
 */

import { describe, expect, it, onTestFinished } from "vitest";
import { LeaderRouter } from "../../../host/port/cluster/leader-router.js";
import { Forwarder } from "../../../host/server/cluster/forwarder.js";
import { HttpServer } from "../../../host/server/http-server.js";
import { emptyStats } from "../../../host/transport/tcp/context.js";
import { administrationOn, storeOn } from "../../host/server/api/v1/http-fixture.js";
import { boardIsBuilt } from "../../support/processes/board.js";
import { BOARDS_CLUSTER, type Kind, ServeCluster } from "../../support/processes/cluster.js";
import { HOST } from "../../support/processes/http-client.js";

const FIRST = [1, 2, 3];

/** Starts the first three of these nodes as the initial members. The others wait until a test adds them. */
async function start(...kinds: Kind[]) {
  const cluster = await ServeCluster.mixed(...kinds);
  await Promise.all(FIRST.map((id) => cluster.start(id, { first: FIRST })));
  const acknowledged = new Map<string, string>();
  /** Writes through the leader of these nodes, to at most 16 keys. */
  const write = async (ids: readonly number[], prefix: string, count: number, value: string) => {
    for (let i = 0; i < count; i++) {
      await cluster.onConsole(ids, `put ${prefix}${i % 16} ${value}-${i}`);
      acknowledged.set(`${prefix}${i % 16}`, `${value}-${i}`);
    }
  };
  /** Waits until these nodes have applied the same, and compares that with the acknowledged writes. */
  const expectSame = async (ids: readonly number[] = FIRST) => {
    await cluster.sameState(ids);
    for (const [key, value] of acknowledged) for (const id of ids) expect(await cluster.local(id, key)).toBe(value);
  };
  return { acknowledged, cluster, expectSame, write };
}

const without = (ids: readonly number[], gone: number) => ids.filter((id) => id !== gone);

describe.skipIf(!boardIsBuilt)("a node of the library and two firmware nodes", () => {
  it("keep what was acknowledged while each is killed in turn, whichever leads", async () => {
    const { cluster, expectSame, write } = await start("library", "board", "board");
    await write(FIRST, "k", 20, "first");
    await expectSame();
    for (const victim of FIRST) {
      await cluster.transfer(FIRST, victim);
      await write(FIRST, `by${victim}-`, 8, "led");
      await cluster.kill(victim);
      await write(without(FIRST, victim), "k", 8, `without-${victim}`);
      await cluster.start(victim);
      await expectSame();
    }
  });

  it("hand leadership from kind to kind", async () => {
    const { cluster, expectSame, write } = await start("library", "board", "board");
    for (const id of [1, 2, 1, 3]) {
      await cluster.transfer(FIRST, id);
      await write(FIRST, `led-${id}-`, 1, `by-${id}`);
    }
    await expectSame();
  });

  it("bring one that was away too long up to date with a snapshot, from either kind", async () => {
    const { cluster, expectSame, write } = await start("library", "board", "board");
    await cluster.transfer(FIRST, 1);
    await cluster.kill(3);
    // Enough for both to compact their logs: a busy machine can move the leadership.
    await write([1, 2], "n", 500, "x".repeat(40));
    await cluster.start(3);
    await expectSame();
    expect((await cluster.board(3).status())?.installs).toBe(1);

    await cluster.transfer(FIRST, 2);
    await cluster.kill(1);
    await write([2, 3], "b", 300, "y".repeat(40));
    expect((await cluster.board(2).status())?.snapshots).toBeGreaterThan(0);
    await cluster.start(1);
    await expectSame();
  });

  it("find everything on their flash when all lose power at once", async () => {
    const { cluster, expectSame, write } = await start("board", "board", "board");
    for (let round = 0; round < 3; round++) {
      await write(FIRST, `r${round}-`, 16, `round-${round}`);
      await Promise.all(FIRST.map((id) => cluster.kill(id)));
      await Promise.all(FIRST.map((id) => cluster.start(id)));
    }
    await write(FIRST, "last", 1, "one");
    await expectSame();
  });

  it("show their state over HTTP, by a learner of the library beside a leading board", async () => {
    const { acknowledged, cluster, expectSame, write } = await start("board", "board", "board", "library");
    await write(FIRST, "k", 20, "seen");
    await cluster.start(4);
    await cluster.onConsole(FIRST, `add 4 ${cluster.address(4)}`);
    const { machine, node } = cluster.library(4);
    const forwarder = new Forwarder(4, 65_536);
    const router = new LeaderRouter({ node, forwarder });
    const service = new HttpServer({
      node,
      machine,
      cluster: BigInt(BOARDS_CLUSTER),
      router,
      forwarder,
      administration: administrationOn(node, router),
      store: storeOn(node, machine, router),
      transport: emptyStats,
      storage: () => ({ syncs: 0, bytes: 0 }),
    });
    onTestFinished(() => service.close());
    await service.listen({ host: HOST, port: 0 });
    const url = `http://${HOST}:${service.port}/v1`;
    for (const [key, value] of acknowledged) {
      // Linearizable: the learner asks the board that leads.
      const response = await fetch(`${url}/kv/${key}`);
      expect([response.status, await response.text()]).toEqual([200, value]);
    }
    const status = (await (await fetch(`${url}/status`)).json()) as { leader: number };
    expect([1, 2, 3]).toContain(status.leader);
    await expectSame([...FIRST, 4]);
  });
});

describe.skipIf(!boardIsBuilt)("a rolling restart", () => {
  it.each([
    ["library", "board"],
    ["board", "library"],
  ] as const)(
    "from %s to %s keeps the data",
    async (from, to) => {
      const { cluster, expectSame, write } = await start(from, from, from, to, to, to);
      let ids = FIRST;
      await write(ids, "k", 30, "old");
      for (const leaving of FIRST) {
        const successor = leaving + 3;
        await cluster.start(successor);
        await cluster.onConsole(ids, `add ${successor} ${cluster.address(successor)}`);
        ids = [...ids, successor];
        await expectSame(ids);
        await cluster.transfer(ids, successor);
        await cluster.onConsole(ids, `remove ${leaving}`);
        ids = without(ids, leaving);
        await cluster.kill(leaving);
        await write(ids, `without-${leaving}-`, 1, "still-here");
      }
      await expectSame([4, 5, 6]);
    },
    60_000,
  );
});
