/**
 * The routes for key ranges: `GET /v1/keys` lists the keys with a prefix, and `GET /v1/watch` streams their changes.
 */

import { joined, writePieces } from "../../../http/backpressure.js";
import { badRequest, HttpError, unavailable } from "../../../http/http-error.js";
import type { HttpResponse } from "../../../http/message.js";
import type { BufferedResponse } from "../../../http/response.js";
import { NO_END, prefixEnd } from "../../../kv/key-range.js";
import type { KeyRange, RangeResult } from "../../../kv/types.js";
import { longJsonResponse } from "../../../port/net/http/long-response.js";
import { expectParameters } from "../../../port/net/http/request-target.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import { hearsOfChanges } from "../../service/readiness.js";
import type { StoreService } from "../../service/store-service.js";
import type { WatchEvent, WatchMessage, WatchStream } from "../../service/watch/watch-types.js";
import { entryTexts } from "./entry-json.js";
import { toHttpError, withStore } from "./errors.js";
import { ANY_LENGTH, CONSISTENCIES, checkKey } from "./key-target.js";
import type { LocalState } from "./local-state.js";

const DEFAULT_LIMIT = 1000;
const MAX_LIMIT = 10_000;
/** Bytes of keys and values after which a page ends. */
const PAGE_BYTES = 1 << 20;
/** ms between two checks of a stream. */
const CHECK_MS = 5000;
/** After this many checks a stream sends its revision as a heartbeat: proxies close silent connections. */
const CHECKS_PER_SIGN = 3;
/**
 * After this many checks in a row without a leader or a working disk, a stream ends, so that the client asks another
 * node.
 */
const CHECKS_WITHOUT_LEADER = 2;
const STREAM_HEADERS = {
  "content-type": "text/event-stream; charset=utf-8",
  "cache-control": "no-store",
  // Otherwise nginx holds events back until its buffer is full.
  "x-accel-buffering": "no",
};
/** The parameters that select keys. */
const RANGE = ["key", "prefix"];
const FRESHNESS = { linearizable: "linearizable", lease: "lease", local: "serializable" } as const;

export function listRoutes(store: StoreService, local: LocalState): Route[] {
  return [
    { name: "keys", path: "/v1/keys", access: "store", methods: { GET: (context) => list(store, local, context) } },
    { name: "watch", path: "/v1/watch", access: "store", methods: { GET: (context) => watch(store, context) } },
  ];
}

/** Lists keys in byte order. `after` is the last key of the previous page, and `revision` that of the first page. */
async function list(store: StoreService, local: LocalState, context: RequestContext): Promise<BufferedResponse> {
  const { caller, deadline, signal, target } = context;
  const { query } = target;
  expectParameters(query, [...RANGE, "after", "afterBase64", "limit", "revision", "consistency", "values"]);
  const range = rangeOf(query);
  const after = lastKeyOf(query);
  if (after !== undefined && range.end === undefined)
    throw badRequest("with key there is one key at most: leave out after");
  const from =
    after === undefined || after.compare(range.key) < 0
      ? range
      : { key: Buffer.concat([after, Buffer.of(0)]), end: range.end };
  const consistency = choiceOf(query, "consistency", CONSISTENCIES, "linearizable");
  const withValues = choiceOf(query, "values", ["true", "false"], "true") === "true";
  const limit = numberOf(query, "limit", DEFAULT_LIMIT, MAX_LIMIT);
  const request = { ...from, limit, revision: numberOf(query, "revision", 0), keysOnly: !withValues };
  const options = { caller, deadline, signal, freshness: FRESHNESS[consistency] };
  const isLocal = consistency === "local";
  if (isLocal && local.isPartial) await withStore(() => store.ready(true, options));
  const headers = isLocal ? local.headers() : {};
  const { header, kvs, more } = await withStore(() => store.range(request, options));
  const revision = request.revision === 0 ? header.revision : request.revision;
  return longJsonResponse(pageTexts(revision, { kvs, more }, withValues), context.response, headers);
}

