/** A replica's calls inside the application's own server. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { expectObject } from "../base/checks.js";
import { reasonOf } from "../base/fs-errors.js";
import { HttpError } from "../http/http-error.js";
import type { RequestHandler } from "../http/message.js";
import { Http1Response, mountedRequest } from "../http/node-messages.js";
import { errorResponse, sendResponse } from "../http/response.js";
import { fromWebRequest, WebResponse } from "../http/web-messages.js";
import { expectKnownFields } from "../machine/machine.js";
import type { ReplicaMembers } from "../replica/api.js";
import { CallProtocol } from "./call-protocol.js";
import type { CallTarget } from "./call-target.js";
import { type CallHandlerOptions, checkHandlerOptions, type KnownCalls } from "./options.js";
import { expectReplica, replicaTarget } from "./replica-target.js";
import { routeOf } from "./requests.js";

const OPTIONS = ["calls", "authorize", "allowedOrigins"] satisfies (keyof CallHandlerOptions)[];

export interface CallHandler {
  /**
   * For Hono, Bun, Deno, and any other server that takes a function from `Request` to `Response`.
   * @example app.all("/api/*", (c) => handler(c.req.raw));
   */
  (request: Request): Promise<Response>;
  /**
   * For the request and the response of `node:http`, as in Express and Fastify. A path that is no call goes to `next`, or gets 404.
   * @example app.use("/api", handler.node);
   */
  readonly node: (request: { readonly headers: object }, response: { end(): unknown }, next?: () => void) => void;
}

/**
 * Serves a replica's commands, queries and live queries below any prefix of the application's server. It has no probes, metrics or
 * administration.
 * @example
 * const handler = callHandler(replica, { calls: ["write", "mine"], authorize: (request) => userOf(request.headers.get("cookie")) });
 * createServer(handler.node).listen(8080);
 */
export function callHandler<C, Q, Caller, Name extends string = string>(
  replica: ReplicaMembers<C, Q, Caller>,
  options: NoInfer<CallHandlerOptions<Caller>> & KnownCalls<Name, C, Q>,
): CallHandler {
  expectReplica("callHandler", replica);
  expectObject("the options object of callHandler", options);
  expectKnownFields("the options object of callHandler", options, OPTIONS);
  const target = replicaTarget(replica);
  checkHandlerOptions(options, [...target.commandNames, ...target.queryNames]);
  const serve = requestHandler(new CallProtocol(target, options), target);

  const handler = (request: Request) =>
    new Promise<Response>((resolve) => {
      if (typeof request?.headers?.get !== "function")
        throw new TypeError("the handler takes a Request: for node:http, Express and Fastify, use handler.node");
      serve(fromWebRequest(request), new WebResponse(request, resolve, target));
    });
  const node: CallHandler["node"] = (request, response, next) => {
    const [message, outgoing] = [request as IncomingMessage, response as ServerResponse];
    if (typeof outgoing?.writeHead !== "function")
      throw new TypeError("handler.node takes the request and the response of node:http: in Fastify, give their .raw");
    if (typeof next === "function" && routeOf(message.url ?? "") === undefined) next();
    else serve(mountedRequest(message), new Http1Response(outgoing, target));
  };
  return Object.assign(handler, { node });
}

function requestHandler(protocol: CallProtocol, target: CallTarget): RequestHandler {
  return (request, response) => {
    const route = routeOf(request.url);
    const served = route
      ? protocol.serve(route, request, response)
      : sendResponse(request, response, errorResponse(noSuchRoute()), false);
    served.catch((error: unknown) => {
      response.destroy();
      target.notice({ kind: "request-failed", message: `a request failed: ${reasonOf(error)}` });
    });
  };
}

function noSuchRoute(): HttpError {
  const message = "there is no such resource: calls end in /v1/commands/NAME, /v1/queries/NAME or /v1/watch/NAME";
  return new HttpError(404, "not found", message, true);
}
