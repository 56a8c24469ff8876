/**
 * The address of a member in the configuration. To the core it is an opaque text: "host:port" of the member's
 * transport and, after a comma, "http=host:port" of its HTTP service, so that every node knows where to forward a
 * request. A member without HTTP has only the first part.
 */

import { PlanLimit } from "../../core/abi.js";
import type { NodeId } from "../../traits/transport.js";
import { TcpTransport, type TcpTransportOptions } from "../../transport/tcp/tcp.js";
import { UdpTransport, type UdpTransportOptions } from "../../transport/udp/udp.js";

/** The longest address in bytes, both parts together: the most that a configuration has room for. */
export const MAX_ADDRESS_BYTES = PlanLimit.ADDRESS;
const SEPARATOR = ",http=";

/** Both addresses of a member, each host:port. */
export interface MemberAddress {
  /** The address of its transport. */
  readonly raft: string;
  /** The address of its HTTP service; undefined if it has none, or none is known. */
  readonly http: string | undefined;
}

export function formatMemberAddress({ http, raft }: MemberAddress): string {
  return http === undefined ? raft : `${raft}${SEPARATOR}${http}`;
}

/** Splits a member's address into its Raft and HTTP parts. Any other text is taken as a Raft address, unchecked. */
export function parseMemberAddress(text: string): MemberAddress {
  const at = text.indexOf(SEPARATOR);
  if (at < 0) return { raft: text, http: undefined };
  return { raft: text.slice(0, at), http: text.slice(at + SEPARATOR.length) };
}

/** Maps the address that a member has in the configuration to the address at which it is reached now. */
export type AddressResolver = (id: NodeId, address: string) => string;
const AS_CONFIGURED: AddressResolver = (_, address) => address;

/** The TCP transport of a server. It takes addresses as the configuration has them, with their HTTP part. */
export class MemberTransport extends TcpTransport {
  constructor(
    options: TcpTransportOptions,
    private readonly addressOf = AS_CONFIGURED,
  ) {
    super(options);
  }

  override addPeer(peer: NodeId, address: string): void {
    super.addPeer(peer, parseMemberAddress(this.addressOf(peer, address)).raft);
  }
}

/** The UDP transport of a node in a cluster with boards. */
export class MemberUdpTransport extends UdpTransport {
  constructor(
    options: UdpTransportOptions,
    private readonly addressOf = AS_CONFIGURED,
  ) {
    super(options);
  }

  override addPeer(peer: NodeId, address: string): void {
    super.addPeer(peer, parseMemberAddress(this.addressOf(peer, address)).raft);
  }
}
