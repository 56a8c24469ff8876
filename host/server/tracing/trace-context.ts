/** W3C Trace Context: the headers by which a trace continues in the next process. */

import { randomBytes } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";

export const PARENT_HEADER = "traceparent";
export const STATE_HEADER = "tracestate";

/** version-trace-parent-flags; versions after 00 may append more. */
const PARENT = /^(?!ff)([0-9a-f]{2})-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;
const SAMPLED = 1;
/** Characters of a tracestate that are passed on. */
const MAX_STATE = 512;

export interface TraceContext {
  readonly traceId: string;
  /** The span that the sender was in; "" for a trace that begins here. */
  readonly parentId: string;
  /** What other tracing systems pass along; "" if nothing. */
  readonly state: string;
  readonly isSampled: boolean;
}

/** The trace that a request belongs to. Undefined if it names none, or not in the standard's form. */
export function traceContextOf(headers: IncomingHttpHeaders): TraceContext | undefined {
  const parent = headers[PARENT_HEADER];
  const [, version, traceId, parentId, flags = "", more] = (typeof parent === "string" && PARENT.exec(parent)) || [];
  if (traceId === undefined || parentId === undefined || (version === "00" && more !== undefined)) return undefined;
  const found = headers[STATE_HEADER];
  const state = typeof found === "string" && found.length <= MAX_STATE ? found : "";
  return { traceId, parentId, state, isSampled: (Number.parseInt(flags, 16) & SAMPLED) !== 0 };
}

/** The headers of a request that is sent from within a recorded span. */
export function traceHeaders(traceId: string, spanId: string, state: string): Record<string, string> {
  return { [PARENT_HEADER]: `00-${traceId}-${spanId}-01`, ...(state === "" ? {} : { [STATE_HEADER]: state }) };
}

export function newTraceId(): string {
  return randomBytes(16).toString("hex");
}

export function newSpanId(): string {
  return randomBytes(8).toString("hex");
}
