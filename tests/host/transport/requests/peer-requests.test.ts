/** Peer requests. */

import { randomBytes } from "node:crypto";
import fc from "fast-check";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { StatusCode } from "../../../../host/core/abi.js";
import { GroupTransport } from "../../../../host/groups/transport.js";
import {
  CoreInstance,
  CoreNode,
  clusterKey,
  type Effects,
  MemoryNetwork,
  MemoryTransport,
  PeerRequests,
  RequestKind,
  SERVER_CAPACITY,
  shippedCore,
  TcpTransport,
  type Transport,
  UdpTransport,
} from "../../../../host/index.js";
import { EVENT_LOOP } from "../../../../host/node/runtime.js";
import { MAX_PAYLOAD_BYTES } from "../../../../host/transport/requests/channel.js";
import { encodePacket, PacketType } from "../../../../host/transport/requests/format.js";
import { Random } from "../../../../sim/index.js";
import { MemoryCluster } from "../../../support/memory-cluster.js";

const ECHO = RequestKind.APPLICATION;
const cluster = 7n;
const isSame = (one: Uint8Array, other: Uint8Array) => Buffer.compare(one, other) === 0;

/** Nodes 1 and 2 in virtual time. `delays` says after how many ms each copy of a packet arrives. */
function pair(delays: (packet: Uint8Array) => number[] = () => [1], maxMessageBytes = 148) {
  vi.useFakeTimers();
  const sent: Uint8Array[] = [];
  const send = (to: number, packet: Uint8Array) => {
    sent.push(packet);
    for (const ms of delays(packet)) setTimeout(() => (to === 1 ? one : two).receive(packet), ms);
  };
  const make = (id: number) =>
    new PeerRequests({ cluster, group: 0, id, transport: { send, maxMessageBytes }, runtime: EVENT_LOOP });
  const one: PeerRequests = make(1);
  const two: PeerRequests = make(2);
  two.handle(ECHO, (request) => request);
  return { one, two, sent };
}

async function outcome<T>(promise: Promise<T>): Promise<T | Error> {
  const settled = promise.catch((error: Error) => error);
  await vi.runAllTimersAsync();
  return settled;
}

afterEach(() => void vi.useRealTimers());

describe("peer requests", () => {
  it.each([0, 1, 99, 100, 101, 200, 201, 5000])("carry %i bytes both ways", async (size) => {
    const { one, sent } = pair();
    const payload = new Uint8Array(randomBytes(size));
    expect(await outcome(one.request(2, ECHO, payload))).toEqual(payload);
    expect(Math.max(...sent.map(({ length }) => length))).toBeLessThanOrEqual(148);
    if (size <= 100) expect(sent).toHaveLength(2);
  });

  it("arrive whole although later fragments are lost, repeated and reordered", async () => {
    for (let seed = 1; seed <= 10; seed++) {
      const random = new Random(seed);
      const isFirst = (packet: Uint8Array) => Buffer.from(packet).readUInt32LE(44) === 0;
      const { one } = pair((packet) =>
        Array.from({ length: isFirst(packet) ? 1 : random.below(3) }, () => random.below(300)),
      );
      const payload = new Uint8Array(randomBytes(4321));
      expect(await outcome(one.request(2, ECHO, payload, { timeout: 60_000 }))).toEqual(payload);
    }
  });

  it("say why there is no response", async () => {
    const { one, two } = pair();
    two.handle(ECHO + 1, () => Promise.reject(new Error("no such record")));
    two.handle(ECHO + 2, () => new Promise(() => undefined));
    two.handle(ECHO + 3, () => new Uint8Array(MAX_PAYLOAD_BYTES + 1));
    const ask = (kind: number, options = {}, size = 1) => outcome(one.request(2, kind, new Uint8Array(size), options));
    expect(await ask(ECHO + 1)).toMatchObject({ reason: "failed", message: "node 2: no such record" });
    expect(await ask(ECHO + 2)).toMatchObject({ reason: "timeout" });
    expect(await ask(ECHO + 3)).toMatchObject({ reason: "too-large" });
    expect(await ask(ECHO + 4)).toMatchObject({ reason: "unsupported" });
    expect(await ask(ECHO, {}, MAX_PAYLOAD_BYTES + 1)).toMatchObject({ reason: "too-large" });
    expect(await ask(ECHO, { signal: AbortSignal.abort() })).toMatchObject({ reason: "aborted" });
    const open = ask(ECHO + 2);
    one.close();
    expect(await open).toMatchObject({ reason: "closed" });
  });

  it("bound the memory of transfers that stall, and free it", async () => {
    const { one, two } = pair();
    const begin = { type: PacketType.REQUEST, code: ECHO, peer: 2, total: MAX_PAYLOAD_BYTES, offset: 0 };
    for (let requestId = 0; requestId < 4; requestId++) {
      two.receive(encodePacket({ cluster, group: 0, id: 1 }, { ...begin, requestId, fragment: new Uint8Array(100) }));
    }
    expect(await outcome(one.request(2, ECHO, Uint8Array.of(1)))).toMatchObject({ reason: "busy" });
    expect(await outcome(one.request(2, ECHO, Uint8Array.of(1)))).toEqual(Uint8Array.of(1));
  });

  it("survive damaged packets", async () => {
    const { one, two, sent } = pair();
    await outcome(one.request(2, ECHO, new Uint8Array(250)));
    const packets = [...sent];
    const damage = fc.record({ packet: fc.constantFrom(...packets), at: fc.nat(47), byte: fc.nat(255) });
    fc.assert(
      fc.property(damage, ({ at, byte, packet }) => {
        for (const node of [one, two]) node.receive(packet.with(at, byte));
      }),
      { seed: 1, numRuns: 500 },
    );
    await vi.runAllTimersAsync();
    expect(await outcome(one.request(2, ECHO, Uint8Array.of(1)))).toEqual(Uint8Array.of(1));
  });

  it("are rejected by a core that gets them", async () => {
    const { one, sent } = pair();
    await outcome(one.request(2, ECHO, Uint8Array.of(1)));
    const plan = { ...SERVER_CAPACITY, cluster, group: 0, id: 2 };
    const core = new CoreNode(new CoreInstance(shippedCore()), plan, {} as Effects);
    core.start(0);
    expect(core.receive(1, sent[0] as Uint8Array)).toBe(StatusCode.MALFORMED);
  });

  it("pass between running nodes", async () => {
    const nodes = new MemoryCluster(2);
    const [{ node: one }, { node: two }] = [await nodes.start(1), await nodes.start(2)];
    onTestFinished(async () => void (await Promise.all([one.stop(), two.stop()])));
    two.requests.handle(ECHO, (_, from) => Uint8Array.of(from));
    expect(await one.requests.request(2, ECHO, new Uint8Array(0))).toEqual(Uint8Array.of(1));
  });
});

