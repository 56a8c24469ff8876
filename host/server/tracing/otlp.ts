/** Spans in the form in which OpenTelemetry's collectors take them: OTLP 1 as JSON. */

import type { Attributes, EndedSpan } from "./span.js";

const ERROR = 2;
const NS_DIGITS = 6;
const NS_PER_MS = 10 ** NS_DIGITS;

/** Who the spans are from. */
export interface Origin {
  readonly resource: Attributes;
  readonly version: string;
}

/** @param zero the time, in ms since 1970, at which `performance.now()` was 0 */
export function encodeSpans(spans: readonly EndedSpan[], { resource, version }: Origin, zero: number): string {
  const scope = { name: "metalraft", version };
  const encoded = spans.map((span) => encodeSpan(span, zero));
  return JSON.stringify({
    resourceSpans: [{ resource: { attributes: encodeAttributes(resource) }, scopeSpans: [{ scope, spans: encoded }] }],
  });
}

function encodeSpan(span: EndedSpan, zero: number) {
  const { attributes, end, id, kind, name, parentId, problem, start, state, traceId } = span;
  return {
    ...{ traceId, spanId: id, name, kind },
    ...(parentId === "" ? {} : { parentSpanId: parentId }),
    ...(state === "" ? {} : { traceState: state }),
    startTimeUnixNano: nanoseconds(zero + start),
    endTimeUnixNano: nanoseconds(zero + end),
    attributes: encodeAttributes(attributes),
    ...(problem === undefined ? {} : { status: { code: ERROR, message: problem } }),
  };
}

/** More digits than a number has. */
function nanoseconds(ms: number): string {
  const whole = Math.floor(ms);
  return `${whole}${String(Math.floor((ms - whole) * NS_PER_MS)).padStart(NS_DIGITS, "0")}`;
}

function encodeAttributes(attributes: Attributes) {
  return Object.entries(attributes).map(([key, value]) => ({ key, value: encodeValue(value) }));
}

function encodeValue(value: Attributes[string]) {
  if (typeof value === "string") return { stringValue: value };
  if (typeof value === "boolean") return { boolValue: value };
  return Number.isInteger(value) ? { intValue: String(value) } : { doubleValue: value };
}
