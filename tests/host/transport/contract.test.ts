/** Every transport of the library keeps the contract of its trait; what that is stands in sim/conformance/transport.ts. */

import { describe, test } from "vitest";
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
function overSockets(Kind: typeof TcpTransport | typeof UdpTransport): () => TransportFixture {
  const addressOf = (transport: Transport) => (transport as TcpTransport | UdpTransport).address;
  const make = (id: number, port = 0) => new Kind({ id, cluster: CLUSTER, host: HOST, port });
  const makeAt = (id: number, address: string) => make(id, Number(address.split(":").at(-1)));
  return () => ({ cluster: CLUSTER, make, makeAt, addressOf });
}

describe.each([
  ["MemoryTransport", inMemory],
  ["TcpTransport", overSockets(TcpTransport)],
  ["UdpTransport", overSockets(UdpTransport)],
])("%s", (_, makeFixture) => {
  for (const { name, run } of transportConformance(makeFixture)) test(name, run);
});
