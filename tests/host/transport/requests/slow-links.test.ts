/** Peer requests on links of limited bandwidth, in virtual time. */

import { expect, it, onTestFinished } from "vitest";
import { PeerRequests, RequestKind } from "../../../../host/transport/requests/peer-requests.js";
import { LostRequestError, type RequestOptions } from "../../../../host/transport/requests/requester.js";
import { Line } from "../../../../sim/host-world/kernel/line.js";
import { VirtualClock } from "../../../support/clocks.js";

/** Node 1 asks node 2, whose responses have `responseBytes`. */
function link(mbit: number, roundTrip: number, responseBytes: number, electionTimeout = 1000) {
  const clock = new VirtualClock(5);
  onTestFinished(() => clock.close());
  const traffic = { packets: 0, bytes: 0, longestMs: 0, drops: (_packet: number, _bytes: Uint8Array) => false };
  const make = (id: number) => {
    const line = new Line({ bytesPerMs: 125 * mbit, roundTrip, queueBytes: 16 << 20 });
    const send = (to: number, packet: Uint8Array) => {
      if (traffic.drops(++traffic.packets, packet)) return;
      const ms = line.send(performance.now(), packet.length) ?? 0;
      traffic.bytes += packet.length;
      traffic.longestMs = Math.max(traffic.longestMs, ms + roundTrip / 2);
      setTimeout(() => (to === 1 ? one : two).receive(packet), ms);
    };
    const runtime = { ...clock.runtime, random: () => 0 };
    const options = { cluster: 7n, group: 0, id, transport: { send }, runtime, electionTimeout };
    return { line, requests: new PeerRequests(options) };
  };
  const ends = [make(1), make(2)] as const;
  const one: PeerRequests = ends[0].requests;
  const two: PeerRequests = ends[1].requests;
  two.handle(RequestKind.APPLICATION, () => new Uint8Array(responseBytes));
  const ask = (bytes: number, options: RequestOptions = {}) =>
    clock.settle(one.request(2, RequestKind.APPLICATION, new Uint8Array(bytes), options).then(({ length }) => length));
  return { ask, traffic, responder: two, lines: ends.map(({ line }) => line) };
}

it.each([
  [600_000, 1, 0],
  [600_000, 1, 150],
  [600_000, 1, 500],
  [4_000_000, 10, 150],
  [4_000_000, 8, 500],
  [16_000_000, 100, 80],
])("a response of %i bytes fills a link of %i Mbit/s and %i ms, and lets heartbeats pass", async (bytes, mbit, ms) => {
  const { ask, traffic } = link(mbit, ms, bytes);
  expect(await ask(1)).toBe(bytes);
  expect(performance.now()).toBeLessThan(2 * (bytes / (125 * mbit) + ms));
  expect(traffic.bytes).toBeLessThan(1.02 * bytes);
  expect(traffic.longestMs).toBeLessThan(900);
});

it.each([60_000, 900_000])("%i bytes that wait behind other traffic are sent once", async (bytes) => {
  const { ask, lines, traffic } = link(1, 500, bytes);
  for (const at of [0, 5000]) for (const line of lines) setTimeout(() => line.send(at, 250_000), at);
  expect(await ask(bytes, { probeInterval: 500 })).toBe(bytes);
  expect(traffic.bytes).toBeLessThan(1.02 * 2 * bytes);
});

it("a transfer goes on after an outage, with the fragments that it lacks", async () => {
  const { ask, traffic } = link(1, 500, 600_000);
  traffic.drops = () => performance.now() > 2000 && performance.now() < 5000;
  expect(await ask(1)).toBe(600_000);
  expect(traffic.bytes).toBeLessThan(1.02 * 600_000);
});

it.each([
  ["request", 1, 1],
  ["response", 2, 1],
  ["first fragment of a response", 2, 600_000],
])("a probe finds a lost %s", async (_, lost, bytes) => {
  const { ask, traffic } = link(1, 150, bytes);
  traffic.drops = (packet) => packet === lost;
  await expect(ask(1, { probeInterval: 500, idleTimeout: 700 })).rejects.toThrow(LostRequestError);
});

it.each([
  ["request", 1],
  ["response", 2],
])("the lost first fragment of a %s is offered again", async (part, lost) => {
  const { ask, traffic } = link(10, 150, 600_000);
  traffic.drops = (packet) => packet === lost;
  expect(await ask(part === "request" ? 600_000 : 1)).toBe(600_000);
});

it.each([1, 600_000])("offers do not keep a request of %i bytes alive if all fragments are lost", async (bytes) => {
  const { ask, traffic } = link(10, 150, 600_000);
  traffic.drops = (_, { length }) => length > 1000;
  await expect(ask(bytes)).rejects.toThrow("within 5000 ms");
});

it("a lost fragment is fetched again while the others go on", async () => {
  const { ask, traffic } = link(1, 150, 600_000);
  traffic.drops = (packet) => packet === 6;
  expect(await ask(1)).toBe(600_000);
  expect(performance.now()).toBeLessThan(600_000 / 125 + 3 * 150);
  expect(traffic.bytes).toBeLessThan(1.02 * 600_000);
});

it("the caller's timeout ends a transfer that advances, and silence ends any other", async () => {
  const { ask, traffic } = link(1, 150, 600_000);
  expect(await ask(1, { idleTimeout: 1000 })).toBe(600_000);
  const last = traffic.packets + 20;
  traffic.drops = (packet) => packet > last;
  await expect(ask(1, { idleTimeout: 1000 })).rejects.toThrow("within 1000 ms");
  traffic.drops = () => false;
  await expect(ask(1, { timeout: 1000 })).rejects.toThrow("within 1000 ms");
});

it.each([
  [1, 900_000],
  [900_000, 1],
])("a request of %i bytes with a response of %i meets its timeout on a distant link", async (bytes, responseBytes) => {
  expect(await link(1000, 800, responseBytes).ask(bytes, { timeout: 5000 })).toBe(responseBytes);
});

it("a long election timeout does not prolong the wait for a silent peer", async () => {
  const { ask, traffic } = link(1, 150, 1, 3000);
  traffic.drops = () => true;
  await expect(ask(1)).rejects.toThrow("within 5000 ms");
});

it.each([
  [12, 9 << 20, {}],
  [1, 256 << 10, { maxMessageBytes: 128 << 10 }],
  [2, 1 << 20, { maxMessageBytes: 512 << 10 }],
])("%i concurrent transfers together leave room in a send queue of %i bytes", async (count, queueBytes, limits) => {
  const queue: { to: number; packet: Uint8Array }[] = [];
  const transport = { ...limits, send: (to: number, packet: Uint8Array) => void queue.push({ to, packet }) };
  const runtime = { after: () => () => undefined, random: () => 0 };
  const make = (id: number) => new PeerRequests({ cluster: 7n, group: 0, id, transport, runtime, now: () => 0 });
  const [one, two] = [make(1), make(2)];
  const response = new Uint8Array(4 << 20);
  two.handle(RequestKind.APPLICATION, () => response);
  const requests = Array.from({ length: count }, () => one.request(2, RequestKind.APPLICATION, Uint8Array.of(1)));
  while (queue.length > 0) {
    expect(queue.reduce((bytes, { packet }) => bytes + packet.length, 0)).toBeLessThan(queueBytes);
    for (const { packet, to } of queue.splice(0)) (to === 1 ? one : two).receive(packet);
    await new Promise(setImmediate);
  }
  for (const { length } of await Promise.all(requests)) expect(length).toBe(response.length);
});