describe("peer requests on each transport", () => {
  const socket = (id: number) => ({ id, cluster, host: "127.0.0.1", port: 0 });
  const keys = { current: [clusterKey(new Uint8Array(32).fill(7))] };
  const network = new MemoryNetwork();
  const transports: Record<string, (id: number) => Transport | Promise<Transport>> = {
    memory: (id) => new MemoryTransport(network, id),
    tcp: (id) => new TcpTransport(socket(id)),
    udp: (id) => new UdpTransport({ ...socket(id), maxMessageBytes: 1400 }),
    "udp with a key": (id) => new UdpTransport({ ...socket(id), maxMessageBytes: 1400, keys }),
    groups: async (id) => {
      const shared = new GroupTransport(new MemoryTransport(network, id), () => true);
      await shared.start();
      onTestFinished(() => shared.stop());
      return shared.port(5);
    },
  };

  it.each(Object.entries(transports))("%s carries 300 KB to a node that knows nobody, and back", async (_, make) => {
    const start = async (id: number) => {
      const transport: Transport & { address?: string } = await make(id);
      const requests = new PeerRequests({ cluster, group: 5, id, transport, runtime: EVENT_LOOP });
      await transport.start({ message: (bytes) => void requests.receive(bytes), unreachable: () => undefined });
      onTestFinished(() => requests.close());
      onTestFinished(() => transport.stop());
      return { requests, transport };
    };
    const [one, two] = [await start(1), await start(2)];
    two.requests.handle(ECHO, (request) => request);
    one.transport.addPeer(2, two.transport.address ?? "");
    // With a key, what is sent before the handshake is lost.
    await vi.waitFor(() => one.requests.request(2, ECHO, Uint8Array.of(1), { timeout: 500 }), { timeout: 20_000 });
    const payload = randomBytes(300_000);
    expect(isSame(await one.requests.request(2, ECHO, payload, { timeout: 25_000 }), payload)).toBe(true);
  });

  /** Two hosts of groups over TCP. Returns the first host's requests in each group, and a count of dropped messages. */
  async function hosts(groups: number, limits: object, handler: () => Uint8Array) {
    const start = async (id: number) => {
      const tcp = new TcpTransport({ ...socket(id), ...limits });
      const shared = new GroupTransport(tcp, () => true);
      await shared.start();
      onTestFinished(() => shared.stop());
      const all = Array.from({ length: groups }, (_, group) => {
        const transport = shared.port(group);
        const requests = new PeerRequests({ cluster, group, id, transport, runtime: EVENT_LOOP });
        void transport.start({ message: (bytes) => void requests.receive(bytes), unreachable: () => undefined });
        requests.handle(ECHO, handler);
        onTestFinished(() => requests.close());
        return requests;
      });
      return { all, tcp };
    };
    const [one, two] = [await start(1), await start(2)];
    one.tcp.addPeer(2, two.tcp.address ?? "");
    await vi.waitUntil(() => one.tcp.connectedPeers()?.length, { timeout: 20_000 });
    return { all: one.all, dropped: () => one.tcp.stats.dropped + two.tcp.stats.dropped };
  }

  it.each([60, 100])("%i payloads of 1 MiB pass a send queue of 1.1 MB", async (count) => {
    const { all } = await hosts(1, { maxQueueBytes: 1_100_000, maxMessageBytes: 1 << 20 }, () => Uint8Array.of(7));
    const payload = new Uint8Array(1 << 20);
    const requests = Array.from({ length: count }, () => all[0]?.request(2, ECHO, payload));
    expect(await Promise.all(requests)).toEqual(new Array(count).fill(Uint8Array.of(7)));
  });

  it("the transfers of all groups together leave room in a short send queue", async () => {
    const { all, dropped } = await hosts(4, { maxQueueMessages: 64 }, () => new Uint8Array(4 << 20));
    const requests = all.map((each) => each.request(2, ECHO, Uint8Array.of(1), { timeout: 25_000 }));
    for (const { length } of await Promise.all(requests)) expect(length).toBe(4 << 20);
    expect(dropped()).toBe(0);
  });
});
