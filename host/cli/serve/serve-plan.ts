/** A node's origin and addresses, from the flags: an initial member, the only initial member, or a node that is added later. */

import type { NodeRecord } from "../../member/directory/node-record.js";
import { formatMemberAddress } from "../../port/cluster/member-address.js";
import { formatAddress, isWildcard, parseAddress, type SocketAddress } from "../../transport/address.js";
import { type MemberFlag, member, type ServiceAddress } from "../flags/flags.js";
import { UsageError } from "../process/output.js";

export interface ServeAddressFlags {
  readonly id: number;
  readonly member?: readonly MemberFlag[];
  readonly bootstrap?: boolean;
  /**
   * The HTTP addresses from `--join`. The list is empty over UDP, where the node responds to the address that a message
   * came from.
   */
  readonly join?: readonly ServiceAddress[];
  readonly listen?: SocketAddress;
  readonly http?: ServiceAddress;
  readonly advertise?: string;
  readonly priority?: number;
}

export interface ServePlan {
  readonly origin: NodeRecord["origin"];
  /** The first members of the cluster; none for a node that is added later. */
  readonly members: readonly MemberFlag[];
  /** HTTP addresses of members, for a node that does not know any yet. */
  readonly join: readonly ServiceAddress[];
  readonly listen: SocketAddress;
  readonly http: ServiceAddress;
}

/**
 * Works out a node's addresses and initial members from its flags.
 * @throws {UsageError} if the flags contradict each other.
 */
export function planServe(flags: ServeAddressFlags): ServePlan {
  const { bootstrap = false, join = [], member: members = [] } = flags;
  const joins = flags.join !== undefined;
  const ways = Number(members.length > 0) + Number(bootstrap) + Number(joins);
  if (ways !== 1) {
    throw new UsageError(
      `${ways === 0 ? "nothing says" : "these flags contradict each other about"} which cluster this is: give --member for ` +
        "each of the first members, or --bootstrap (beyond loopback: metalraft create) for a first node alone, or --join for one that will be added " +
        "(metalraft add)",
    );
  }
  if (members.length > 0) return planMember(flags, members);
  const { http, listen } = flags;
  if (listen === undefined || http === undefined) {
    throw new UsageError(
      `with --${bootstrap ? "bootstrap" : "join"}, --listen and --http say where this node is: give both`,
    );
  }
  if (!bootstrap) return { origin: "joined", members: [], join, listen, http };
  return { origin: "first", members: [soleMember(flags, listen, http)], join: [], listen, http };
}

function planMember({ http, id, listen }: ServeAddressFlags, members: readonly MemberFlag[]): ServePlan {
  const own = members.find((one) => one.id === id);
  if (own === undefined) {
    throw new UsageError(`there is no --member for node ${id}: give one for this node too, as on the other nodes`);
  }
  if (members.every(({ witness }) => witness)) {
    throw new UsageError("all members are witnesses: none of them could lead, so leave ,witness out for some");
  }
  const service = http ?? (own.http === undefined ? undefined : parseAddress(own.http));
  if (service === undefined)
    throw new UsageError(`--member ${id} is this server, so it needs an HTTP address: append ",http=host:port"`);
  return { origin: "first", members, join: [], listen: listen ?? parseAddress(own.raft), http: service };
}

/** The only member of a new cluster. */
function soleMember({ advertise, id, priority = 0 }: ServeAddressFlags, listen: SocketAddress, http: SocketAddress) {
  if (advertise === undefined && [listen, http].some(({ host }) => isWildcard(host))) {
    throw new UsageError("other nodes cannot connect to all interfaces: say where they find this one with --advertise");
  }
  if (advertise !== undefined && !advertise.includes(",http=")) {
    throw new UsageError(`--advertise ${advertise} lacks the address for HTTP: write host:port,http=host:port`);
  }
  const address = {
    raft: formatAddress(listen.host, listen.port),
    http: formatAddress(http.host, http.port),
  };
  const [own] = member(`${id}=${advertise ?? formatMemberAddress(address)}`);
  if (own === undefined) throw new Error("a member was read and is not there");
  return { ...own, priority };
}
