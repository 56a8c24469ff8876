/** etcd's JSON gateway: the gRPC methods as JSON over HTTP. A streaming method responds with one JSON object a line. */

import type { DescMessage } from "#included/protobuf";
import { reasonOf } from "../../../base/fs-errors.js";
import { writePieces } from "../../../http/backpressure.js";
import type { HttpResponse } from "../../../http/message.js";
import { type BufferedResponse, jsonResponse } from "../../../http/response.js";
import { longJsonResponse } from "../../../port/net/http/long-response.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import type { ServerRuntime } from "../../../port/runtime.js";
import { Call } from "../../grpc/call.js";
import { checkTimeout, DEADLINE_EXCEEDED, timeoutOf } from "../../grpc/deadline.js";
import { FanOut, type Method } from "../../grpc/method.js";
import { Code, HTTP_STATUS, RpcError } from "../../grpc/status.js";
import type { Fields } from "../../protobuf/codec.js";
import { decodeJson, encodeJson } from "../../protobuf/json.js";
import { longJson } from "../../protobuf/long-json.js";
import { isLong, retainedBytes } from "../../protobuf/parts.js";
import { JSON_PATHS } from "./json-paths.js";

/** The path prefixes under which etcd serves its gateway. */
const PREFIXES = ["/v3/", "/v3beta/"];
/** A streamed message up to this length is sent as one HTTP chunk: some clients take each chunk for a whole message. */
const CHUNK_BYTES = 2 << 20;
const UTF8 = new TextDecoder("utf-8", { fatal: true });

export interface JsonGatewayOptions {
  readonly methods: readonly Method[];
  /** The longest request, in bytes of JSON. */
  readonly maxBytes: number;
  readonly errorOf: (error: unknown) => RpcError;
  readonly runtime: ServerRuntime;
}

export class JsonGateway {
  readonly routes: readonly Route[];
  readonly #options: JsonGatewayOptions;
  readonly #methods: ReadonlyMap<string, Method>;
  /** The open streaming calls. */
  readonly #streaming = new Set<Call>();

  constructor(options: JsonGatewayOptions) {
    this.#options = options;
    const named = new Map(options.methods.map((method) => [method.path, method]));
    const found = Object.entries(JSON_PATHS).flatMap(([path, name]) => {
      const method = named.get(name);
      return method === undefined ? [] : [[path, method] as const];
    });
    this.#methods = new Map(found);
    this.routes = PREFIXES.map((path) => ({
      name: "v3",
      path,
      access: "store",
      methods: { POST: (context) => this.#serve(context, path) },
    }));
  }

  /** Ends all streaming calls. */
  close(reason: RpcError): void {
    for (const call of this.#streaming) call.end(reason);
  }

  async #serve(context: RequestContext, prefix: string): Promise<BufferedResponse> {
    const { caller, response, target } = context;
    const method = this.#methods.get(target.path.slice(prefix.length));
    if (method === undefined) return gatewayError(new RpcError(Code.NOT_FOUND, "Not Found"));
    const { headers } = context.request;
    const malformed = checkTimeout(headers);
    if (malformed !== undefined) return gatewayError(new RpcError(Code.INVALID_ARGUMENT, malformed));
    const { runtime } = this.#options;
    const timeout = timeoutOf(headers);
    const stated = timeout === undefined ? undefined : context.started + timeout;
    const body = await context.readBody({ what: "the JSON", maxBytes: this.#options.maxBytes });
    const { deadline } = context;
    const earliest = method.kind === "unary" ? Math.min(deadline, stated ?? deadline) : stated;
    const call = new Call({ caller, deadline: earliest, requiresLeader: false, response });
    const expire = () => call.end(DEADLINE_EXCEEDED);
    const cancelTimer =
      stated === undefined ? undefined : runtime.after(Math.max(0, Math.ceil(stated - runtime.now())), expire);
    try {
      const request = requestOf(method, body);
      if (stated !== undefined && runtime.now() >= stated) throw DEADLINE_EXCEEDED;
      if (method.kind === "unary") {
        const result = await method.run(request, call);
        const retained = retainedBytes(method.response, result);
        context.end();
        if (isLong(method.response, result))
          return await longJsonResponse(longJson(method.response, result), response, {}, retained);
        await response.retain(retained);
        return jsonResponse(200, encodeJson(method.response, result));
      }
      context.end();
      this.#streaming.add(call);
      return await this.#stream(method, request, call, response);
    } catch (error) {
      return gatewayError(this.#options.errorOf(error));
    } finally {
      cancelTimer?.();
      this.#streaming.delete(call);
    }
  }

  async #stream(
    method: Method & { kind: "streaming" },
    request: unknown,
    call: Call,
    response: HttpResponse,
  ): Promise<BufferedResponse> {
    const write = (value: unknown) => response.write(`${JSON.stringify(value)}\n`);
    let failure: RpcError | undefined;
    try {
      for await (const one of method.run(only(request), call)) {
        if (response.closed) break;
        if (one instanceof FanOut) throw new TypeError("a call with one request has no fan-out");
        if (!response.headersSent) response.writeHead(200, { "content-type": "application/json" });
        const isLongMessage = isLong(method.response, one);
        await response.retain((isLongMessage ? CHUNK_BYTES : 0) + retainedBytes(method.response, one));
        if (isLongMessage) await writePieces(response, longLine(method.response, one));
        else if (!write({ result: encodeJson(method.response, one) })) await response.drained();
        await response.retain(0);
      }
    } catch (error) {
      failure = this.#options.errorOf(error);
    }
    failure = call.reason ?? failure;
    if (failure !== undefined && !response.headersSent) throw failure;
    if (failure !== undefined) write({ error: errorJson(failure) });
    response.end();
    return { status: 200, headers: {}, body: "" };
  }
}

/** The JSON line of a long streamed message, in chunks. */
function* longLine(type: DescMessage, message: Fields): Generator<Uint8Array | string> {
  const chunk = [Buffer.from('{"result":')];
  let length = 0;
  for (const text of longJson(type, message)) {
    if (length > CHUNK_BYTES) yield Buffer.concat(chunk.splice(0));
    else yield "";
    chunk.push(Buffer.from(text));
    length += text.length;
  }
  yield Buffer.concat([...chunk, Buffer.from("}\n")]);
}

/** @throws {RpcError} with the code of etcd's gateway, if the body is not a valid request */
function requestOf({ request }: Method, body: Uint8Array): unknown {
  try {
    return decodeJson(request, UTF8.decode(body));
  } catch (error) {
    throw new RpcError(Code.INVALID_ARGUMENT, reasonOf(error));
  }
}

async function* only<T>(item: T): AsyncGenerator<T> {
  yield item;
}

function gatewayError(error: RpcError): BufferedResponse {
  return jsonResponse(HTTP_STATUS[error.code], errorJson(error));
}

/** The JSON of an error. `error` repeats the message, as in older etcd releases. `reason` is MetalRaft's own. */
function errorJson({ code, message, reason }: RpcError) {
  return { error: message, code, message, details: [], reason };
}
