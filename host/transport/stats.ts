/** The counters that both kinds of transports have. */

import type { TcpStats } from "./tcp/context.js";
import type { UdpStats } from "./udp/udp-options.js";

/** Without connections there is less to count. */
export type TransportStats = Readonly<TcpStats> | Readonly<UdpStats>;
