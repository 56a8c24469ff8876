/** Every transport of the library keeps the contract of its trait; what that is stands in sim/conformance/transport.ts. */

import { describe, expect, it, test } from "vitest";
import type { Transport } from "../../../host/traits/transport.js";
import { MemoryNetwork, MemoryTransport } from "../../../host/transport/memory.js";
import { TcpTransport } from "../../../host/transport/tcp/tcp.js";
import { UdpTransport } from "../../../host/transport/udp/udp.js";
import { type TransportFixture, transportConformance } from "../../../sim/conformance/transport.js";

const CLUSTER = 42n;
const HOST = "127.0.0.1";

function inMemory(): TransportFixture {
  const network = new MemoryNetwork();
  return { cluster: CLUSTER, make: (id) => new MemoryTransport(network, id), addressOf: () => "" };
}

/** Over sockets, on ports that are free. */
function overSockets(make: (id: number) => TcpTransport | UdpTransport): () => TransportFixture {
  const addressOf = (transport: Transport) => (transport as TcpTransport | UdpTransport).address;
  return () => ({ cluster: CLUSTER, make, addressOf });
}

describe.each([
  ["MemoryTransport", inMemory],
  ["TcpTransport", overSockets((id) => new TcpTransport({ id, cluster: CLUSTER, host: HOST, port: 0 }))],
  ["UdpTransport", overSockets((id) => new UdpTransport({ id, cluster: CLUSTER, host: HOST, port: 0 }))],
])("%s", (_, makeFixture) => {
  for (const { name, run } of transportConformance(makeFixture)) test(name, run);
});

describe("the tests of a transport", () => {
  it("notice one that keeps the caller's bytes and delivers at once", async () => {
    const hasty = () => {
      const stations = new Map<number, (bytes: Uint8Array) => void>();
      const make = (id: number): Transport => ({
        start: async (events) => void stations.set(id, (bytes) => events.message(bytes)),
        addPeer: () => undefined,
        removePeer: () => undefined,
        send: (to, bytes) => stations.get(to)?.(bytes),
        stop: async () => void stations.delete(id),
      });
      return { cluster: CLUSTER, make, addressOf: () => "" };
    };
    const outcomes = await Promise.allSettled(transportConformance(hasty).map(({ run }) => run()));
    expect(outcomes.filter(({ status }) => status === "rejected").length).toBeGreaterThan(0);
  });
});
