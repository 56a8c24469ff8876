/**
 * Sends ended spans to a collector, some at a time. Nobody waits for it: spans that find no room are dropped and counted,
 * and a collector that is too slow or out of reach is mentioned once, and again when it takes everything.
 */

import type { TracerStats } from "../tracer.js";
import type { Delivery } from "./collector.js";
import { encodeSpans, type Origin } from "./otlp.js";
import type { EndedSpan } from "./span.js";

/** Spans that may wait, those being sent included: a few megabytes. */
const MAX_WAITING = 4096;
/** Spans that are sent together: encoding them takes about a millisecond. */
const MAX_AT_ONCE = 256;
/** ms that spans wait for others. */
const GATHER_MS = 1000;
/** ms until a failed delivery is tried again: doubles from the first to the second. */
const RETRY_MIN_MS = 1000;
const RETRY_MAX_MS = 30_000;
/** ms that the last spans may take when the node stops. */
const LAST_SPANS_MS = 1000;
/** ms by which the clock may be corrected before spans follow it: spans of one request should fit together. */
const CLOCK_TOLERANCE_MS = 2;

export interface ExporterOptions {
  readonly origin: Origin;
  readonly deliver: (body: string) => Promise<Delivery>;
  /** The collector takes no spans, for this reason; undefined: it takes them again. */
  readonly onTrouble: (reason: string | undefined) => void;
}

export class Exporter {
  readonly #options: ExporterOptions;
  readonly #waiting: EndedSpan[] = [];
  #exported = 0;
  #dropped = 0;
  #timer: NodeJS.Timeout | undefined;
  #sending: Promise<void> | undefined;
  /** How long to wait after the last delivery, which failed; 0 if it did not. */
  #pause = 0;
  #isClosed = false;
  /** Whether the latest word about the collector was that it does not take everything. */
  #isInTrouble = false;
  /** See `encodeSpans`. */
  #zero = performance.timeOrigin;

  constructor(options: ExporterOptions) {
    this.#options = options;
  }

  get stats(): TracerStats {
    return { exported: this.#exported, dropped: this.#dropped };
  }

  take(span: EndedSpan): void {
    if (this.#isClosed || this.#waiting.length >= MAX_WAITING) {
      this.#dropped++;
      if (!this.#isClosed) this.#troubled("it takes them more slowly than they come");
      return;
    }
    this.#waiting.push(span);
    this.#schedule();
  }

  /** Sends what is there, unless that takes long. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    let isLate = false;
    const late = new Promise<void>((resolve) => {
      const end = () => {
        isLate = true;
        resolve();
      };
      setTimeout(end, LAST_SPANS_MS).unref();
    });
    while (this.#waiting.length > 0 && this.#pause === 0 && !isLate) {
      await Promise.race([this.#sending ?? this.#send(), late]);
    }
    if (this.#waiting.length === 0) return;
    this.#dropped += this.#waiting.splice(0).length;
    // What ends the delivery now is this node, and not the collector.
    this.#troubled("it had not taken the last ones when the node stopped");
  }

  #schedule(): void {
    if (this.#sending !== undefined || this.#isClosed) return;
    const isFull = this.#pause === 0 && this.#waiting.length >= MAX_AT_ONCE;
    if (isFull) {
      clearTimeout(this.#timer);
      void this.#send();
    } else {
      this.#timer ??= setTimeout(() => void this.#send(), this.#pause || GATHER_MS).unref();
    }
  }

  #send(): Promise<void> {
    this.#timer = undefined;
    this.#sending = this.#deliver().finally(() => {
      this.#sending = undefined;
      if (this.#waiting.length > 0) this.#schedule();
    });
    return this.#sending;
  }

  async #deliver(): Promise<void> {
    const spans = this.#waiting.slice(0, MAX_AT_ONCE);
    this.#setClock();
    const delivery = await this.#options.deliver(encodeSpans(spans, this.#options.origin, this.#zero));
    this.#pause = delivery.kind === "taken" ? 0 : Math.min(RETRY_MAX_MS, this.#pause * 2 || RETRY_MIN_MS);
    if (delivery.kind !== "later") {
      const refused = delivery.kind === "refused" ? spans.length : delivery.refused;
      // When the node stops, they may have been given up meanwhile.
      if (this.#waiting[0] === spans[0]) this.#waiting.splice(0, spans.length);
      this.#dropped += refused;
      this.#exported += spans.length - refused;
    }
    if (delivery.kind !== "taken") this.#troubled(delivery.reason);
    else if (this.#isInTrouble && this.#waiting.length <= MAX_WAITING / 2) {
      this.#isInTrouble = false;
      this.#options.onTrouble(undefined);
    }
  }

  #troubled(reason: string): void {
    if (this.#isInTrouble) return;
    this.#isInTrouble = true;
    this.#options.onTrouble(reason);
  }

  #setClock(): void {
    const zero = Date.now() - performance.now();
    if (Math.abs(zero - this.#zero) > CLOCK_TOLERANCE_MS) this.#zero = zero;
  }
}
