/** Parses the parts of a call's request: its path, its parameters, its headers, and the lists in its body. */

import { isBytes, kindOf } from "../base/checks.js";
import { TIMEOUT_HEADER } from "../client/headers.js";
import {
  type Batch,
  type BatchCommand,
  MAX_BATCH_COMMANDS,
  MAX_REQUEST_MS,
  MAX_STREAM_QUERIES,
  Path,
  type StreamQuery,
  WATCH_MANY_PATH,
} from "../client/replica/protocol.js";
import { badRequest } from "../http/http-error.js";
import type { HttpRequest } from "../http/message.js";
import { checkIdempotencyKey } from "../session/envelope.js";
import type { Consistency } from "./call-target.js";

const DEFAULT_TIMEOUT_MS = 5000;
/** The routes of calls, by kind. A path that ends in a slash is followed by a name. The first match counts. */
const ROUTES = [
  ["query", Path.QUERY],
  ["command", Path.COMMAND],
  ["stream", WATCH_MANY_PATH],
  ["watch", Path.WATCH],
  ["batch", Path.BATCH],
  ["session", Path.SESSIONS],
] as const;

export interface CallRoute {
  readonly kind: (typeof ROUTES)[number][0];
  /** The part of the path before `/v1`. */
  readonly prefix: string;
  /** The name of the command or query, still percent-encoded. */
  readonly name: string;
  /** The URL's query, without the question mark. */
  readonly search: string;
}

/** Parses a URL as a call below any prefix; undefined if it is no call. */
export function routeOf(url: string): CallRoute | undefined {
  const mark = url.indexOf("?");
  const path = mark < 0 ? url : url.slice(0, mark);
  for (const [kind, start] of ROUTES) {
    const at = path.indexOf(start);
    if (at < 0 || !(start.endsWith("/") || path.length === at + start.length)) continue;
    return { kind, prefix: path.slice(0, at), name: path.slice(at + start.length), search: url.slice(path.length + 1) };
  }
  return undefined;
}

/** Parses a URL as a call directly below this prefix; undefined if it is no such call. */
export function routeBelow(prefix: string, url: string): CallRoute | undefined {
  const route = url.startsWith(prefix) ? routeOf(url.slice(prefix.length)) : undefined;
  return route?.prefix === "" ? { ...route, prefix } : undefined;
}

export function nameOf({ name }: CallRoute): string {
  try {
    return name.includes("%") ? decodeURIComponent(name) : name;
  } catch {
    throw badRequest("the name in the path is not percent-encoded UTF-8");
  }
}

/** Parses a URL's query, and refuses parameters that are not `known`; undefined if there is no query. */
export function parametersOf({ search }: CallRoute, known: readonly string[]): URLSearchParams | undefined {
  if (search === "") return undefined;
  const parameters = new URLSearchParams(search);
  const unknown = [...parameters.keys()].find((name) => !known.includes(name));
  if (unknown === undefined) return parameters;
  throw badRequest(`this route has no parameter ${JSON.stringify(unknown)}: it has ${known.join(", ") || "none"}`);
}

export function consistencyOf(parameters: URLSearchParams | undefined): Consistency {
  const consistency = parameters?.get("consistency") ?? "linearizable";
  if (isConsistency(consistency)) return consistency;
  throw badRequest(`consistency is ${kindOf(consistency)}: give "linearizable" or "local"`);
}

export function timeoutOf({ headers }: HttpRequest): number {
  const stated = headers[TIMEOUT_HEADER];
  if (stated === undefined) return DEFAULT_TIMEOUT_MS;
  if (/^\d+$/.test(String(stated)) && Number(stated) <= MAX_REQUEST_MS) return Number(stated);
  throw badRequest(`the header ${TIMEOUT_HEADER} is ${kindOf(stated)}: give ms, up to ${MAX_REQUEST_MS}`);
}

export function keyOf({ headers }: HttpRequest): string | undefined {
  const key = headers["idempotency-key"]?.toString();
  const problem = key === undefined ? undefined : checkIdempotencyKey(key);
  if (problem !== undefined) throw badRequest(`the header Idempotency-Key: ${problem}`);
  return key;
}

/** Refuses a request whose preconditions would be ignored. */
export function refusePreconditions({ headers, method }: HttpRequest): void {
  if (method === "POST" && (headers["if-match"] ?? headers["if-none-match"]) !== undefined)
    throw badRequest("If-Match and If-None-Match do not apply to calls: compare in the command");
}

/** Parses a `Batch`, or `{ callerId, batch }`, whose commands must run only for that caller. */
export function parseBatch(body: unknown): Batch & { readonly callerId: string | undefined } {
  const { batch = body, callerId } = Object(body) as Record<string, unknown>;
  const { commands, lowest, session, wantsCallerId } = Object(batch) as Record<string, unknown>;
  const isCallerId = callerId === undefined || typeof callerId === "string";
  if (isCallerId && isCount(session) && isCount(lowest) && isList(commands, MAX_BATCH_COMMANDS, isBatchCommand))
    return { session, lowest, commands, callerId, ...(wantsCallerId === true && { wantsCallerId }) };
  const form = `a session, its lowest sequence number and up to ${MAX_BATCH_COMMANDS} commands`;
  throw badRequest(`this is no batch of ${form}: use ${Path.COMMAND}NAME`);
}

export function parseStreamQueries(body: unknown): readonly StreamQuery[] {
  const { queries } = Object(body) as Record<string, unknown>;
  if (isList(queries, MAX_STREAM_QUERIES, isStreamQuery) && queries.length > 0) return queries;
  throw badRequest(`this is no list of 1 to ${MAX_STREAM_QUERIES} live queries: use ${Path.WATCH}NAME`);
}

function isBatchCommand(item: unknown): item is BatchCommand {
  if (!Array.isArray(item)) return false;
  const [sequence, name, input, key] = item as unknown[];
  const isKey = key === null || (typeof key === "string" && checkIdempotencyKey(key) === undefined);
  return isCount(sequence) && typeof name === "string" && isBytes(input) && isKey;
}

function isStreamQuery(item: unknown): item is StreamQuery {
  if (!Array.isArray(item)) return false;
  const [name, input, consistency, digest] = item as unknown[];
  const isDigest = digest === undefined || isBytes(digest);
  return typeof name === "string" && isBytes(input) && isConsistency(consistency) && isDigest;
}

function isList<Item>(value: unknown, max: number, isItem: (item: unknown) => item is Item): value is Item[] {
  return Array.isArray(value) && value.length <= max && value.every(isItem);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 1;
}

function isConsistency(value: unknown): value is Consistency {
  return value === "linearizable" || value === "local";
}
