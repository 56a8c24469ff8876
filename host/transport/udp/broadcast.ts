/** Broadcasts over IPv4, as firmware/net/udp.c sends and hears them. */

import { createSocket, type RemoteInfo, type Socket } from "node:dgram";

/** The broadcast address between some hosts. A cluster on one computer keeps its broadcasts there. */
export function broadcastAddress(...hosts: readonly string[]): string {
  return hosts.some((host) => host.startsWith("127.")) ? "127.255.255.255" : "255.255.255.255";
}

/**
 * Lets a bound socket send broadcasts. One that is bound to a single address gets none, so a second socket hears them, on systems
 * that allow it. That one closes with the first.
 */
export function enableBroadcasts(socket: Socket, receive: (datagram: Buffer, from: RemoteInfo) => void): void {
  const { address, port } = socket.address();
  socket.setBroadcast(true);
  if (address === "0.0.0.0") return;
  const second = createSocket({ type: "udp4", reuseAddr: true }, receive);
  second.on("error", () => undefined);
  second.bind({ address: broadcastAddress(address), port, exclusive: true });
  socket.once("close", () => second.close());
}
