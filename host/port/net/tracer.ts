/** The interface by which the server's parts trace requests. host/server/tracing/ implements it, and is loaded only with `--otlp`. */

import type { IncomingHttpHeaders } from "node:http";
import type { HttpRequest } from "../../http/message.js";
import type { SocketAddress } from "../../transport/address.js";

/** Traces requests. Each method returns undefined for a request that is not part of a recorded trace. */
export interface Tracer {
  readonly stats: TracerStats;
  /**
   * Starts the span of an HTTP request that is not a gRPC call.
   * @param route the path of its route, without anything that a client chooses
   */
  http(request: HttpRequest, route: string): ServedSpan | undefined;
  /**
   * Starts the span of a gRPC call.
   * @param method "/package.Service/Method"
   */
  rpc(method: string, headers: IncomingHttpHeaders): ServedSpan | undefined;
  /** Starts the span of forwarding the current request to another node. */
  forward(scheme: "http" | "https", to: SocketAddress, method: string, target: string): ForwardedSpan | undefined;
}

export interface TracerStats {
  /** Spans that the collector has taken. */
  readonly exported: number;
  /** Spans that were lost: the collector refused them, or was too slow or out of reach. */
  readonly dropped: number;
}

/** The span of a request that this node serves. */
export interface ServedSpan {
  /** Runs `serve`, and attributes all its work to this request until its promise settles. */
  run<T>(serve: () => Promise<T>): Promise<T>;
  /** Ends the span with the response's HTTP status or gRPC code. */
  end(status: number): void;
}

/** The span of a request that this node has forwarded to another one. */
export interface ForwardedSpan {
  /** The headers that tell the other node which trace the request belongs to. */
  readonly headers: Readonly<Record<string, string>>;
  /** Ends the span with the response's HTTP status, or with the reason why there was no response. */
  end(outcome: number | string): void;
}