/** The JSON of the keys that fit into one response: at least one. */
function* pageTexts(
  revision: number,
  { kvs, more }: Pick<RangeResult, "kvs" | "more">,
  withValues: boolean,
): Generator<string> {
  let [count, bytes] = [0, 0];
  yield `{"revision":${revision},"keys":[`;
  for (const kv of kvs) {
    bytes += kv.dataBytes;
    if (count > 0 && bytes > PAGE_BYTES) break;
    if (count++ > 0) yield ",";
    yield* entryTexts(kv, withValues);
  }
  yield `],"more":${more || count < kvs.length}}`;
}

function lastKeyOf(query: URLSearchParams): Buffer | undefined {
  const text = query.get("after");
  const base64 = query.get("afterBase64");
  if (text !== null && base64 !== null) throw badRequest("after and afterBase64 both name a key: give one of them");
  if (text !== null) return Buffer.from(text);
  return base64 === null ? undefined : bytesIn(base64);
}

/**
 * Decodes a base64 query parameter, in which an unescaped plus sign arrives as a space.
 * @throws {HttpError} for invalid base64, which Node would decode in part
 */
function bytesIn(base64: string): Buffer {
  const bytes = Buffer.from(base64.replaceAll(" ", "+"), "base64");
  if (bytes.toString("base64url") === base64.replace(/[ +]/g, "-").replaceAll("/", "_").replace(/=+$/, ""))
    return bytes;
  throw badRequest(`afterBase64=${JSON.stringify(base64)} is not base64: give the "keyBase64" of the last key`);
}

async function watch(store: StoreService, context: RequestContext): Promise<BufferedResponse> {
  const { query } = context.target;
  expectParameters(query, [...RANGE, "since"]);
  const since = sinceOf(context);
  const range = rangeOf(query);
  if (context.isHead) context.begin(STREAM_HEADERS);
  else await follow(store, range, since, context);
  return { status: 200, headers: {}, body: "" };
}

/**
 * Sends server-sent events. Each "put" and "delete" contains the key as it is then, and has the revision as its id. A
 * browser that reconnects sends the id of its last event, and misses nothing; "compacted" says that the events in
 * between are gone. The stream starts with an id alone, and repeats that while there are no events, so that a client
 * always knows where to continue.
 */
async function follow(store: StoreService, range: KeyRange, since: number, context: RequestContext): Promise<void> {
  const { caller, response, signal } = context;
  await withStore(() => store.ready(true, context));
  const stream = store.watch({ caller });
  signal.addEventListener("abort", () => stream.close(), { once: true });
  stream.create({ ...range, startRevision: since === 0 ? 0 : since + 1 });
  const first = await stream.next();
  if (first?.kind !== "created") {
    stream.close();
    throw unwatched(first);
  }
  const { revision } = first.header;
  context.begin(STREAM_HEADERS);
  response.write(`: from revision ${revision}\nid: ${since === 0 ? revision : since}\n\n`);
  const latest = since <= revision ? since : await latestRevision(store, range, context);
  if (latest !== undefined && since <= latest) {
    await tellAll(store, stream, response);
  } else {
    stream.close();
    response.end(latest === undefined ? "" : compacted(latest));
  }
}

/** The revision after which a watch begins; 0 for now. */
function sinceOf(context: RequestContext): number {
  const last = context.header("last-event-id") ?? "";
  if (last === "") return numberOf(context.target.query, "since", 0);
  if (/^\d{1,15}$/.test(last)) return Number(last);
  throw badRequest(`Last-Event-ID: ${last} is not the id of an event, which is a revision`);
}

/**
 * The cluster's latest revision, if this node learns it in time. Another node may be ahead of this one. But if no node
 * has the revision that a client has seen, the cluster was restored from a backup, and the client would wait for
 * changes that have other numbers now.
 */
async function latestRevision(
  store: StoreService,
  { key }: KeyRange,
  context: RequestContext,
): Promise<number | undefined> {
  const { caller, deadline, signal } = context;
  const read = store.range({ key, countOnly: true }, { caller, deadline, signal });
  return read.then(
    ({ header }) => header.revision,
    () => undefined,
  );
}

