/** The URLs at which other devices reach a port of this computer. */

import { networkInterfaces } from "node:os";
import { broadcastOf } from "../../boards/discovery.js";
import { formatAddress, isWildcard, type SocketAddress } from "../../transport/address.js";

/**
 * The URLs at which other devices reach a port. A wildcard stands for this computer's address in the boards' network,
 * where a phone most likely is. If it has none there, all of its addresses are listed.
 * @param boards the hosts of the boards
 */
export function pageUrls(
  { host, port }: SocketAddress,
  boards: readonly string[],
  interfaces = networkInterfaces(),
): string[] {
  const urlOf = (name: string) => `http://${formatAddress(name, port)}/`;
  if (!isWildcard(host)) return [urlOf(host)];
  const all = Object.values(interfaces)
    .flatMap((addresses) => addresses ?? [])
    .filter(({ family, internal }) => family === "IPv4" && !internal);
  const near = all.filter(({ address, netmask }) =>
    boards.some((board) => broadcastOf(board, netmask) === broadcastOf(address, netmask)),
  );
  if (all.length === 0) return [urlOf("127.0.0.1")];
  return (near.length > 0 ? near : all).map(({ address }) => urlOf(address));
}
