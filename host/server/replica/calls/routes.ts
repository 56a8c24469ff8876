/** The routes of a machine's commands, queries and live queries. Any member serves any call. */

import * as v from "#included/valibot";
import { kindOf } from "../../../base/checks.js";
import { DEFINITE_HEADER, TIMEOUT_HEADER } from "../../../client/headers.js";
import {
  type Batch,
  type BatchCommand,
  MAX_BATCH_BYTES,
  MAX_BATCH_COMMANDS,
  MAX_REQUEST_MS,
  Path,
  type Reply,
} from "../../../client/replica/protocol.js";
import { badRequest, HttpError } from "../../../http/http-error.js";
import type { BufferedResponse } from "../../../http/response.js";
import { handlerOf } from "../../../machine/machine.js";
import { TICKET } from "../../../replica/calls/commands.js";
import type { QueryOptions } from "../../../replica/calls/queries.js";
import type { RunningReplica } from "../../../replica/replica.js";
import { checkIdempotencyKey } from "../../../session/envelope.js";
import { DEFAULT_REQUEST_TIMEOUT_MS } from "../../api/v1/dispatcher.js";
import { idempotencyKeyOf } from "../../api/v1/idempotency.js";
import { describeIssue } from "../../net/http/json-error.js";
import type { Handler, RequestContext, Route } from "../../net/http/route.js";
import { type AccessPolicy, crossOriginHeaders, expectCaller } from "../access.js";
import { failureOf } from "./failures.js";
import { CBOR_FORMAT, decodeInput, JSON_FORMAT, requestFormat, responseFormat } from "./formats.js";
import { LiveQueries } from "./live-queries.js";

const PREFLIGHT = {
  "access-control-allow-methods": "GET, POST",
  "access-control-allow-headers": `authorization, content-type, idempotency-key, ${TIMEOUT_HEADER}`,
  "access-control-max-age": "7200",
};
const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(1));
const KEY = v.pipe(
  v.string(),
  v.check((key) => checkIdempotencyKey(key) === undefined, "this is no idempotency key"),
);
const BATCH = v.object({
  session: COUNT,
  lowest: COUNT,
  commands: v.pipe(
    v.array(v.tuple([COUNT, v.string(), v.instance(Uint8Array), v.nullable(KEY)])),
    v.maxLength(MAX_BATCH_COMMANDS),
  ),
});

export interface CallRoutesOptions {
  /** The commands and queries that are served, or true for all. */
  readonly names: true | readonly string[];
  readonly policy: AccessPolicy;
  /** Aborted when the port closes. */
  readonly serving: AbortSignal;
  /** Draws the id of a session. */
  randomBytes(length: number): Uint8Array;
}

export class CallRoutes {
  readonly routes: readonly Route[];
  readonly #live: LiveQueries;

  constructor(
    private readonly replica: RunningReplica,
    private readonly options: CallRoutesOptions,
  ) {
    this.#live = new LiveQueries(replica, options.serving);
    this.routes = [
      this.#route("command", Path.COMMAND, (context) => this.#command(context)),
      this.#route("query", Path.QUERY, (context) => this.#query(context)),
      this.#route("watch", Path.WATCH, (context) => this.#watch(context)),
      this.#route("batch", Path.BATCH, (context) => this.#batch(context)),
      this.#route("session", Path.SESSIONS, (context) => this.#openSession(context)),
    ];
  }

