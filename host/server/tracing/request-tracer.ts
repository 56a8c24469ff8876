/** The spans of requests: those that a node serves, and those that it passes on to the leader. */

import { AsyncLocalStorage } from "node:async_hooks";
import type { IncomingHttpHeaders } from "node:http";
import type { TLSSocket } from "node:tls";
import {
  type Attributes,
  type Context,
  defaultTextMapGetter,
  defaultTextMapSetter,
  ROOT_CONTEXT,
  type Tracer as SdkTracer,
  SpanKind,
  trace,
  W3CTraceContextPropagator,
} from "#included/opentelemetry";
import type { HttpRequest } from "../../http/message.js";
import type { ForwardedSpan, ServedSpan, Tracer, TracerStats } from "../../port/net/tracer.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";
import { FORWARDED_HEADER } from "../cluster/forwarder.js";
import { Code } from "../grpc/status.js";
import type { Change } from "../observe/node-tracing.js";
import { methodName, redactedPath, routeName } from "./request-names.js";
import { Span } from "./span.js";

/** gRPC codes that are the server's fault, and not the client's. */
const FAULTS: readonly number[] = [
  Code.UNKNOWN,
  Code.DEADLINE_EXCEEDED,
  Code.UNIMPLEMENTED,
  Code.INTERNAL,
  Code.UNAVAILABLE,
  Code.DATA_LOSS,
];
const CODE_NAMES = Object.keys(Code);

const PROPAGATOR = new W3CTraceContextPropagator();

export interface RequestTracerOptions {
  readonly tracer: SdkTracer;
  readonly stats: () => TracerStats;
}

export class RequestTracer implements Tracer {
  readonly #options: RequestTracerOptions;
  readonly #serving = new AsyncLocalStorage<Span | undefined>();
  /** The number of traced requests in flight. */
  #open = 0;
  readonly #changing = new Map<Change, Span>();

  constructor(options: RequestTracerOptions) {
    this.#options = options;
  }

  get stats(): TracerStats {
    return this.#options.stats();
  }

  /** The span of the request in whose context the caller runs. Work after its response belongs to no request. */
  get current(): Span | undefined {
    const span = this.#serving.getStore();
    return span?.hasEnded === false ? span : undefined;
  }

  /** The span of the request that is making such a change. A node makes one at a time. */
  changing(change: Change): Span | undefined {
    return this.#changing.get(change);
  }

  /** Makes a change on behalf of the request that is being served. */
  async change<T>(change: Change, make: () => Promise<T>): Promise<T> {
    const { current } = this;
    if (current === undefined) return make();
    this.#changing.set(change, current);
    try {
      return await make();
    } finally {
      if (this.#changing.get(change) === current) this.#changing.delete(change);
    }
  }

  /** Runs `act` outside the context of any request. */
  apart<T>(act: () => T): T {
    return this.#serving.getStore() === undefined ? act() : this.#serving.run(undefined, act);
  }

  http(request: HttpRequest, route: string): ServedSpan | undefined {
    const { headers, socket, url } = request;
    const name = routeName(route, url);
    if (name === undefined) return undefined;
    const method = methodName(request.method);
    const attributes = {
      "http.request.method": method,
      "http.route": name,
      "url.path": redactedPath(url),
      "url.scheme": (socket as Partial<TLSSocket> | undefined)?.encrypted === true ? "https" : "http",
      ...(socket?.remoteAddress === undefined ? {} : { "client.address": socket.remoteAddress }),
    };
    return this.#serve(headers, `${method === "_OTHER" ? "HTTP" : method} ${name}`, attributes, (status) =>
      // A client's mistake is no failure here.
      answered(status, 500),
    );
  }

  rpc(path: string, headers: IncomingHttpHeaders): ServedSpan | undefined {
    const method = path.slice(1);
    const attributes = { "rpc.system.name": "grpc", "rpc.method": method };
    return this.#serve(headers, method, attributes, (code) => {
      const name = CODE_NAMES[code] ?? String(code);
      const answered = { "rpc.status_code": name };
      return FAULTS.includes(code) ? [{ ...answered, "error.type": name }, `answered ${name}`] : [answered];
    });
  }

  forward(scheme: string, { host, port }: SocketAddress, method: string, target: string): ForwardedSpan | undefined {
    const { current } = this;
    if (current === undefined) return undefined;
    const attributes = {
      "http.request.method": method,
      "server.address": host,
      "server.port": port,
      "url.full": `${scheme}://${formatAddress(host, port)}${redactedPath(target)}`,
    };
    const span = current.child(`forward ${method}`, performance.now(), attributes, SpanKind.CLIENT);
    const headers: Record<string, string> = {};
    PROPAGATOR.inject(span.context, headers, defaultTextMapSetter);
    return {
      headers,
      end: (outcome) => {
        const now = performance.now();
        if (typeof outcome === "string") span.end(now, { "error.type": "no_answer" }, outcome);
        else span.end(now, ...answered(outcome, 400));
      },
    };
  }

  /**
   * Runs `serve` in a span's context. An enabled `AsyncLocalStorage` makes Node follow every promise of the process, so
   * it stays enabled only while a traced request needs it.
   */
  async #run<T>(span: Span, serve: () => Promise<T>): Promise<T> {
    this.#open++;
    try {
      return await this.#serving.run(span, serve);
    } finally {
      this.#open--;
      if (this.#open === 0) this.#serving.disable();
    }
  }

  #serve(
    headers: IncomingHttpHeaders,
    name: string,
    attributes: Attributes,
    outcomeOf: (status: number) => [Attributes, string?],
  ): ServedSpan | undefined {
    const parent: Context = PROPAGATOR.extract(ROOT_CONTEXT, headers, defaultTextMapGetter);
    // The node that forwards a request has decided whether its trace is recorded, and names none if not.
    if (headers[FORWARDED_HEADER] !== undefined && trace.getSpanContext(parent) === undefined) return undefined;
    const span = Span.ofRequest(this.#options.tracer, parent, name, attributes);
    if (span === undefined) return undefined;
    return {
      run: (serve) => this.#run(span, serve),
      end: (status) => span.end(performance.now(), ...outcomeOf(status)),
    };
  }
}

/** @param failing the lowest status that means a failure */
function answered(status: number, failing: number): [Attributes, string?] {
  const attributes = { "http.response.status_code": status };
  if (status < failing) return [attributes];
  return [{ ...attributes, "error.type": String(status) }, `answered ${status}`];
}