/** The error if a watch cannot start. */
function unwatched(message: WatchMessage | undefined): HttpError {
  if (message?.kind !== "canceled") return unavailable("shutting down", "this node is stopping: ask another one");
  if (message.error !== undefined) return toHttpError(message.error);
  const reason = message.reason ?? "nothing can be watched here";
  return message.problem === "not capable" ? new HttpError(501, "not implemented", reason, true) : badRequest(reason);
}

async function tellAll(store: StoreService, stream: WatchStream, response: HttpResponse): Promise<void> {
  let checks = 0;
  let missed = 0;
  const stopChecks = store.runtime.every(CHECK_MS, () => {
    missed = hearsOfChanges(store.status()) ? 0 : missed + 1;
    if (missed === CHECKS_WITHOUT_LEADER) stream.close();
    else if (++checks % CHECKS_PER_SIGN === 0) stream.requestProgress();
  });
  try {
    for (let message = await stream.next(); message !== undefined; message = await stream.next()) {
      // For a slow reader, the store keeps the events until a compaction.
      const events = message.kind === "events" ? message.events : [];
      await response.retain(events.reduce((longest, { kv }) => Math.max(longest, kv.dataBytes), 0));
      await writePieces(response, joined(textsOf(message)));
      await response.retain(0);
      if (message.kind === "canceled") break;
    }
  } finally {
    stopChecks();
    stream.close();
    response.end();
  }
}

function* textsOf(message: WatchMessage): Generator<string> {
  if (message.kind === "events") yield* eventTexts(message.events);
  else if (message.kind !== "canceled") yield `id: ${message.header.revision}\n\n`;
  else if (message.error === undefined) yield compacted(message.compactRevision ?? 0);
  else yield `event: forbidden\ndata: ${JSON.stringify({ message: message.error.message })}\n\n`;
}

/** Formats server-sent events. Only a revision's last event has an id, so a reconnect repeats a partial revision. */
function* eventTexts(events: readonly WatchEvent[]): Generator<string> {
  let last: WatchEvent | undefined;
  for (const event of events) {
    if (last !== undefined) yield* eventText(last, last.kv.modRevision !== event.kv.modRevision);
    last = event;
  }
  if (last !== undefined) yield* eventText(last, true);
}

function* eventText({ kind, kv }: WatchEvent, hasId: boolean): Generator<string> {
  const id = hasId ? `id: ${kv.modRevision}\n` : "";
  yield `${id}event: ${kind}\ndata: `;
  yield* entryTexts(kv, kind === "put");
  yield "\n\n";
}

/** The event that says that history was compacted, so the client has to list the keys again. */
function compacted(revision: number): string {
  return `event: compacted\ndata: ${JSON.stringify({ revision })}\n\n`;
}

/** The selected keys: one, those with a prefix, or all. */
function rangeOf(query: URLSearchParams): KeyRange {
  const key = query.get("key");
  if (key !== null) {
    if (query.has("prefix")) throw badRequest("key and prefix are both given: give one of them");
    const problem = checkKey(key, ANY_LENGTH);
    if (problem !== undefined) throw badRequest(problem);
    return { key: Buffer.from(key) };
  }
  const prefix = Buffer.from(query.get("prefix") ?? "");
  return prefix.length === 0 ? { key: NO_END, end: NO_END } : { key: prefix, end: prefixEnd(prefix) };
}

function numberOf(query: URLSearchParams, name: string, usual: number, max = Number.MAX_SAFE_INTEGER): number {
  const text = query.get(name);
  if (text === null) return usual;
  const number = /^\d{1,15}$/.test(text) ? Number(text) : -1;
  if (number >= 1 && number <= max) return number;
  throw badRequest(`${name}=${JSON.stringify(text)} is not a whole number from 1 to ${max}`);
}

function choiceOf<Choice extends string>(
  query: URLSearchParams,
  name: string,
  known: readonly Choice[],
  usual: Choice,
): Choice {
  const asked = query.get(name) ?? usual;
  const found = known.find((one) => one === asked);
  if (found !== undefined) return found;
  throw badRequest(`${name}=${JSON.stringify(asked)} is not known: use ${known.join(", ")}`);
}
