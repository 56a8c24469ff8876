/** Span names and paths of requests, by OpenTelemetry's semantic conventions for HTTP. Users' keys are redacted. */

import { MEMBER_PATH, REQUESTS_PATH, VERSION_PATH } from "../../port/net/http/forwarded-paths.js";
import { JSON_PATHS } from "../api/etcd/json-paths.js";
import { KEY_PREFIX } from "../api/v1/key-target.js";
import { CLUSTER_PATH } from "../cluster/cluster-body.js";

/** The paths that are not traced, because probes, scrapers and pages request them all the time. */
const ABOUT_THE_NODE = [
  "/healthz",
  "/livez",
  "/readyz",
  "/health",
  "/version",
  "/metrics",
  "/v1/status",
  CLUSTER_PATH,
  VERSION_PATH,
  MEMBER_PATH,
];
const PAGES = ["/", "/assets/"];
/** The watch paths. They are not traced, because a span would be reported only when the watch ends. */
const WATCHES = ["/v1/watch", "/v3/watch"];
const UNTRACED = new Set([...ABOUT_THE_NODE, ...PAGES, ...WATCHES]);

const ETCD_PREFIX = "/v3/";
const BETA_PREFIX = "/v3beta/";
const METHODS = new Set(["GET", "HEAD", "PUT", "POST", "DELETE"]);
/** Splits a path into a route that ends in a slash, and the rest. */
const DIRECTORY = /^(\/v1\/\w+\/|\/v3(?:beta)?\/)(.+)$/s;
const FIXED_PATHS = new Set([REQUESTS_PATH, ...Object.keys(JSON_PATHS).map((name) => `${ETCD_PREFIX}${name}`)]);
/** The placeholder for a value that is left out. */
const REDACTED = "REDACTED";

/** The route as a template, such as /v1/kv/{key}; undefined for requests that are not traced. */
export function routeName(route: string, target: string): string | undefined {
  const path = pathOf(target);
  if (route === BETA_PREFIX) return routeName(ETCD_PREFIX, path.replace(BETA_PREFIX, ETCD_PREFIX));
  if (UNTRACED.has(route) || UNTRACED.has(path)) return undefined;
  if (!route.endsWith("/")) return route;
  if (route === ETCD_PREFIX) return Object.hasOwn(JSON_PATHS, path.slice(route.length)) ? path : `${route}{method}`;
  return `${route}{${route === KEY_PREFIX ? "key" : "id"}}`;
}

/**
 * The path of a request, without its query. The segment after a directory may be a user's text, unless it is a known
 * name or a number.
 */
export function redactedPath(target: string): string {
  const path = pathOf(target);
  const [, directory, rest = ""] = DIRECTORY.exec(path) ?? [];
  if (directory === undefined || FIXED_PATHS.has(path)) return path;
  return directory !== KEY_PREFIX && /^\d+$/.test(rest) ? path : `${directory}${REDACTED}`;
}

/** The HTTP method for a span: "_OTHER" for an unusual one, which could be any text. */
export function methodName(method = ""): string {
  return METHODS.has(method) ? method : "_OTHER";
}

function pathOf(target: string): string {
  return target.split("?", 1)[0] ?? "";
}
