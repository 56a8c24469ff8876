/** Routes, and the lookup of a handler by path and method. */

import { HttpError, methodNotAllowed } from "../../../http/http-error.js";
import type { BufferedResponse } from "../../../http/response.js";
import type { RequestContext } from "./request-context.js";

export type { RequestContext } from "./request-context.js";

export type Handler = (context: RequestContext) => Promise<BufferedResponse> | BufferedResponse;

/** The users who may use a resource, if the cluster has users. */
export type RouteAccess =
  /** All callers, including those that do not log in. */
  | "everybody"
  /** Every user may read. Changes require the role root. */
  | "users"
  /** The store decides, by the keys that a request is about. */
  | "store";

export interface Route {
  /** The name in metrics: one of a few, which never contains anything chosen by a client. */
  readonly name: string;
  /** A path, or the common beginning of all its paths if it ends in a slash; "/" is only itself. */
  readonly path: string;
  /** The handler of each HTTP method. That of GET also serves HEAD. */
  readonly methods: Readonly<Partial<Record<string, Handler>>>;
  /** The users who may use the route. By default, only those with the role root. */
  readonly access?: RouteAccess;
  /**
   * Whether writes here support If-Match and If-None-Match; elsewhere these are refused, because they would be
   * ignored.
   */
  readonly isConditional?: boolean;
}

/** The route of a path; undefined if there is none. */
export function findRoute(routes: readonly Route[], path: string): Route | undefined {
  return routes.find((route) => (isDirectory(route) ? path.startsWith(route.path) : path === route.path));
}

function isDirectory({ path }: Route): boolean {
  return path.length > 1 && path.endsWith("/");
}

/**
 * The handler for a method.
 * @throws {HttpError} when there is none.
 */
export function findHandler(routes: readonly Route[], route: Route | undefined, method: string): Handler {
  if (route === undefined) {
    const known = routes.map((one) => (isDirectory(one) ? `${one.path}<key>` : one.path)).join(", ");
    throw new HttpError(404, "not found", `there is no such resource: there is ${known}`, true);
  }
  const handler = Object.hasOwn(route.methods, method) ? route.methods[method] : undefined;
  if (handler === undefined) throw methodNotAllowed(method, allowedMethods(route));
  return handler;
}

function allowedMethods({ methods }: Route): string[] {
  return Object.keys(methods).flatMap((method) => (method === "GET" ? ["GET", "HEAD"] : [method]));
}
