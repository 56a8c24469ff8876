import type { Socket } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { MAX_STREAM_QUERIES } from "../../../host/client/replica/protocol.js";
import { MAX_LIVE_QUERIES } from "../../../host/handler/live-queries.js";
import { MemoryNetwork } from "../../../host/index.js";
import { ConnectionLimiter } from "../../../host/port/net/connection-limiter.js";
import { until, VirtualClock } from "../../support/clocks.js";
import { ADAPTERS, eventsIn, replyOf, serve, streamOf } from "./adapters.js";

describe.each(ADAPTERS)("live queries at %s", (adapter) => {
  it("share a stream, fail one by one, and end when their reader leaves", async () => {
    const { budget, post, replica, running } = await serve(adapter);
    const events = eventsIn(await post("watch/@many", streamOf(["notes"], ["missing"], ["padded", 2 ** 40], ["user"])));
    const first = await Promise.all([0, 1, 2, 3].map(async () => (await events.next()).value));
    expect(first.sort((one, other) => Number(one?.id) - Number(other?.id))).toMatchObject([
      { event: "", value: [] },
      { event: "failure", value: { status: 404 } },
      { event: "failure", value: { status: 409 } },
      { event: "", value: "nobody" },
    ]);
    await replica.commands.write("a");
    expect((await events.next()).value).toEqual({ id: "0", event: "", value: ["a"] });
    expect(running.calls.stats().liveQueries).toBe(2);
    await events.return();
    await until(() => running.calls.stats().liveQueries === 0 && budget.held === 0);
  });

  it("give an EventSource no status during an outage, at which it would give up", async () => {
    const { request } = await serve(adapter, {}, { id: 1, network: new MemoryNetwork(), members: { 1: "a", 2: "b" } });
    const watch = (name: string, accept: string) =>
      request(`watch/${name}`, { headers: { accept, "metalraft-timeout": "5" } });
    const response = await watch("notes", "text/event-stream");
    expect([response.status, await response.text()]).toEqual([200, ": not applied\nretry: 1000\n\n"]);
    expect((await watch("notes", "*/*")).status).toBe(503);
    expect((await watch("missing", "text/event-stream")).status).toBe(404);
  });
});

describe("a stream", () => {
  it("ends within a minute, so that its queries are authorized again", async () => {
    const clock = new VirtualClock(500);
    onTestFinished(() => clock.close());
    const { post } = await serve("callHandler", { authorize: () => true });
    const opened = Date.now();
    const names = async (response: Promise<Response>) => {
      const found = [];
      for await (const { event } of eventsIn(await response)) found.push(event);
      return { found, minutes: Math.ceil((Date.now() - opened) / 60_000) };
    };
    const streams = Promise.all([post("watch/notes"), post("watch/@many", streamOf(["notes"]))].map(names));
    await clock.sleep(40_000);
    expect(await clock.settle(streams)).toEqual(Array(2).fill({ found: ["", "renew"], minutes: 1 }));
  });

  describe("whose reader is behind at its renewal", () => {
    const QUERIES = 10;
    async function fallBehind() {
      const clock = new VirtualClock(500);
      onTestFinished(() => clock.close());
      const { post, replica, running } = await serve("callHandler", { authorize: () => true });
      const response = await post("watch/@many", streamOf(...Array(QUERIES).fill(["padded", 20_000])));
      await clock.sleep(60_000);
      return { clock, replica, response, running };
    }

    it("delivers the results from before, and no later one", async () => {
      const { clock, replica, response } = await fallBehind();
      await clock.settle(replica.commands.write("too late"));
      const found: string[] = [];
      const read = async () => {
        for await (const { event, value } of eventsIn(response)) found.push(event || String(value).charAt(0));
      };
      await clock.settle(read());
      expect(found).toEqual([...Array(QUERIES).fill("0"), "renew"]);
    });

    it("is broken off after five minutes", async () => {
      const { clock, running } = await fallBehind();
      await clock.sleep(230_000);
      expect(running.calls.stats().liveQueries).toBe(QUERIES);
      await clock.sleep(11_000);
      expect(running.calls.stats().liveQueries).toBe(0);
    });
  });

  it("that is not read is charged for each result that waits, and then delivers the latest ones", async () => {
    const { budget, post, replica } = await serve("callHandler");
    const MIB = 1 << 20;
    const response = await post(
      "watch/@many",
      streamOf(...[0, 1, 2, 2].map((more) => ["padded", MIB + more] as const)),
    );
    // Three live queries, the event in flight at twice its size, and the two results behind it.
    await until(() => Math.floor(budget.held / MIB) === 3 + 2 + 2);
    for (const text of ["a", "b"]) await replica.commands.write(text);
    const counts: string[] = [];
    for await (const { id, value } of eventsIn(response)) if (counts.push(`${id}:${String(value)[0]}`) === 8) break;
    expect(counts.sort().join(" ")).toBe("0:0 0:2 1:0 1:2 2:0 2:2 3:0 3:2");
    await until(() => budget.held === 0);
  });

  it("beyond the limit gets a status and a notice, until another ends", async () => {
    const { noticesOf, post, running } = await serve("callHandler");
    const full = streamOf(...Array(MAX_STREAM_QUERIES).fill(["notes"]));
    const open = () => post("watch/@many", full, { "metalraft-timeout": "60000" });
    const [first] = await Promise.all(Array.from({ length: MAX_LIVE_QUERIES / MAX_STREAM_QUERIES }, open));
    await until(() => running.calls.stats().liveQueries === MAX_LIVE_QUERIES);
    expect(await replyOf(post("watch/notes"))).toMatchObject({ status: 503, error: "busy" });
    expect(noticesOf("live-queries-refused")).toHaveLength(1);
    await first?.body?.cancel();
    await expect.poll(async () => (await post("watch/notes")).status).toBe(200);
  });

  it("leaves a quarter of the connections free, also of one address's share", () => {
    const limiter = new ConnectionLimiter(16);
    const from = (remoteAddress: string) => ({ remoteAddress }) as Socket;
    const admitted = (address: string) =>
      Array.from({ length: 16 }, () => limiter.admitStream(from(address))).filter((end) => end !== undefined);
    const multiplexed = from("192.0.2.1");
    limiter.admitStream(multiplexed);
    const [remote, local] = [admitted("192.0.2.1"), admitted("127.0.0.1")];
    expect([remote.length, local.length]).toEqual([5, 6]);
    expect(limiter.admitStream(multiplexed), "a further stream of HTTP/2 takes no connection").toBeDefined();
    remote[0]?.();
    expect(admitted("192.0.2.1")).toHaveLength(1);
  });
});
