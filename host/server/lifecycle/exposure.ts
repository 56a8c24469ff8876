/** The exposure warning: a node logs at its start which of its ports are open to other machines without protection. */

import type { Logger } from "#included/pino";
import { exposureNotice, isExposed } from "../../member/notices.js";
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
  const reached = open.filter(({ host }) => isExposed(host));
  if (reached.length === 0) return;
  const ports = reached.map(({ host, port }) => formatAddress(host, port)).join(" and ");
  const flags = [
    ...(hasCertificates ? [] : ["--certs"]),
    ...(boards === undefined || isSealed ? [] : ["--datagram-key"]),
  ].join(" and ");
  const { kind, message } = exposureNotice(ports, flags);
  log.warn({ event: kind }, message);
}
