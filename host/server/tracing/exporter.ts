/**
 * OpenTelemetry's batch processor, with counts of exported and dropped spans. Requests never wait for it. A collector that
 * fails or is too slow is reported once, and again when it keeps up.
 */

import {
  BatchSpanProcessor,
  ExportResultCode,
  type ReadableSpan,
  type SpanExporter,
  type SpanProcessor,
} from "#included/opentelemetry";
import { reasonOf } from "../../base/fs-errors.js";
import type { TracerStats } from "../../port/net/tracer.js";

/** The maximum number of spans that wait or are being sent: a few megabytes. */
const MAX_PENDING = 4096;
/** Spans that are sent together: encoding them takes about a millisecond. */
const MAX_BATCH = 256;
/** How long spans wait for others to fill a batch, in ms. */
const BATCH_DELAY_MS = 1000;
/** ms after which a delivery is reported as late. The SDK retries for much longer before it gives a reason. */
const LATE_MS = 2000;
/** ms that the last spans may take when the node stops. */
const SHUTDOWN_MS = 1000;
/** Turns off the batch processor's time limit, because the exporter has its own. */
const NO_TIMEOUT = 2 ** 31 - 1;

export class CountingProcessor implements SpanProcessor {
  readonly #batches: BatchSpanProcessor;
  #pending = 0;
  #exported = 0;
  #dropped = 0;
  #isFailing = false;
  #isClosed = false;

  /**
   * @param onTrouble called with the reason when the collector stops taking all spans, and with undefined when it
   *   recovers
   */
  constructor(
    private readonly exporter: SpanExporter,
    private readonly onTrouble: (reason: string | undefined) => void,
  ) {
    const counting: SpanExporter = {
      // Failures are reported here, once. The SDK would log each of them.
      export: (spans, done) => this.#export(spans, () => done({ code: ExportResultCode.SUCCESS })),
      shutdown: () => exporter.shutdown(),
    };
    this.#batches = new BatchSpanProcessor(counting, {
      maxQueueSize: MAX_PENDING,
      maxExportBatchSize: MAX_BATCH,
      scheduledDelayMillis: BATCH_DELAY_MS,
      exportTimeoutMillis: NO_TIMEOUT,
    });
  }

  get stats(): TracerStats {
    return { exported: this.#exported, dropped: this.#dropped };
  }

  onStart(): void {
    // Spans count when they end.
  }

  onEnd(span: ReadableSpan): void {
    if (this.#isClosed || this.#pending >= MAX_PENDING) {
      this.#dropped++;
      this.#report("it takes them more slowly than they come");
      return;
    }
    this.#pending++;
    this.#batches.onEnd(span);
  }

  forceFlush(): Promise<void> {
    return this.#batches.forceFlush();
  }

  /** Sends the pending spans, unless that takes long. */
  async shutdown(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise((resolve) => {
      timer = setTimeout(resolve, SHUTDOWN_MS);
    });
    await Promise.race([this.#batches.shutdown(), late]);
    clearTimeout(timer);
    if (this.#pending > 0) this.#report("it had not taken the last ones when the node stopped");
    this.#dropped += this.#pending;
    this.#isClosed = true;
  }

  #export(spans: ReadableSpan[], done: () => void): void {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.#report(`it has not taken them within ${LATE_MS / 1000} s: it is out of reach, slow, or asks for a pause`);
    }, LATE_MS).unref();
    this.exporter.export(spans, ({ code, error }) => {
      clearTimeout(timer);
      if (!this.#isClosed)
        this.#count(spans.length, code === ExportResultCode.SUCCESS ? undefined : reasonOf(error), isLate);
      done();
    });
  }

  #count(spans: number, failure: string | undefined, isLate: boolean): void {
    this.#pending -= spans;
    if (failure !== undefined) {
      this.#dropped += spans;
      this.#report(failure);
      return;
    }
    this.#exported += spans;
    if (!this.#isFailing || this.#pending > (isLate ? 0 : MAX_PENDING / 2)) return;
    this.#isFailing = false;
    this.onTrouble(undefined);
  }

  #report(reason: string): void {
    if (this.#isFailing || this.#isClosed) return;
    this.#isFailing = true;
    this.onTrouble(reason);
  }
}
