/** Traces of a node, sent to a collector of OpenTelemetry. `serve` loads this only if traces are wanted. */

import { BasicTracerProvider, DiagLogLevel, diag } from "#included/opentelemetry";
import type { KvResult } from "../../kv/machine.js";
import type { RaftNode, RaftNodeOptions } from "../../node/raft-node.js";
import type { Tracer } from "../../port/net/tracer.js";
import type { Change, NodeTracing, RoundTrip } from "../observe/node-tracing.js";
import { CountingProcessor } from "./exporter.js";
import { RequestTracer } from "./request-tracer.js";
import { createExporter, type TracedProcess, tracerConfig, tracesUrl } from "./settings.js";
import { TracedNode, TracedStorage, TracedTransport } from "./traced-parts.js";
import { WriteTrail } from "./write-trail.js";

/** The port at which collectors take gRPC. */
const GRPC_PORT = "4317";

export interface TracingOptions extends TracedProcess {
  /** The collector's address for OTLP over HTTP. */
  readonly url: string;
  /** The share of new traces that is recorded, from 0 to 1. By default, the environment decides. */
  readonly ratio: number | undefined;
  /** Called with the reason when the collector stops taking all spans, and with undefined when it recovers. */
  readonly onTrouble: (url: string, reason: string | undefined) => void;
  /** Called with a warning of the SDK, mostly about a variable that it ignores. */
  readonly onWarning: (message: string) => void;
}

export class Tracing implements NodeTracing {
  readonly #processor: CountingProcessor;
  readonly #requests: RequestTracer;
  readonly #trail: WriteTrail;
  #node: RaftNode<KvResult> | undefined;
  #roundTrip: RoundTrip = () => undefined;

  constructor(options: TracingOptions) {
    const warn = (...parts: unknown[]) => options.onWarning(parts.join(" "));
    const logger = { error: warn, warn, info: warn, debug: warn, verbose: warn };
    diag.setLogger(logger, { logLevel: DiagLogLevel.WARN, suppressOverrideMessage: true });
    const url = tracesUrl(options.url);
    const hint =
      url.port === GRPC_PORT ? `. Port ${GRPC_PORT} is usually for gRPC: give the port for HTTP, usually 4318` : "";
    const processor = new CountingProcessor(createExporter(url), (reason) =>
      options.onTrouble(url.href, reason && `${reason}${hint}`),
    );
    const provider = new BasicTracerProvider({ ...tracerConfig(options, options.ratio), spanProcessors: [processor] });
    this.#processor = processor;
    this.#requests = new RequestTracer({
      tracer: provider.getTracer("metalraft", options.version),
      stats: () => processor.stats,
    });
    this.#trail = new WriteTrail({
      committed: () => this.#node?.status.commit ?? 0,
      roundTrip: (peer) => this.#roundTrip(peer),
    });
  }

  get tracer(): Tracer {
    return this.#requests;
  }

  get traceId(): string | undefined {
    return this.#requests.current?.traceId;
  }

  traceOf(change: Change): string | undefined {
    return this.#requests.changing(change)?.traceId;
  }

  node(options: RaftNodeOptions<KvResult>, roundTrip: RoundTrip): RaftNode<KvResult> {
    const trail = this.#trail;
    const storage = new TracedStorage(options.storage, trail);
    const transport = new TracedTransport(options.transport, trail);
    this.#node = new TracedNode({ ...options, storage, transport }, this.#requests, trail);
    this.#roundTrip = roundTrip;
    return this.#node;
  }

  synced(duration: number): void {
    this.#trail.synced(duration);
  }

  async close(): Promise<void> {
    this.#trail.close();
    await this.#processor.shutdown();
  }
}
