/**
 * Ports for the nodes of tests. Test files run side by side, and a node may start, or come back, long after its port was chosen.
 * So a port stays reserved until its process ends: by a socket that listens on a port of its own, which the system closes
 * whatever happens. Nobody else looks there.
 */

import { createServer, type Server } from "node:net";
import { isFree, isUdpFree } from "../../../host/cli/process/ports.js";

const HOST = "127.0.0.1";
/** Below the ranges from which systems take ports for outgoing connections, so that a node that is down does not lose its
 * port to a connection of another. */
const PORTS = { first: 20_000, count: 6000 };
/** From a port to the one that reserves it. */
const TO_RESERVATION = PORTS.count;
const ATTEMPTS = 2000;

/** The first of a row of ports that nobody uses, neither for TCP nor for UDP. They are this process's until it ends. */
export async function freePort(row = 1): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const first = PORTS.first + Math.floor(Math.random() * (PORTS.count - row));
    const ports = Array.from({ length: row }, (_, i) => first + i);
    const reservations = await Promise.all(ports.map(reserve));
    const checks = () => Promise.all(ports.flatMap((port) => [isFree(HOST, port), isUdpFree(HOST, port)]));
    if (reservations.every(Boolean) && (await checks()).every(Boolean)) return first;
    // Otherwise, the search for a long row would fill the range with its own failed attempts.
    for (const reservation of reservations) reservation?.close();
  }
  throw new Error(`no free port found in ${ATTEMPTS} attempts`);
}

export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freePort());
  return ports;
}

/** Returns the socket that reserves the port, unless it is reserved already. */
function reserve(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", () => resolve(undefined));
    server.listen(port + TO_RESERVATION, HOST, () => resolve(server.unref()));
  });
}
