/** Traces of a node, sent to a collector of OpenTelemetry. `serve` loads this only if traces are wanted. */

import type { KvResult } from "../../kv/machine.js";
import type { RaftNode, RaftNodeOptions } from "../../node/raft-node.js";
import type { Change, NodeTracing, RoundTrip, Tracer } from "../tracer.js";
import { Collector } from "./collector.js";
import { Exporter } from "./exporter.js";
import { RequestTracer } from "./request-tracer.js";
import type { TracingSettings } from "./settings.js";
import { TracedNode, TracedStorage, TracedTransport } from "./traced-parts.js";
import { WriteTrail } from "./write-trail.js";

export { tracingSettings } from "./settings.js";

export interface TracingOptions extends TracingSettings {
  /** Of this package. */
  readonly version: string;
  /** The collector takes no spans, for this reason; undefined: it takes them again. */
  readonly onTrouble: (url: string, reason: string | undefined) => void;
}

export class Tracing implements NodeTracing {
  readonly #collector: Collector;
  readonly #exporter: Exporter;
  readonly #requests: RequestTracer;
  readonly #trail: WriteTrail;
  #node: RaftNode<KvResult> | undefined;
  #roundTrip: RoundTrip = () => undefined;

  constructor({ headers, onTrouble, ratio, resource, url, version }: TracingOptions) {
    this.#collector = new Collector(url, headers);
    this.#exporter = new Exporter({
      origin: { resource, version },
      deliver: (body) => this.#collector.deliver(body),
      onTrouble: (reason) => onTrouble(this.#collector.url, reason),
    });
    this.#requests = new RequestTracer({
      ratio,
      take: (span) => this.#exporter.take(span),
      stats: () => this.#exporter.stats,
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
    return this.#requests.current?.trace.id;
  }

  traceOf(change: Change): string | undefined {
    return this.#requests.changing(change)?.trace.id;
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
    await this.#exporter.close();
    this.#collector.close();
  }
}
