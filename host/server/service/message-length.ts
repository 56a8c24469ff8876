/**
 * The maximum length of messages between servers, and so of requests. The first release accepts 1 MiB, less than etcd. This release
 * accepts more, and sends more once all members accept it.
 */

import { SERVER_CAPACITY } from "../../core/plan.js";
import { LONG_MESSAGE_VERSION } from "../../kv/request.js";

/**
 * The longest message that this program accepts: room for the longest request of etcd, 1.5 MiB, with all that belongs
 * to its command.
 */
export const MAX_MESSAGE_BYTES = 2 << 20;

/** The longest message that all members of a cluster version accept. */
export function longestMessage(version: number): number {
  return version >= LONG_MESSAGE_VERSION ? MAX_MESSAGE_BYTES : SERVER_CAPACITY.maxMessage;
}
