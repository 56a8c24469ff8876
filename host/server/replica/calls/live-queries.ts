/** Live queries as server-sent events. */

import { repeat } from "../../../base/runtime.js";
import { EVENT_STREAM_TYPE, FAILURE_EVENT, HEARTBEAT_MS } from "../../../client/replica/protocol.js";
import { unavailable } from "../../../http/http-error.js";
import { encodeData } from "../../../machine/codec.js";
import { StoppedError } from "../../../node/errors.js";
import type { QueryOptions } from "../../../replica/calls/queries.js";
import type { WatchResult } from "../../../replica/calls/watches.js";
import type { RunningReplica } from "../../../replica/replica.js";
import type { RequestContext } from "../../net/http/route.js";
import { failureOf } from "./failures.js";
import { type Format, responseFormat } from "./formats.js";

const MAX_STREAMS = 16_384;
/** A member that is cut off would show an old result for ever. After this many heartbeats, its clients go to another. */
const MAX_UNREADY_HEARTBEATS = 2;
/** The last one keeps nginx from holding events back. */
const HEADERS = { "content-type": EVENT_STREAM_TYPE, "cache-control": "no-store", "x-accel-buffering": "no" };

export interface LiveQuery {
  readonly name: string;
  readonly input: unknown;
  readonly options: QueryOptions;
  readonly headers: Readonly<Record<string, string>>;
}

export class LiveQueries {
  readonly #streams = new Set<AbortController>();
  /** A result is encoded once for all its watchers. */
  readonly #events = new WeakMap<WatchResult, Map<Format, Buffer>>();

  /** @param serving aborted when the port closes */
  constructor(
    private readonly replica: RunningReplica,
    private readonly serving: AbortSignal,
  ) {
    serving.addEventListener("abort", () => {
      for (const stream of this.#streams) stream.abort();
    });
  }

  /** @throws any error before the first result, so that it has a status */
  async serve(context: RequestContext, { headers, input, name, options }: LiveQuery): Promise<void> {
    if (this.#streams.size >= MAX_STREAMS)
      throw unavailable("busy", `this member serves ${MAX_STREAMS} live queries already`);
    const stream = new AbortController();
    if (context.isGone || this.serving.aborted) stream.abort();
    context.response.once("close", () => stream.abort());
    this.#streams.add(stream);
    try {
      const results = this.replica.calls.watches.results(name, input, { ...options, signal: stream.signal });
      const first = await results.next();
      if (first.done === true) throw new StoppedError("this member is stopping");
      if (context.begin({ ...HEADERS, ...headers })) await this.#send(context, stream, first.value, results);
    } finally {
      this.#streams.delete(stream);
      stream.abort();
    }
  }

  async #send(
    context: RequestContext,
    stream: AbortController,
    first: WatchResult,
    rest: AsyncIterable<WatchResult>,
  ): Promise<void> {
    const [{ response }, format] = [context, responseFormat(context)];
    let isBlocked = false;
    let unready = 0;
    const write = async (result: WatchResult) => {
      isBlocked = !response.write(this.#eventOf(result, format));
      if (isBlocked) await response.drained();
      isBlocked = false;
    };
    const cancel = repeat(this.replica.operations.parts.runtime, HEARTBEAT_MS, () => {
      unready = this.replica.isReady ? 0 : unready + 1;
      if (unready >= MAX_UNREADY_HEARTBEATS) stream.abort();
      else if (!isBlocked) response.write(":\n\n");
    });
    stream.signal.addEventListener("abort", () => isBlocked && response.destroy());
    try {
      await write(first);
      for await (const result of rest) await write(result);
    } catch (error) {
      response.write(`event: ${FAILURE_EVENT}\ndata: ${format.eventData(encodeData(failureOf(error)))}\n\n`);
    }
    cancel();
    if (!response.closed) response.end();
  }

  #eventOf(result: WatchResult, format: Format): Buffer {
    const events = this.#events.get(result) ?? new Map<Format, Buffer>();
    const event = events.get(format) ?? Buffer.from(`data: ${format.eventData(result.bytes)}\n\n`);
    this.#events.set(result, events.set(format, event));
    return event;
  }
}
