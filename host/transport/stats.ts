/** The counters that both kinds of transports have. */

import type { TcpStats } from "./tcp/context.js";
import type { UdpStats } from "./udp/udp-options.js";

/** The counters of a TCP transport, or of a UDP transport, which has fewer. */
export type TransportStats = Readonly<TcpStats> | Readonly<UdpStats>;
