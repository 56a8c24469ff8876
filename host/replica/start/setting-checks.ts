/** Finds settings with which a member starts, but cannot do its part in a cluster. Tests use such settings, so these are only warnings. */

import type { NodeId } from "../../traits/transport.js";
import { parseAddress } from "../../transport/address.js";
import { isExposed } from "../../transport/exposure.js";
import type { Names } from "../../transport/names.js";
import type { Member } from "../cluster/membership.js";
import type { KnownNotice } from "../notices.js";

/** Matches each spelling of the host that stands for all interfaces, such as 0.0.0.0, :: and ::ffff:0.0.0.0. */
const WILDCARD = /^([0:]*:ffff:)?[0.:]+$/i;

/** Warns if a member's address is a wildcard. A peer that dials it reaches its own computer. */
export function checkWildcard({ address, id }: Member): KnownNotice | undefined {
  if (!WILDCARD.test(parseAddress(address).host)) return undefined;
  const message =
    `member ${id} has the address ${address}, at which members on other computers cannot reach it, so the cluster ` +
    "may not survive the loss of a member: give it an address that its peers can reach, and put the wildcard in listen";
  return { kind: "wrong-address", message };
}

/**
 * Warns if a member's own name is a loopback address, as on Debian and Ubuntu, so that no other machine reaches it.
 * @param peers the addresses of the other members
 */
export async function checkLoopback(
  member: { readonly id: NodeId; readonly address: string; readonly listen: string },
  peers: readonly string[],
  names: Pick<Names, "find">,
): Promise<KnownNotice | undefined> {
  const loopbackOf = async (address: string) => {
    const { host } = parseAddress(address);
    if (!isExposed(host)) return host;
    const [first] = await names.find(host).catch(() => []);
    return first === undefined || isExposed(first.address) ? undefined : first.address;
  };
  const { host, port } = parseAddress(member.listen);
  // Another host in `listen` is deliberate, as behind a proxy.
  const own = host === parseAddress(member.address).host ? await loopbackOf(member.listen) : undefined;
  if (own === undefined) return undefined;
  const remote = peers[(await Promise.all(peers.map(loopbackOf))).indexOf(undefined)];
  if (remote === undefined) return undefined;
  const cause = own === host ? "is a loopback address" : `resolves to the loopback address ${own}`;
  const hint =
    own === host
      ? "give it an address that its peers can reach"
      : `set listen to "0.0.0.0:${port}", or correct /etc/hosts`;
  return {
    kind: "loopback-address",
    message: `member ${member.id} listens on ${host}, which ${cause}, so its peer at ${remote} cannot connect to it: ${hint}`,
  };
}
