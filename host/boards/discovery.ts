/** Finds a member of a cluster of boards, at an address or by broadcast. The request is not encrypted; the join that follows proves the key. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeId } from "../traits/transport.js";
import { formatAddress, isWildcard, parseAddress } from "../transport/address.js";
import {
  decodeResponse,
  encodeRequest,
  REQUEST_HEAD_BYTES,
  RESPONSE_HEAD_BYTES,
  RpcKind,
} from "../transport/udp/rpc-format.js";
import { decodeDatagram, encodeDatagram } from "../transport/udp/udp-frame.js";

/** The sender of a discovery, whose socket is not the member's own. No route to the member may lead there. */
const NOBODY = 0xffffffff;
const RESPONSE_MS = 1000;
/** The ms between two broadcasts of a search. Wi-Fi does not acknowledge broadcasts, so they are repeated. */
const SEARCH_INTERVAL_MS = 250;
const SEARCH_ROUNDS = 20;

function requestFor(cluster: bigint): Uint8Array {
  const payload = new Uint8Array(RESPONSE_HEAD_BYTES - REQUEST_HEAD_BYTES);
  const head = { cluster, from: NOBODY, to: 0, term: 0, incarnation: 0, lane: 0, number: 0 };
  return encodeDatagram(encodeRequest({ ...head, kind: RpcKind.DISCOVER, payload }));
}

function responderOf(datagram: Uint8Array): NodeId | undefined {
  const message = decodeDatagram(datagram, RESPONSE_HEAD_BYTES);
  return typeof message === "string" ? undefined : decodeResponse(message)?.from;
}

/** Asks the member at an address for its id. The result also has this computer's address on the way there. */
export async function discover(
  contact: string,
  cluster: bigint,
): Promise<{ id: NodeId; localHost: string } | undefined> {
  const { host, port } = parseAddress(contact);
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
  const signal = AbortSignal.timeout(RESPONSE_MS);
  try {
    socket.connect(port, host);
    await once(socket, "connect");
    socket.send(requestFor(cluster));
    const [datagram] = await once(socket, "message", { signal }).catch(() => []);
    const id = datagram === undefined ? undefined : responderOf(datagram);
    return id === undefined ? undefined : { id, localHost: socket.address().address };
  } finally {
    socket.close();
  }
}

/** The broadcast address of the subnet of an IPv4 address. */
export function broadcastOf(address: string, netmask: string): string {
  const bytes = address.split(".");
  return netmask
    .split(".")
    .map((mask, at) => Number(bytes[at]) | (255 - Number(mask)))
    .join(".");
}

export interface SearchOptions {
  readonly cluster: bigint;
  /** The boards' UDP port. */
  readonly port: number;
  /** The member that searches, which may answer its own broadcast too. */
  readonly id: NodeId;
  /** The host on which that member listens. Only a wildcard searches all networks of this computer. */
  readonly host: string;
}

/** @returns the addresses of the other members that respond first; none after five seconds */
export async function search({ cluster, host, id, port }: SearchOptions): Promise<string[]> {
  // 255.255.255.255 would leave by the default route alone, which may be a VPN or a cable.
  const targets = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ address, family }) => family === "IPv4" && (isWildcard(host) || address === host))
    .map(({ address, netmask }) => broadcastOf(address, netmask));
  const found = new Set<string>();
  const socket = createSocket("udp4", (datagram, from) => {
    if ((responderOf(datagram) ?? id) !== id) found.add(formatAddress(from.address, from.port));
  });
  try {
    await once(socket.bind(), "listening");
    socket.setBroadcast(true);
    // One network may refuse broadcasts while another has the boards.
    socket.on("error", () => undefined);
    for (let round = 0; round < SEARCH_ROUNDS && found.size === 0; round++) {
      for (const target of targets) socket.send(requestFor(cluster), port, target);
      await sleep(SEARCH_INTERVAL_MS);
    }
    return [...found];
  } finally {
    socket.close();
  }
}
