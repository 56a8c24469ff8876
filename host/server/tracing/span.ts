/** Spans of OpenTelemetry's SDK, with the times of `performance.now()`. */

import {
  type Attributes,
  type Context,
  millisToHrTime,
  ROOT_CONTEXT,
  type Span as SdkSpan,
  SpanKind,
  SpanStatusCode,
  type Tracer,
  trace,
} from "#included/opentelemetry";

/** ms by which the time of day may be corrected before spans follow it: the spans of one request should fit together. */
const CLOCK_TOLERANCE_MS = 2;
/** The time of day at which `performance.now()` was 0. */
let origin = performance.timeOrigin;

export class Span {
  hasEnded = false;
  readonly #span: SdkSpan;

  private constructor(
    private readonly tracer: Tracer,
    span: SdkSpan,
    /** The time of day at which `performance.now()` was 0. A span and its descendants share it. */
    private readonly origin: number,
  ) {
    this.#span = span;
  }

  /**
   * Begins the span of a request.
   * @param parent the trace that the client has named, if any
   * @returns undefined if the sampler does not record it
   */
  static ofRequest(tracer: Tracer, parent: Context, name: string, attributes: Attributes): Span | undefined {
    const now = performance.now();
    const measured = Date.now() - now;
    if (Math.abs(measured - origin) > CLOCK_TOLERANCE_MS) origin = measured;
    const startTime = millisToHrTime(origin + now);
    const span = tracer.startSpan(name, { kind: SpanKind.SERVER, attributes, startTime }, parent);
    return span.isRecording() ? new Span(tracer, span, origin) : undefined;
  }

  get traceId(): string {
    return this.#span.spanContext().traceId;
  }

  /** The context in which this span is the parent. */
  get context(): Context {
    return trace.setSpan(ROOT_CONTEXT, this.#span);
  }

  child(name: string, start: number, attributes: Attributes = {}, kind = SpanKind.INTERNAL): Span {
    const startTime = millisToHrTime(this.origin + start);
    return new Span(
      this.tracer,
      this.tracer.startSpan(name, { kind, attributes, startTime }, this.context),
      this.origin,
    );
  }

  /**
   * Ends the span. A second call has no effect.
   * @param failure why it failed, if it did
   */
  end(end: number, attributes: Attributes = {}, failure?: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#span.setAttributes(attributes);
    if (failure !== undefined) this.#span.setStatus({ code: SpanStatusCode.ERROR, message: failure });
    this.#span.end(millisToHrTime(this.origin + end));
  }
}
