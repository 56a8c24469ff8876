/** A node that cannot continue stops for good. It sends nothing more, and reports the reason. */

import { EventKind } from "../abi/event";
import { Node } from "../abi/node";
import { recordEvent } from "./events";

/** Stops the node. The reason is a status code. */
export function stop(n: Node, reason: i32): i32 {
  n.failure = reason;
  recordEvent(n, EventKind.STOPPED, <u32>reason, 0);
  return reason;
}