  #route(name: string, path: string, call: (context: RequestContext) => Promise<unknown>): Route {
    const { policy } = this.options;
    const POST: Handler = async (context) => {
      const headers = crossOriginHeaders(policy, context);
      try {
        expectCaller(policy, context.caller);
        return responseOf(context, { result: await call(context) }, headers);
      } catch (error) {
        return responseOf(
          context,
          failureOf(error),
          error instanceof HttpError ? { ...headers, ...error.headers } : headers,
        );
      }
    };
    const OPTIONS: Handler = (context) => ({
      status: 200,
      headers: { ...crossOriginHeaders(policy, context), ...PREFLIGHT },
      body: "",
    });
    // EventSource can only GET.
    const methods = path === Path.WATCH ? { GET: POST, POST, OPTIONS } : { POST, OPTIONS };
    return { name, path, access: "store", checksOrigin: true, methods };
  }

  async #command(context: RequestContext): Promise<unknown> {
    const command = this.#find("command", this.replica.commands, nameOf(context, Path.COMMAND));
    parametersOf(context, []);
    const options = { key: idempotencyKeyOf(context), timeout: timeoutOf(context) };
    return command(await this.#readInput(context), options);
  }

  async #query(context: RequestContext): Promise<unknown> {
    const query = this.#find("query", this.replica.queries, nameOf(context, Path.QUERY));
    return query(await this.#readInput(context), queryOptionsOf(context, parametersOf(context, ["consistency"])));
  }

  async #watch(context: RequestContext): Promise<void> {
    const name = nameOf(context, Path.WATCH);
    this.#find("query", this.replica.queries, name);
    const parameters = parametersOf(context, ["consistency", "input"]);
    const text = parameters.get("input");
    const input = text === null ? await this.#readInput(context) : decodeInput(JSON_FORMAT, Buffer.from(text));
    const headers = crossOriginHeaders(this.options.policy, context);
    await this.#live.serve(context, { name, input, options: queryOptionsOf(context, parameters), headers });
  }

  async #batch(context: RequestContext): Promise<Reply[]> {
    const parsed = v.safeParse(BATCH, await this.#readInput(context, 2 * MAX_BATCH_BYTES), { abortEarly: true });
    if (!parsed.success)
      throw badRequest(`this is no batch (${describeIssue(parsed.issues[0])}): use ${Path.COMMAND}NAME`);
    const { commands, lowest, session }: Batch = parsed.output;
    const timeout = timeoutOf(context);
    const submit = async ([sequence, name, input, key]: BatchCommand): Promise<Reply> => {
      try {
        const options = { key: key ?? undefined, timeout, [TICKET]: { session, sequence, lowest } };
        return {
          result: await this.#find("command", this.replica.commands, name)(decodeInput(CBOR_FORMAT, input), options),
        };
      } catch (error) {
        return failureOf(error);
      }
    };
    return Promise.all(commands.map(submit));
  }

  /** The id is random, so that it matches no session of another caller, nor one from before a restore. */
  async #openSession(context: RequestContext): Promise<number> {
    const session = 1 + Number(Buffer.from(this.options.randomBytes(8)).readBigUInt64LE() >> 12n);
    await this.replica.calls.openSession(session, { timeout: timeoutOf(context) });
    return session;
  }

  async #readInput(context: RequestContext, overhead = 0): Promise<unknown> {
    const maxBytes = this.replica.node.maxCommandBytes + overhead;
    return decodeInput(requestFormat(context), await context.readBody({ what: "the input", maxBytes }));
  }

  /** @throws {HttpError} that does not tell a name which is not served from one which does not exist */
  #find<Caller>(kind: string, callers: Readonly<Record<string, Caller>>, name: string): Caller {
    const { names } = this.options;
    const isServed = (each: string) => names === true || names.includes(each);
    const caller = handlerOf(callers, name);
    if (caller !== undefined && isServed(name)) return caller;
    const served = Object.keys(callers).filter(isServed).join(", ") || "none";
    throw new HttpError(
      404,
      "not found",
      `${kindOf(name)} names no ${kind} that is served here: there are ${served}`,
      true,
    );
  }
}

/** Tells a caller why there are no calls. */
export function disabledCallRoutes(): Route[] {
  const POST = () => {
    throw new HttpError(404, "not found", "this replica serves no calls: give calls to serveReplica", true);
  };
  return Object.values(Path).map((path) => ({
    name: "other",
    path,
    access: "everybody",
    methods: { GET: POST, POST },
  }));
}

function responseOf(context: RequestContext, reply: Reply, more: Readonly<Record<string, string>>): BufferedResponse {
  const format = responseFormat(context);
  const headers: Record<string, string> = { ...more, "content-type": format.type };
  if ("definite" in reply) headers[DEFINITE_HEADER] = String(reply.definite);
  return { status: "status" in reply ? reply.status : 200, headers, body: format.encode(reply) };
}

function nameOf({ target }: RequestContext, prefix: string): string {
  try {
    return decodeURIComponent(target.path.slice(prefix.length));
  } catch {
    throw badRequest("the name in the path is not percent-encoded UTF-8");
  }
}

function parametersOf({ url }: RequestContext, known: readonly string[]): URLSearchParams {
  const parameters = new URLSearchParams(/\?(.*)/.exec(url)?.[1]);
  const unknown = [...parameters.keys()].find((name) => !known.includes(name));
  if (unknown === undefined) return parameters;
  throw badRequest(`this route has no parameter ${JSON.stringify(unknown)}: it has ${known.join(", ") || "none"}`);
}

function queryOptionsOf(context: RequestContext, parameters: URLSearchParams): QueryOptions {
  const consistency = parameters.get("consistency") ?? "linearizable";
  if (consistency === "linearizable" || consistency === "local") return { consistency, timeout: timeoutOf(context) };
  throw badRequest(`consistency is ${kindOf(consistency)}: give "linearizable" or "local"`);
}

function timeoutOf(context: RequestContext): number {
  const stated = context.header(TIMEOUT_HEADER);
  if (stated === undefined) return DEFAULT_REQUEST_TIMEOUT_MS;
  if (/^\d+$/.test(stated) && Number(stated) <= MAX_REQUEST_MS) return Number(stated);
  throw badRequest(`the header ${TIMEOUT_HEADER} is ${kindOf(stated)}: give ms, up to ${MAX_REQUEST_MS}`);
}
