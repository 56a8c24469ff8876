/** Says, when a node starts, who could harm it. */

import type { Logger } from "#included/pino";
import { formatAddress, type SocketAddress } from "../../transport/address.js";

interface OpenNode {
  readonly http: SocketAddress;
  readonly listen: SocketAddress;
  /** Defined in a cluster with boards, whose nodes speak over UDP. */
  readonly boards: unknown;
  readonly datagramKey?: string;
  readonly log: Pick<Logger, "warn">;
}

/** Warns of ports that other machines can reach, and that let anyone in. */
export function warnOfStrangers({ boards, datagramKey, http, listen, log }: OpenNode, hasCertificates: boolean): void {
  const isSealed = boards === undefined ? hasCertificates : datagramKey !== undefined;
  const open = [...(isSealed ? [] : [listen]), ...(hasCertificates ? [] : [http])];
  const reached = open.filter(({ host }) => !/^(127\.|::1$|localhost$)/.test(host));
  if (reached.length === 0) return;
  const ports = reached.map(({ host, port }) => formatAddress(host, port)).join(" and ");
  const flags = [
    ...(hasCertificates ? [] : ["--certs"]),
    ...(boards === undefined || isSealed ? [] : ["--datagram-key"]),
  ].join(" and ");
  log.warn(
    `anyone who can reach ${ports} can read and change everything: make certificates and keys (metalraft certs) and give ${flags}, ` +
      "or keep strangers out of this network",
  );
}
