/** Random links, each with random transfers between the peer requests of two nodes, in virtual time. */

import { PeerRequests, RequestKind } from "../../../host/transport/requests/peer-requests.js";
import { Random } from "../../../sim/base/random.js";
import { EventQueue } from "../../../sim/host-world/kernel/event-queue.js";
import { Incarnation } from "../../../sim/host-world/kernel/incarnation.js";
import { Rng } from "../../../sim/host-world/kernel/rng.js";
import { DATAGRAM_BYTES, type LinkShape, Links } from "./network.js";

const MICROSECONDS = 1000;
/** The longest packet of a peer request over TCP. */
const PACKET_BYTES = 64 << 10;
/** A transfer over UDP begins with this many datagrams. */
const FIRST_DATAGRAMS = 16;
/** The ms in which a link must carry the beginnings of all transfers. One that waits for 5,000 ms is given up. */
const MAX_BURST_MS = 4000;

interface Transfer {
  /** The ms until it begins. */
  readonly at: number;
  readonly bytes: number;
  /** The node that sends the payload. */
  readonly from: 1 | 2;
  readonly isResponse: boolean;
}

export interface Load {
  readonly seed: number;
  readonly link: LinkShape;
  readonly transfers: readonly Transfer[];
}

export interface Outcome {
  /** The transfers whose payload has not arrived. */
  readonly failures: number;
  /** When the last payload has arrived. */
  readonly ms: number;
  /** The bytes that both nodes have sent, as a multiple of the payloads. */
  readonly multiple: number;
}

/** Draws a link, and transfers that it can carry: all begin in time, and its queue holds two packets of each. */
export function drawLoad(seed: number): Load {
  const random = new Random(seed);
  /** Each order of magnitude is equally likely. */
  const scaled = (min: number, max: number) => Math.round(min * (max / min) ** random.float());
  const isUdp = !random.oneIn(4);
  const mbit = scaled(5, random.oneIn(3) ? 10_000 : 100) / 10;
  const roundTrip = random.oneIn(2) ? scaled(1, 500) : random.between(1, 500);
  const packetBytes = isUdp ? DATAGRAM_BYTES : PACKET_BYTES;
  const firstBytes = isUdp ? FIRST_DATAGRAMS * DATAGRAM_BYTES : PACKET_BYTES;
  const count = Math.min(random.between(1, scaled(4, 64)), Math.floor((125 * mbit * MAX_BURST_MS) / firstBytes));
  const queued = 2 * count * scaled(1, 32);
  const jitter = random.oneIn(4) ? 0 : scaled(2, 100);
  const loss = random.oneIn(2) ? 0 : scaled(1, 50) / 1000;
  const udp = { jitter, loss, ...(random.oneIn(2) && { queueBytes: queued * packetBytes }) };
  const tcp = random.pick([{}, { maxQueueMessages: 2 * queued }, { maxQueueBytes: queued * packetBytes }]);
  const link = { mbit, roundTrip, ...(isUdp ? { udp } : { tcp: { ...tcp, maxMessageBytes: PACKET_BYTES } }) };

  const maxBytes = scaled(isUdp ? 400_000 : 1_000_000, isUdp ? 2_000_000 : 16_000_000) / count;
  const spread = random.oneIn(2) ? 0 : scaled(10, 5000);
  const isMixed = random.oneIn(3);
  const areResponses = !random.oneIn(3);
  const transfers = Array.from({ length: count }, (): Transfer => {
    const bytes = Math.round(Math.max(2 * DATAGRAM_BYTES, maxBytes / scaled(1, 10)));
    const from = isMixed ? random.pick([1, 2] as const) : 1;
    return { at: random.between(0, spread), bytes, from, isResponse: isMixed ? random.oneIn(2) : areResponses };
  });
  return { seed, link, transfers };
}

/** @param Requests the class of this checkout, or that of another release */
export async function carry({ link, seed, transfers }: Load, Requests = PeerRequests): Promise<Outcome> {
  const queue = new EventQueue();
  const links = new Links(link, queue, new Rng(seed));
  const now = () => queue.now / MICROSECONDS;
  let bypassesLink = false;
  const createNode = (id: 1 | 2) => {
    const hooks = { isTearable: () => false, onEvent() {}, onEnd() {} };
    const runtime = new Incarnation({ id, queue, random: new Rng(id), rate: 1, ...hooks });
    const linked = links.transportOf(runtime);
    const send = (to: number, packet: Uint8Array) =>
      bypassesLink ? void nodes[to as 1 | 2].requests.receive(packet) : linked.send(to, packet);
    const transport = { ...linked, send };
    const requests: PeerRequests = new Requests({ cluster: 7n, group: 0, id, transport, runtime, now });
    void linked.start({ message: (packet) => void requests.receive(packet), unreachable() {} });
    return { requests, runtime };
  };
  const nodes = { 1: createNode(1), 2: createNode(2) };

  const arrivals = new Map<number, number>();
  for (const [index, { at, bytes, from, isResponse }] of transfers.entries()) {
    const [client, server] = (from === 1) === isResponse ? ([2, 1] as const) : ([1, 2] as const);
    const kind = RequestKind.APPLICATION + index;
    const payload = Buffer.alloc(bytes, `transfer ${index}.`);
    const empty = new Uint8Array(0);
    const check = (received: Uint8Array) => payload.equals(received) && arrivals.set(index, now());
    nodes[server].requests.handle(kind, (request) => {
      check(request);
      return isResponse ? payload : empty;
    });
    nodes[client].runtime.after(at, () => {
      // Nothing repeats a lost request of one packet, so the empty request for a payload must not get lost.
      bypassesLink = isResponse;
      nodes[client].requests.request(server, kind, isResponse ? empty : payload).then(check, () => undefined);
      bypassesLink = false;
    });
  }
  for (let event = queue.next(); event !== undefined; event = queue.next()) {
    event.task?.();
    // Lets a handler respond before the next event.
    await Promise.resolve();
  }
  const payloadBytes = transfers.reduce((sum, { bytes }) => sum + bytes, 0);
  const ms = Math.max(0, ...arrivals.values());
  return { failures: transfers.length - arrivals.size, ms, multiple: links.bytes / payloadBytes };
}
