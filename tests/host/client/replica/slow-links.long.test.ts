/** The client and a replica at the two ends of a slow link, on the virtual clock. */

import * as v from "valibot";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../../host/client/replica/index.js";
import { callHandler, defineMachine, startReplica } from "../../../../host/index.js";
import { VirtualClock } from "../../../support/clocks.js";
import { type LinkShape, SlowLink, wait } from "./slow-link.js";

const PHONE: LinkShape = { kbitPerSecond: 1000, roundTrip: 150, queue: 200, buffer: 4 << 20 };
const LARGE = 900_000;
const BASE64_GROWTH = 4 / 3;

/** @param hosts a letter for each URL of the one replica */
async function serve(changes: Partial<LinkShape> = {}, hosts = "abc") {
  const clock = new VirtualClock(50);
  onTestFinished(() => clock.close());
  const machine = defineMachine({
    name: "board",
    initial: () => ({ saves: 0, at: 0 }),
    inputs: {
      board: v.number(),
      saveSlowly: v.pipeAsync(
        v.string(),
        v.checkAsync(() => wait(8000).then(() => true)),
      ),
    },
    commands: {
      save: (state, _: string) => ++state.saves,
      saveSlowly: (state) => ++state.saves,
      load: (_, length: number) => "x".repeat(length),
      touch: (state, _, { now }) => (state.at = now),
    },
    queries: {
      length: (_, text: string) => text.length,
      board: ({ at }, length: number) => ({ at, rows: "x".repeat(length) }),
    },
  });
  const replica = await clock.settle(startReplica(machine, { onNotice() {} }));
  const shape = { ...PHONE, ...changes };
  const link = new SlowLink(shape, callHandler(replica, { calls: true, authorize: () => true }));
  const client = connect<typeof machine>(
    [...hosts].map((host) => `http://${host}`),
    { fetch: link.fetch },
  );
  onTestFinished(() => {
    client.close();
    return clock.settle(replica.stop());
  });
  /** The virtual ms until a call has succeeded. */
  const timeOf = async (call: Promise<unknown>) => {
    const begun = Date.now();
    await clock.settle(call);
    return Date.now() - begun;
  };
  const follow = (length: number) => {
    const seen = { at: 0, results: 0, connections: [] as boolean[] };
    const onConnection = (isConnected: boolean) => seen.connections.push(isConnected);
    const read = async () => {
      for await (const { at } of client.watch.board(length, { onConnection, timeout: Number.POSITIVE_INFINITY })) {
        seen.at = at;
        seen.results++;
      }
    };
    void read();
    return seen;
  };
  return { client, clock, follow, link, msFor: (bytes: number) => (8 * bytes) / shape.kbitPerSecond, replica, timeOf };
}

type Client = Awaited<ReturnType<typeof serve>>["client"];
const text = "x".repeat(LARGE);

describe.each<[Partial<LinkShape>, string]>([
  [{}, "abc"],
  [{ kbitPerSecond: 400, roundTrip: 1000 }, "a"],
  [{ queue: 10_000 }, "abc"],
])("a link with %j to the hosts %s", (shape, hosts) => {
  it.each<[string, number, (client: Client) => Promise<unknown>]>([
    ["a command's input", LARGE, ({ commands }) => Promise.all([commands.save(text), commands.save("")])],
    ["a query's input", LARGE, ({ queries }) => queries.length(text)],
    ["a live query's input", LARGE, ({ watch }) => watch.length(text).next()],
    ["a command's result", LARGE, ({ commands }) => commands.load(LARGE)],
    ["a query's result", LARGE, ({ queries }) => queries.board(LARGE)],
    ["a live query's result", LARGE * BASE64_GROWTH, ({ watch }) => watch.board(LARGE).next()],
  ])("carries %s once", async (_, bytes, call) => {
    const { client, link, msFor, timeOf } = await serve(shape, hosts);
    expect(await timeOf(call(client))).toBeLessThan(1.3 * msFor(bytes));
    expect((link.up.bytes + link.down.bytes) / bytes).toBeCloseTo(1, 1);
  });
});

