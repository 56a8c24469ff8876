/** The checks of the options that all transports with sockets share. */

import { kindOf } from "../base/checks.js";
import { TransportError } from "../traits/transport.js";
import { checkBrackets } from "./address.js";

const MAX_CLUSTER_ID = 0xffffffffffffffffn;

/** @throws {TransportError} that says what to give instead */
export function checkSocket({ cluster, host }: { readonly cluster: unknown; readonly host: unknown }): void {
  if (typeof cluster !== "bigint" || cluster < 0n || cluster > MAX_CLUSTER_ID) {
    throw new TransportError(`cluster is ${kindOf(cluster)}: give a bigint, from 0n to ${MAX_CLUSTER_ID}n`);
  }
  // Without a host, the system would listen on all interfaces.
  if (typeof host !== "string" || host === "") {
    throw new TransportError(
      `the host to listen on is ${kindOf(host)}: give an address, or 0.0.0.0 or :: for all interfaces`,
    );
  }
  const problem = checkBrackets(host);
  if (problem !== undefined) throw new TransportError(problem);
}
