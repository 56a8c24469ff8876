/** The addresses of the nodes that a client asks. */

import { TransportError } from "../traits/transport.js";
import { parseAddress, type SocketAddress } from "../transport/address.js";
import type { MembersBody } from "./admin-body.js";

export interface NodeAddress extends SocketAddress {
  /** The identity of the cluster that listed this address, which may be stale. Undefined if a user named it. */
  readonly identity?: string | undefined;
  /** Only on a default address: a sentence that says where else a node may be. */
  readonly hint?: string;
}

/** The advice if none of these nodes answers. */
export function nodeAdvice([first]: readonly NodeAddress[]): string {
  return `name one that runs with --node${first?.hint === undefined ? "" : `. ${first.hint}`}`;
}

/** The HTTP addresses in a list of members. */
export function addressesIn({ identity, members }: MembersBody): NodeAddress[] {
  return members.flatMap(({ http }) => usable(http)).map((address) => ({ ...address, identity }));
}

/** Parses a member's HTTP address into a list of one; the list is empty if the address is missing or malformed. */
export function usable(http: string | null): SocketAddress[] {
  if (http === null) return [];
  try {
    return [parseAddress(http)];
  } catch (error) {
    if (error instanceof TransportError) return [];
    throw error;
  }
}
