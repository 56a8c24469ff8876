/** The leader router: whether this node or the leader serves a request. */

import { createServer, type RequestListener } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { BusyError } from "../../../../host/node/errors.js";
import { LeaderRouter, type LeaderRouterOptions } from "../../../../host/port/cluster/leader-router.js";
import { Forwarder } from "../../../../host/server/cluster/forwarder.js";

const request = { method: "GET", target: "/", body: new Uint8Array(0), idempotencyKey: undefined };

function routerOf(leader: number, options: Partial<LeaderRouterOptions> = {}): LeaderRouter {
  return new LeaderRouter({
    node: {
      status: { id: 4, leader },
      isLeader: false,
      configuration: () => ({ members: [] }),
    } as unknown as LeaderRouterOptions["node"],
    forwarder: {} as LeaderRouterOptions["forwarder"],
    ...options,
  });
}

test("a node that learns only now that it is a member reads by itself, and needs no address of the leader", async () => {
  let looks = 0;
  const outcome = await routerOf(2).run({
    act: () => Promise.resolve("read"),
    isDoneHere: () => ++looks > 2,
    effect: "none",
    hint: "",
    request,
    origin: { forwardedBy: undefined, deadline: performance.now() + 60_000, isGone: false },
  });
  expect(outcome).toMatchObject({ kind: "applied", result: "read" });
  expect(looks).toBe(3);
});

test("a node that was removed does not wait for a leader", async () => {
  let looks = 0;
  const done = routerOf(0, { isRemoved: () => true }).run({
    act: () => Promise.resolve("read"),
    // A caller that looks again has waited.
    isDoneHere: () => ++looks > 1,
    effect: "none",
    hint: "",
    request,
    origin: { forwardedBy: undefined, deadline: performance.now() + 60_000, isGone: false },
  });
  await expect(done).rejects.toMatchObject({ code: "no leader", definite: true });
});

test("the caller is checked before each attempt on this node, and a denial ends the request", async () => {
  const steps: string[] = [];
  const denial = new Error("the cluster has users by now");
  const done = routerOf(4).run({
    act: () => {
      steps.push("act");
      return Promise.reject(new BusyError());
    },
    isDoneHere: () => true,
    effect: "again",
    hint: "",
    request,
    origin: {
      forwardedBy: undefined,
      deadline: performance.now() + 60_000,
      isGone: false,
      admit: () => (steps.push("admit") === 1 ? Promise.resolve() : Promise.reject(denial)),
    },
  });
  await expect(done).rejects.toBe(denial);
  expect(steps).toEqual(["admit", "act", "admit"]);
});

/** The port of a node that answers, or does not. */
async function nodeThat(onRequest: RequestListener): Promise<number> {
  const server = createServer(onRequest);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}

test.each([
  { effect: "none", end: { kind: "forwarded" } },
  { effect: "once", end: { kind: "forwarded" } },
  { effect: "again", end: { code: "outcome unknown" } },
] as const)(
  "a request with the effect $effect does not wait for a leader that fell silent",
  async ({ effect, end }) => {
    const status = { id: 4, leader: 2 };
    const silent = await nodeThat(() => {
      status.leader = 3;
      router.leaderChanged();
    });
    const next = await nodeThat((_, response) => response.end("done"));
    const forwarder = new Forwarder(4, 1000);
    onTestFinished(() => forwarder.close());
    const members = [silent, next].map((port, at) => ({ id: 2 + at, address: `127.0.0.1:1,http=127.0.0.1:${port}` }));
    const node = {
      status,
      isLeader: false,
      configuration: () => ({ members }),
    } as unknown as LeaderRouterOptions["node"];
    const router = routerOf(2, { node, forwarder });
    const done = router.run({
      act: () => Promise.reject(new Error("only a leader can do it")),
      isDoneHere: () => false,
      effect,
      hint: "",
      request,
      origin: { forwardedBy: undefined, deadline: performance.now() + 60_000, isGone: false },
    });
    expect(await done.catch((error: unknown) => error)).toMatchObject(end);
  },
);
