/** Events for the observer: recorded during inputs, reported at the end of flush. */

import { EventKind } from "../abi/event";
import { Node } from "../abi/node";
import { eventsOf } from "../state/arena";
import { Effects } from "./effects";

// @ts-ignore: decorator
@inline
function argumentsOf(n: Node, kind: u32): usize {
  return eventsOf(n) + <usize>kind * 16;
}

/** Whether the observer gets events of a kind. */
// @ts-ignore: decorator
@inline
export function isObserved(n: Node, kind: u32): bool {
  return (n.eventMask & (1 << kind)) != 0;
}

/** Records an event. If nobody observes it, that costs a call and a comparison. */
export function recordEvent(n: Node, kind: u32, first: u64, second: u64): void {
  if (!isObserved(n, kind)) return;
  store<u64>(argumentsOf(n, kind), first);
  store<u64>(argumentsOf(n, kind), second, 8);
  n.eventsPending |= 1 << kind;
}

/** Reports the pending events. */
export function flushEvents<Sink extends Effects>(n: Node): void {
  const pending = n.eventsPending;
  if (pending == 0) return;
  n.eventsPending = 0;
  for (let kind: u32 = 0; kind < EventKind.COUNT; kind++) {
    if ((pending & (1 << kind)) == 0) continue;
    const at = argumentsOf(n, kind);
    changetype<Sink>(0).event(n, kind, load<u64>(at), load<u64>(at, 8));
  }
}
