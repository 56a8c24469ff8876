/** etcd's v3 API: its services over gRPC, its JSON gateway, and its routes for version and health. */

import { StoreError } from "../../../kv/errors.js";
import type { Route } from "../../../port/net/http/route.js";
import type { CallHandler } from "../../../port/net/http2/server.js";
import type { RateLimiter } from "../../../port/net/rate-limiter.js";
import type { Tracer } from "../../../port/net/tracer.js";
import type { ServerRuntime } from "../../../port/runtime.js";
import { GrpcServer } from "../../grpc/grpc-server.js";
import type { Method } from "../../grpc/method.js";
import { HTTP_STATUS } from "../../grpc/status.js";
import { STOPPED, toRpcError } from "./errors.js";
import { JsonGateway } from "./json-gateway.js";
import { guardAccess } from "./services/access-guard.js";
import { authMethods } from "./services/auth.js";
import { clusterMethods } from "./services/cluster.js";
import { Context, type ContextOptions } from "./services/context.js";
import { electionMethods } from "./services/election.js";
import { healthMethods } from "./services/health.js";
import { kvMethods } from "./services/kv.js";
import { LeaderGuard } from "./services/leader-guard.js";
import { leaseMethods } from "./services/lease.js";
import { lockMethods } from "./services/lock.js";
import { type MaintenanceOptions, maintenanceMethods } from "./services/maintenance.js";
import { guardMemory } from "./services/memory-guard.js";
import { guardReadiness } from "./services/readiness-guard.js";
import { watchMethods } from "./services/watch.js";
import { systemRoutes } from "./system-routes.js";

/** Bytes that a request may have beyond the longest command. */
const OVERHEAD_BYTES = 512 << 10;
/** Bytes of JSON for each byte of a request: base64 takes four for three, and names take more. */
const JSON_BYTES_PER_BYTE = 2;

const RATE_LIMITED = new StoreError("ErrTooManyRequests", "too many requests");

export interface EtcdApiOptions extends ContextOptions, MaintenanceOptions {
  readonly maxCommandBytes: number;
  readonly runtime?: ServerRuntime | undefined;
  /** Traces calls. */
  readonly tracer?: Tracer | undefined;
  /** Limits the rate of gRPC calls from each address. */
  readonly rates?: RateLimiter | undefined;
  /** Called when a unary gRPC call has ended. `status` is the equivalent HTTP status. */
  readonly onCall?: ((path: string, status: number, seconds: number) => void) | undefined;
  /** Called when the store or the rate limiter refuses a request. */
  readonly onRefused?: ((error: StoreError) => void) | undefined;
  /** Called when a call fails because of a bug in this program. */
  readonly onError: (error: unknown) => void;
}

export class EtcdApi {
  /** The routes to add to the HTTP server. */
  readonly routes: readonly Route[];
  readonly #grpc: GrpcServer;
  readonly #json: JsonGateway;

  constructor(options: EtcdApiOptions) {
    const { administration, onCall, onError, onRefused, rates, store, tracer } = options;
    const context = new Context(options);
    const guard = new LeaderGuard(store);
    const charged = (method: Method) => guardMemory(method, context);
    const methods = [
      ...kvMethods(context),
      ...watchMethods(context),
      ...leaseMethods(context),
      ...maintenanceMethods(context, options),
      ...(administration === undefined ? [] : clusterMethods(context, administration)),
      ...lockMethods(context),
      ...electionMethods(context),
      ...authMethods(context),
    ].map((method) => charged(guardReadiness(guard.guard(guardAccess(method, context)), context)));
    const errorOf = (error: unknown) => {
      if (error instanceof StoreError && error.code !== "ErrInternal") onRefused?.(error);
      return toRpcError(context.reasonOf(error), onError);
    };
    const maxMessageBytes = options.maxCommandBytes + OVERHEAD_BYTES;
    this.#grpc = new GrpcServer({
      methods: [...methods, ...healthMethods(store).map(charged)],
      maxMessageBytes,
      errorOf,
      rates,
      tracer,
      budget: store.budget,
      runtime: options.runtime,
      onTooMany: () => onRefused?.(RATE_LIMITED),
      onResponded: (path, code, seconds) => onCall?.(path, HTTP_STATUS[code], seconds),
    });
    this.#json = new JsonGateway({
      methods,
      maxBytes: maxMessageBytes * JSON_BYTES_PER_BYTE,
      errorOf,
      runtime: store.runtime,
    });
    store.whenRemoved(() => this.close());
    this.routes = [...this.#json.routes, ...systemRoutes(store)];
  }

  /** Serves a call over gRPC. */
  readonly handleCall: CallHandler = (request, response) => this.#grpc.handle(request, response);

  /** Ends all watches. Other calls in flight end by themselves. */
  close(): void {
    this.#json.close(STOPPED);
    this.#grpc.close(STOPPED);
  }
}
