/** A client on the virtual clock, whose requests the test answers by hand. */

import { onTestFinished, vi } from "vitest";
import { connectOn } from "../../../../host/client/replica/connect.js";
import type { ClientOptions, Fetch } from "../../../../host/client/replica/index.js";
import {
  CBOR_SEQUENCE_TYPE,
  CBOR_TYPE,
  EVENT_STREAM_TYPE,
  type Failure,
  type Reply,
  type StreamQuery,
} from "../../../../host/client/replica/protocol.js";
import { decodeData, encodeData } from "../../../../host/machine/codec.js";
import type { MemberRuntime } from "../../../../host/member/runtime.js";

type Handler = (state: never, input?: unknown) => unknown;
type Init = Parameters<Fetch>[1];

export const UNKNOWN_NAME: Failure = { status: 404, error: "not found", message: "no such name", definite: true };
export const BUSY: Failure = { status: 503, error: "busy", message: "busy", definite: true };

const VIRTUAL_RUNTIME: MemberRuntime = {
  nextTurn: (task) => void setTimeout(task, 1),
  after(ms, task) {
    const timer = setTimeout(task, ms);
    return () => clearTimeout(timer);
  },
  random: () => 0.5,
  now: () => Date.now(),
  timeOfDay: () => Date.now(),
};

export const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

export class ScriptedRequest {
  #body: ReadableStreamDefaultController<Uint8Array> | undefined;

  constructor(
    readonly url: string,
    readonly init: Init,
    private readonly respond: (response: Response) => void,
    readonly fail: (error: Error) => void,
  ) {
    init.signal.addEventListener("abort", () => {
      fail(init.signal.reason);
      this.#body?.error(init.signal.reason);
    });
  }

  /** The list of a shared stream. */
  get queries(): StreamQuery[] {
    return (decodeData(this.init.body) as { queries: StreamQuery[] }).queries;
  }

  begin(type = EVENT_STREAM_TYPE, status = 200, headers: Record<string, string> = {}): this {
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => {
        this.#body = controller;
      },
    });
    this.respond(new Response(body, { status, headers: { "content-type": type, ...headers } }));
    return this;
  }

  acknowledge(): this {
    return this.begin(CBOR_SEQUENCE_TYPE).write(encodeData(null));
  }

  write(part: string | Uint8Array): this {
    this.#body?.enqueue(typeof part === "string" ? Buffer.from(part) : part);
    return this;
  }

  event(id: number | undefined, value: unknown, name = ""): this {
    const data = Buffer.from(encodeData(value)).toString("base64");
    return this.write(`${name && `event: ${name}\n`}${id === undefined ? "" : `id: ${id}\n`}data: ${data}\n\n`);
  }

  reply(reply: Reply): void {
    if (this.#body === undefined) this.begin(CBOR_TYPE, "status" in reply ? reply.status : 200);
    this.write(encodeData(reply)).end();
  }

  end(): void {
    this.#body?.close();
  }
}

/**
 * @param answer is called for each request
 * @param isGlobal whether the client finds `fetch` as a global, and not among its options
 */
export function scriptedClient(
  answer?: (request: ScriptedRequest) => void,
  options: ClientOptions = {},
  urls = ["http://a", "http://b", "http://c"],
  isGlobal = false,
) {
  vi.useFakeTimers();
  const requests: ScriptedRequest[] = [];
  const fetch: Fetch = (url, init) =>
    new Promise<Response>((resolve, reject) => {
      const request = new ScriptedRequest(url, init, resolve, reject);
      requests.push(request);
      answer?.(request);
    });
  if (isGlobal) vi.stubGlobal("fetch", fetch);
  const client = connectOn<{ commands: { add: Handler }; queries: Record<"one" | "two", Handler> }>(
    VIRTUAL_RUNTIME,
    urls,
    isGlobal ? options : { fetch, ...options },
  );
  onTestFinished(() => {
    client.close();
    vi.useRealTimers();
    if (isGlobal) vi.unstubAllGlobals();
  });
  return {
    client,
    requests,
    last: () => requests.at(-1) as ScriptedRequest,
    /** The members that were asked, such as "abc". */
    asked: () => requests.map(({ url }) => new URL(url).hostname).join(""),
  };
}
