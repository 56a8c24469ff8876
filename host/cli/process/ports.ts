/** Finds free ports, and those that are named twice. A free port may be taken by the time it is used, so callers must be ready for that. */

import { createSocket } from "node:dgram";
import { createServer } from "node:net";
import { formatAddress, MAX_PORT, type SocketAddress } from "../../transport/address.js";
import { UsageError } from "../process/output.js";

/**
 * @param named the addresses to listen on, by their flags; false or undefined for none
 * @throws {UsageError} if two are the same
 */
export function checkPorts(named: Readonly<Record<string, SocketAddress | false | undefined>>): void {
  const flags = new Map<string, string>();
  for (const [flag, address] of Object.entries(named)) {
    if (address === undefined || address === false || address.port === 0) continue;
    const text = formatAddress(address.host, address.port);
    const other = flags.get(text);
    if (other !== undefined)
      throw new UsageError(`${other} and ${flag} both name ${text}: give each a port of its own`);
    flags.set(text, flag);
  }
}

/** Whether the port can be listened on. */
export function isFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    try {
      server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
    } catch {
      // Not a port: above 65535, at the end of the range.
      resolve(false);
    }
  });
}

/** The address that means all of this machine: a system may be without IPv6. */
export async function allInterfaces(): Promise<"::" | "0.0.0.0"> {
  return (await isFree("::", 0)) ? "::" : "0.0.0.0";
}

/** Whether the port can be used for UDP. */
export function isUdpFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket("udp4");
    socket.once("error", () => {
      socket.close();
      resolve(false);
    });
    socket.bind(port, host, () => socket.close(() => resolve(true)));
  });
}

/** The first `count` free ports from `first` on, without those in `except`. */
export async function findFreePorts(
  host: string,
  first: number,
  count: number,
  except: readonly number[] = [],
): Promise<number[]> {
  const found: number[] = [];
  for (let port = first; port <= MAX_PORT && found.length < count; port++) {
    if (!except.includes(port) && (await isFree(host, port))) found.push(port);
  }
  if (found.length === count) return found;
  throw new UsageError(`fewer than ${count} ports from ${first} on are free on ${host}: choose another first port`);
}
