/** A replica's calls inside the application's own server. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { expectObject } from "../base/checks.js";
import { describeError } from "../base/fs-errors.js";
import { HttpError } from "../http/http-error.js";
import type { HttpRequest, HttpResponse } from "../http/message.js";
import { Http1Response, mountedRequest } from "../http/node-messages.js";
import { errorResponse, sendResponse } from "../http/response.js";
import { fromWebRequest, WebResponse } from "../http/web-messages.js";
import { expectKnownFields } from "../machine/machine.js";
import type { ReplicaMembers } from "../replica/api.js";
import { CallProtocol } from "./call-protocol.js";
import {
  type CallHandlerOptions,
  type ContextSource,
  checkHandlerOptions,
  type KnownCalls,
  parsePrefix,
} from "./options.js";
import { expectReplica, replicaTarget } from "./replica-target.js";
import { type CallRoute, routeBelow, routeOf } from "./requests.js";

const OPTIONS = [
  "calls",
  "prefix",
  "authorize",
  "allowedOrigins",
  "exposeErrors",
] satisfies (keyof CallHandlerOptions)[];

/** A request below a mount point. Express strips that from `url`, and keeps the whole path in `originalUrl`. */
type MountedMessage = IncomingMessage & { readonly originalUrl?: string };

/** The result of `callHandler`: a function from `Request` to `Response`, with `node` for Node's own servers. */
export interface CallHandler<Context = unknown> {
  /**
   * Serves a call in Hono, Bun, Deno, and any other server that takes a function from `Request` to `Response`.
   * `authorize` gets the context.
   * @example app.all("/api/*", (c) => handler(c.req.raw, c));
   */
  (
    request: Request,
    ...context: undefined extends Context ? [context?: Context] : [context: Context]
  ): Promise<Response>;
  /**
   * Serves a call with the request and the response of `node:http`, as in Express. `authorize` gets the request as its
   * context. Other paths go to `next`, or get 404.
   * @example app.use("/api", handler.node);
   */
  readonly node: (
    request: Context & { readonly headers: object },
    response: { end(): unknown },
    next?: () => void,
  ) => void;
}

/**
 * Serves a replica's commands, queries and live queries inside the application's server. It has no probes, metrics or
 * administration.
 * @example
 * const handler = callHandler(replica, { calls: ["write", "mine"], authorize: (request) => userOf(request.headers.get("cookie")) });
 * createServer(handler.node).listen(8080);
 */
export function callHandler<C, Q, Caller, Name extends string = string, Context = unknown>(
  replica: ReplicaMembers<C, Q, Caller>,
  options: NoInfer<CallHandlerOptions<Caller, Context>> & ContextSource<Context> & KnownCalls<Name, C, Q>,
): CallHandler<Context> {
  expectReplica("callHandler", replica);
  expectObject("the options object of callHandler", options);
  expectKnownFields("the options object of callHandler", options, OPTIONS);
  const target = replicaTarget(replica);
  // The protocol only passes the context on, so it needs no type for it.
  const untyped = options as CallHandlerOptions;
  checkHandlerOptions(untyped, [...target.commandNames, ...target.queryNames]);
  const prefix = options.prefix === undefined ? undefined : parsePrefix(options.prefix);
  if (untyped.authorize === undefined) {
    const hint = "give a function that checks the request's login, or authorize: () => true for a public API";
    throw new TypeError(`callHandler has no authorize, so anybody could make these calls: ${hint}`);
  }
  const protocol = new CallProtocol(target, untyped);

  const findRoute = (url = "", wholeUrl = url) => (prefix === undefined ? routeOf(url) : routeBelow(prefix, wholeUrl));
  const serve = (route: CallRoute | undefined, request: HttpRequest, response: HttpResponse, context: unknown) => {
    const served = route
      ? protocol.serve(route, request, response, context)
      : sendResponse(request, response, errorResponse(noSuchRoute(prefix)), false);
    served.catch((error: unknown) => {
      response.destroy();
      target.notice({ kind: "request-failed", message: `a request failed: ${describeError(error)}` });
    });
  };

  const handler = (request: Request, context?: unknown) =>
    new Promise<Response>((resolve) => {
      if (typeof request?.headers?.get !== "function")
        throw new TypeError("the handler takes a Request: for node:http and Express, use handler.node");
      const incoming = fromWebRequest(request);
      serve(findRoute(incoming.url), incoming, new WebResponse(request, resolve, target), context);
    });
  const node: CallHandler["node"] = (request, response, next) => {
    const [message, outgoing] = [request as MountedMessage, response as ServerResponse];
    if (typeof outgoing?.writeHead !== "function")
      throw new TypeError(
        "handler.node takes the request and the response of node:http: for Fastify, see docs/guide/frameworks.md",
      );
    const route = findRoute(message.url, message.originalUrl);
    if (typeof next === "function" && route === undefined) next();
    else serve(route, mountedRequest(message), new Http1Response(outgoing, target), request);
  };
  return Object.assign(handler, { node });
}

function noSuchRoute(prefix: string | undefined): HttpError {
  const message = "there is no such resource: calls end in /v1/commands/NAME, /v1/queries/NAME or /v1/watch/NAME";
  const hint = prefix === undefined ? "" : `, directly after the prefix "${prefix}"`;
  return new HttpError(404, "not found", message + hint, true);
}
