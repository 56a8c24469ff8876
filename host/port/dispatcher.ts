/** The path of an HTTP request at a server or a replica: its route, its checks, its response or error, and its metrics. */

import type { MemoryBudget } from "../base/memory-budget.js";
import { refuseForeignPage, withoutDialog } from "../http/browsers.js";
import { badRequest, HttpError } from "../http/http-error.js";
import type { HttpRequest, HttpResponse, RequestHandler } from "../http/message.js";
import { type BufferedResponse, errorResponse, jsonResponse, sendResponse } from "../http/response.js";
import { StoppedError } from "../node/errors.js";
import { ClusterError, outcomeUnknown } from "./cluster/cluster-error.js";
import { CLUSTER_ERROR_TYPE, encodeError, fromHttp } from "./cluster/error-codec.js";
import { fromCluster } from "./cluster/http-errors.js";
import type { Metrics } from "./metrics.js";
import { RequestContext } from "./net/http/request-context.js";
import { findHandler, findRoute, type Route, type RouteAccess } from "./net/http/route.js";
import type { Tracer } from "./net/tracer.js";
import type { ServerRuntime } from "./runtime.js";

export const DEFAULT_REQUEST_TIMEOUT_MS = 5000;
/** The extra time, in ms beyond the request timeout, that closing waits for a pending request. */
export const CLOSE_GRACE_MS = 1000;

/** The error for a bug. Its outcome is unknown, because the bug may have struck after the command was proposed. */
const BUG = new ClusterError("internal error", "see the log of this node", false);

export interface DispatcherOptions {
  readonly routes: readonly Route[];
  readonly metrics: Pick<Metrics, "observeRequest" | "refused">;
  readonly budget: MemoryBudget;
  readonly runtime: Pick<ServerRuntime, "after" | "now">;
  /** The time limit of a request, in ms. */
  readonly timeout: number;
  readonly tracer?: Tracer | undefined;
  /** Throws an HttpError if a request is not meant for this port. */
  check(context: RequestContext, route: Route | undefined): void;
  /** Rejects with an HttpError if the caller may not use a route. Not called for "everybody" and "store" routes. */
  authorize(context: RequestContext, access: RouteAccess | undefined): Promise<void>;
  isClosing(): boolean;
  /** Called when a request fails because of a bug in this program. */
  onError(error: unknown): void;
}

export class Dispatcher {
  constructor(private readonly options: DispatcherOptions) {}

  readonly onRequest: RequestHandler = (request, response) => {
    this.#serve(request, response).catch(this.options.onError);
  };

  async #serve(request: HttpRequest, response: HttpResponse): Promise<void> {
    const { authorize, budget, isClosing, metrics, routes, runtime, timeout, tracer } = this.options;
    const context: RequestContext = new RequestContext(request, response, {
      budget,
      runtime,
      timeout,
      admit: () =>
        route?.access === "store" || route?.access === "everybody" ? undefined : authorize(context, route?.access),
    });
    const route = findRoute(routes, context.target.path);
    const span = route === undefined ? undefined : tracer?.http(request, route.path);
    const answering = () => this.#respond(context, route);
    const reply = await (span?.run(answering) ?? answering());
    context.end();
    await sendResponse(request, response, reply, isClosing(), context.hasUnreadBody);
    span?.end(reply.status);
    const { method } = request;
    const known = route !== undefined && Object.hasOwn(route.methods, context.method) ? method : "other";
    const seconds = (runtime.now() - context.started) / 1000;
    // The node that sent it has counted it under its own name.
    const name = context.forwardedBy === undefined ? (route?.name ?? "other") : "forwarded";
    metrics.observeRequest(known, name, reply.status, seconds);
  }

  async #respond(context: RequestContext, route: Route | undefined): Promise<BufferedResponse> {
    try {
      this.options.check(context, route);
      const handle = findHandler(this.options.routes, route, context.method);
      if (context.method !== "GET") refuseForeignPage(context.request);
      const admitted = context.admit();
      if (admitted !== undefined) await admitted;
      if (route?.isConditional !== true && context.method !== "GET") refusePreconditions(context);
      return await handle(context);
    } catch (thrown) {
      return this.#errorResponse(thrown instanceof StoppedError ? notRunning(thrown) : thrown, context);
    }
  }

  /** The response for an error: in the node-to-node format if the request accepts it, else in the format of `/v1`. */
  #errorResponse(error: unknown, context: RequestContext): BufferedResponse {
    const isForNode = context.header("accept") === CLUSTER_ERROR_TYPE;
    if (!(error instanceof HttpError || error instanceof ClusterError)) {
      this.options.onError(error);
      const { code, definite, message } = BUG;
      return isForNode ? encodeError(BUG, 500) : jsonResponse(500, { error: code, message, definite });
    }
    const http = error instanceof ClusterError ? fromCluster(error) : error;
    this.options.metrics.refused(http.error);
    if (!isForNode) return withoutDialog(errorResponse(http), context.request);
    return encodeError(error instanceof ClusterError ? error : fromHttp(error), http.status, http.headers);
  }
}

/** The error for a request that arrives before the node has started, or outlasts its stop. Neither is a bug. */
function notRunning({ definite }: StoppedError): ClusterError {
  const reason = "this node is not running";
  return definite
    ? new ClusterError("shutting down", `${reason}: ask another`)
    : outcomeUnknown(reason, "ask another node");
}

/** Refuses a write whose preconditions would be ignored. */
function refusePreconditions(context: RequestContext): void {
  const name = ["if-match", "if-none-match"].find((one) => context.header(one) !== undefined);
  if (name === undefined) return;
  throw badRequest(`${name} applies to /v1/kv/<key> only: compare in a transaction (POST /v1/txn) in place of it`);
}
