/** The exposure warning: a node logs at its start which of its ports are open to other machines without protection. */

import type { Logger } from "#included/pino";
import { formatAddress, type SocketAddress } from "../../transport/address.js";

interface OpenNode {
  readonly http: SocketAddress;
  readonly listen: SocketAddress | undefined;
  /** Defined in a cluster with boards, whose nodes speak over UDP. */
  readonly boards?: { readonly keyFile: string | undefined } | undefined;
  readonly log: Pick<Logger, "warn">;
}

/** Warns of ports that other machines can reach, and that let anyone in. */
export function warnOfExposure({ boards, http, listen, log }: OpenNode, hasCertificates: boolean): void {
  const isSealed = boards === undefined ? hasCertificates : boards.keyFile !== undefined;
  const open = [...(isSealed || listen === undefined ? [] : [listen]), ...(hasCertificates ? [] : [http])];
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
