/** The transport of a node that `metalraft serve` runs: TCP or, with boards, UDP. */

import type { BoardPlan } from "../../cli/serve/serve-boards.js";
import type { SocketAddress } from "../../transport/address.js";
import type { SeenAt } from "../../transport/names.js";
import type { Notice } from "../../transport/notice.js";
import type { Credentials } from "../../transport/tls/credentials.js";
import { KeyFile } from "../../transport/udp/seal/keys.js";
import { UdpAsker } from "../../transport/udp/udp-asker.js";
import { MemberTransport, MemberUdpTransport, type PlaceOf } from "../cluster/member-address.js";
import type { NodeEvents } from "../observe/monitors/node-events.js";
import type { RoundTrip } from "../tracer.js";

interface TransportPlan {
  readonly id: number;
  readonly cluster: bigint;
  readonly listen: SocketAddress;
  readonly boards: BoardPlan | undefined;
  readonly datagramKey?: string;
  readonly unsealedToo?: boolean;
}

interface TransportSurroundings {
  readonly events: NodeEvents;
  readonly placeOf: PlaceOf;
  /** The longest message that all servers take at present. */
  readonly longest: () => number;
  readonly tls: Credentials | undefined;
}

export interface ServingTransport {
  readonly transport: MemberTransport | MemberUdpTransport;
  /** Over UDP: sends requests to boards. */
  readonly asker: UdpAsker | undefined;
  /** Over TCP: the members with a connection to this node. */
  readonly connected: (() => readonly number[]) | undefined;
  readonly roundTrip: RoundTrip;
  /** Over TCP: the address from which the member with this host is connected. */
  readonly seenAt: SeenAt | undefined;
}

export function makeTransport(
  { boards, cluster, datagramKey, id, listen, unsealedToo }: TransportPlan,
  { events, longest, placeOf, tls }: TransportSurroundings,
): ServingTransport {
  const common = { id, cluster, ...listen, onNotice: (notice: Notice) => events.connection(notice) };
  const maxMessageBytes = boards?.capacity.maxMessage;
  if (maxMessageBytes === undefined) {
    const transport = new MemberTransport({ ...common, tls }, placeOf, longest);
    const roundTrip = (peer: number) => transport.roundTripTo(peer);
    const seenAt = (host: string) => transport.seenAt(host);
    return { transport, asker: undefined, connected: () => transport.connected, roundTrip, seenAt };
  }
  const keys =
    datagramKey === undefined ? undefined : new KeyFile(datagramKey, (...notice) => events.credentials(...notice));
  const transport = new MemberUdpTransport({ ...common, maxMessageBytes, keys, unsealedToo }, placeOf);
  const asker = new UdpAsker({ id, cluster, life: Date.now(), send: (to, message) => transport.send(to, message) });
  transport.onAsk((message) => asker.received(message));
  return { transport, asker, connected: undefined, roundTrip: () => undefined, seenAt: undefined };
}
