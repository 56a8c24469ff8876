/**
 * The longest messages between servers, and with them the longest requests. Members of the first release take 1 MiB, less than
 * etcd does. This program takes more, and sends more as soon as all members take it.
 */

import { SERVER_CAPACITY } from "../../core/plan.js";
import { LONG_MESSAGE_VERSION } from "../../kv/request.js";

/** What this program takes: room for the longest request of etcd, 1.5 MiB, with all that belongs to its command. */
export const MAX_MESSAGE_BYTES = 2 << 20;

/** What all members take that understand requests of a cluster version. */
export function longestMessage(version: number): number {
  return version >= LONG_MESSAGE_VERSION ? MAX_MESSAGE_BYTES : SERVER_CAPACITY.maxMessage;
}