describe("a large command", () => {
  it("gets through 64 kbit/s, if its time limit allows", async () => {
    const { client, clock, link } = await serve({ kbitPerSecond: 64 });
    expect(await clock.settle(client.commands.save("x".repeat(300_000), { timeout: 60_000 }))).toBe(1);
    expect(link.up.bytes / 300_000).toBeCloseTo(1, 1);
  });

  it.each([0, 5000])("leaves a member that dies after %d ms as quickly as a small one does", async (ms) => {
    const { client, clock, link, msFor, timeOf } = await serve();
    await clock.settle(client.commands.save(""));
    setTimeout(() => link.dead.add("a"), ms);
    expect(await timeOf(client.commands.save(text))).toBeLessThan(ms + 4000 + msFor(LARGE));
  });

  it("is sent again in time if a load balancer has given only the upload to a member that hangs", async () => {
    const { clock, link } = await serve();
    let uploads = 0;
    const fetch: typeof link.fetch = (url, init) =>
      url.endsWith("/commands") && init.method === "POST" && uploads++ === 0
        ? new Promise(() => {})
        : link.fetch(url, init);
    const client = connect<{ commands: { save(state: unknown, text: string): number }; queries: object }>(
      ["http://a"],
      { fetch },
    );
    onTestFinished(() => client.close());
    expect(await clock.settle(client.commands.save("x".repeat(60_000), { timeout: 10_000 }))).toBe(1);
    expect(uploads).toBe(2);
  });

  it("that is given up does not hold the next one", async () => {
    const { client, clock, timeOf } = await serve();
    await expect(clock.settle(client.commands.save(text, { timeout: 1000 }))).rejects.toMatchObject({
      definite: false,
    });
    expect(await timeOf(client.commands.save(""))).toBeLessThan(1000);
  });

  it.each([true, false])("gets extra time only at a member that is ready (%s)", async (isReady) => {
    const { client, clock, link, replica } = await serve({ kbitPerSecond: 10_000 });
    vi.spyOn(replica, "isReady", "get").mockReturnValue(isReady);
    client.commands.saveSlowly(text).catch(() => undefined);
    await clock.sleep(6000);
    expect(Math.round(link.up.bytes / LARGE)).toBe(isReady ? 1 : 2);
  });
});

describe.each(["a", "abc"])("a client of the hosts %s", (hosts) => {
  it.each([20_000, 78_000, 200_000])("is back within one attempt after an outage of %d ms", async (ms) => {
    const { client, clock, follow, link, timeOf } = await serve({}, hosts);
    const { connections } = follow(1);
    await clock.settle(client.commands.save(""));
    for (const host of hosts) link.dead.add(host);
    const patient = { timeout: Number.POSITIVE_INFINITY };
    const calls = [client.commands.save("", patient), client.queries.length("", patient)];
    await clock.sleep(ms);
    link.dead.clear();
    const results = Promise.all([...calls, client.commands.save("")]);
    await clock.sleep(5000);
    expect(await timeOf(results)).toBeLessThan(100);
    expect([await results, connections]).toEqual([
      [2, 0, 3],
      [true, false, true],
    ]);
  });

  it("gets results and refusals over a round trip that is longer than an attempt", async () => {
    const { client, clock } = await serve({ roundTrip: 5000 }, hosts);
    const { commands, queries, watch } = client;
    const refused = queries.board("no number" as never).catch(({ name }) => name);
    const calls = Promise.all([commands.save(""), queries.length("ab"), watch.length("abc").next(), refused]);
    expect(await clock.settle(calls)).toEqual([1, 2, { done: false, value: 3 }, "InputError"]);
  });
});

describe("a live query", () => {
  it.each([
    [[30_000], true],
    [[30_000, 10], true],
    [[500_000, 10], false],
  ])("of %j bytes that changes faster than its link is fresh, or says that it is not", async (lengths, keepsUp) => {
    const { clock, follow, replica } = await serve({ kbitPerSecond: 400 });
    await clock.settle(replica.commands.touch());
    const boards = lengths.map(follow);
    for (let step = 0; step < 200; step++) {
      await clock.settle(replica.commands.touch());
      await clock.sleep(200);
      for (const { at, connections } of boards) if (connections.at(-1)) expect(Date.now() - at).toBeLessThan(11_000);
    }
    for (const { results } of boards) expect(results).toBeGreaterThan(2);
    expect(boards.every(({ connections }) => connections.join() === "true")).toBe(keepsUp);
    const last = await clock.settle(replica.commands.touch());
    await clock.until(() => boards.every(({ at, connections }) => at === last && connections.at(-1)));
  });

  it("gets a result that takes longer than a reader may stall, and then notices a dead member at once", async () => {
    const { clock, follow, link } = await serve({ kbitPerSecond: 256, buffer: 1 });
    const { connections } = follow(2_000_000);
    await clock.until(() => connections.length > 0);
    expect(link.down.bytes / 2_000_000).toBeCloseTo(BASE64_GROWTH, 1);
    link.dead.add("a");
    await clock.sleep(4500);
    expect(connections).toEqual([true, false, true]);
  });
});
