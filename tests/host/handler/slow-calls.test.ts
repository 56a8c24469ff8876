/** Slow handlers and checks, from the client to the replica. */

import { once } from "node:events";
import { createConnection } from "node:net";
import * as v from "valibot";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect, type Fetch } from "../../../host/client/replica/index.js";
import { CBOR_SEQUENCE_TYPE, CBOR_TYPE } from "../../../host/client/replica/protocol.js";
import { callHandler, defineMachine, startReplica } from "../../../host/index.js";
import { encodeData } from "../../../host/machine/codec.js";
import { DiskMonitor } from "../../../host/node/monitors/disk-monitor.js";
import { serveReplica } from "../../../host/server/index.js";
import { VirtualClock } from "../../support/clocks.js";
import { eventsIn, streamOf } from "./adapters.js";

const wait = (ms: number) => new Promise<true>((resolve) => setTimeout(resolve, ms, true));

/** Three URLs of one replica, on the virtual clock. Each input is the time that its call takes. */
async function serve(authorizeMs = 0) {
  const clock = new VirtualClock(20);
  onTestFinished(() => clock.close());
  const slowSchema = v.pipeAsync(v.number(), v.checkAsync(wait));
  const machine = defineMachine({
    name: "slow",
    initial: () => ({}),
    inputs: { write: slowSchema, read: slowSchema },
    commands: { write: (_, ms) => ms },
    queries: { read: (_, ms) => ms, block: (_, ms: number) => vi.advanceTimersByTime(ms) && ms },
  });
  const replica = await clock.settle(startReplica(machine, { onNotice() {} }));
  const handler = callHandler(replica, { calls: true, authorize: () => wait(authorizeMs) });
  const asked = new Set<string>();
  const fetch: Fetch = (url, init) => {
    asked.add(new URL(url).hostname);
    return handler(new Request(url, init));
  };
  const client = connect<typeof machine>(["http://a", "http://b", "http://c"], { fetch });
  onTestFinished(() => {
    client.close();
    return clock.settle(replica.stop());
  });
  /** Reads that many events of a new stream, and leaves it open. */
  const watch = async (count: number, ...queries: Parameters<typeof streamOf>) => {
    const body = new Uint8Array(encodeData(streamOf(...queries)));
    const init = { method: "POST", body, headers: { "content-type": CBOR_TYPE } };
    const events = eventsIn(await handler(new Request("http://a/v1/watch/@many", init)));
    const read = await clock.settle(Promise.all(Array.from({ length: count }, () => events.next())));
    return read.map(({ value }) => value?.event || value?.value);
  };
  return { asked, client, clock, replica, watch };
}

it.each([
  ["schema", 6000, 0],
  ["authorize", 0, 6000],
])("a slow %s gets enough time at the second member", async (_, schemaMs, authorizeMs) => {
  const { asked, client, clock } = await serve(authorizeMs);
  expect(await clock.settle(client.commands.write(schemaMs))).toBe(schemaMs);
  expect([...asked]).toEqual(["a", "b"]);
});

it("a stream reports a slow query, also to a watcher who gets the stored result", async () => {
  const { clock, watch } = await serve();
  expect(await watch(1, ["block", 100])).toEqual([100]);
  for (const _ of ["first", "second"]) expect(await watch(2, ["block", 300])).toEqual(["slow", 300]);
  // A stream lasts less than a minute, and the result is stored only while somebody watches.
  await clock.sleep(40_000);
  expect(await watch(2, ["block", 300])).toEqual(["slow", 300]);
  await clock.sleep(21_000);
  expect(await watch(1, ["block", 300])).toEqual([300]);
});

it("a slow query does not use up the time of the others in its stream", async () => {
  const { watch } = await serve();
  expect(await watch(3, ["block", 6000], ["read", 200])).toEqual(["slow", 6000, 200]);
});

it.each([
  [100, 3000],
  [1000, 10_500],
])("a stream with a query of %d ms leaves a member that is not ready after %d ms", async (queryMs, ms) => {
  const { asked, client, clock, replica } = await serve();
  const begun = Date.now();
  vi.spyOn(replica, "isReady", "get").mockReturnValue(false);
  await clock.settle(client.watch.block(queryMs)[Symbol.asyncIterator]().next());
  await clock.until(() => asked.has("b"));
  expect(Date.now() - begun).toBeCloseTo(ms, -3);
});

it("a stream leaves a member whose disk hangs", async () => {
  const { asked, client, clock } = await serve();
  await clock.settle(client.watch.block(1)[Symbol.asyncIterator]().next());
  const hanging = vi.spyOn(DiskMonitor.prototype, "hangs", "get").mockReturnValue(true);
  onTestFinished(() => hanging.mockRestore());
  expect([...asked]).toEqual(["a"]);
  await clock.until(() => asked.has("b"));
});

it("a query does not start if its client has left while the request waited in the socket", async () => {
  let runs = 0;
  const replica = await startReplica(
    defineMachine({ name: "m", initial: () => ({}), commands: { none() {} }, queries: { count: () => ++runs } }),
  );
  const served = await serveReplica(replica, { listen: "127.0.0.1:0", calls: true });
  onTestFinished(() => served.stop().then(() => replica.stop()));
  const socket = createConnection(Number(new URL(served.url).port), "127.0.0.1");
  await once(socket, "connect");
  const head = `host: localhost\r\naccept: ${CBOR_SEQUENCE_TYPE}, ${CBOR_TYPE}\r\ncontent-length: 0`;
  socket.write(`POST /v1/queries/count?consistency=local HTTP/1.1\r\n${head}\r\n\r\n`);
  socket.destroy();
  const response = await fetch(`${served.url}/v1/queries/count`, { method: "POST" });
  expect(await response.json()).toEqual({ result: 1 });
});
