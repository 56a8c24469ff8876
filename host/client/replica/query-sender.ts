/** A client's queries and live queries. They change nothing, so they are simply sent again to the next member. */

import { decodeData } from "../../machine/codec.js";
import { StoppedError } from "../../node/errors.js";
import { type CallLimits, NotAppliedError } from "../../replica/calls/limits.js";
import type { QueryOptions } from "../../replica/calls/queries.js";
import { eventsOf } from "../event-stream.js";
import { Attempts, type EndpointRequest, type Endpoints } from "./endpoints.js";
import { errorOf, isTransient } from "./errors.js";
import { FAILURE_EVENT, type Failure, Path, type Reply } from "./protocol.js";

const ENDED: Failure = { status: 503, error: "unreachable", message: "the live query has ended", definite: true };

export interface WatchOptions extends QueryOptions {
  /** Called with true when a member begins to send results, and with false when it is lost, so that the last result may be out of date. */
  readonly onConnection?: ((isConnected: boolean) => void) | undefined;
}

export class QuerySender {
  readonly #running = new Set<AbortController>();

  /** @param signal aborted when the client is closed */
  constructor(
    private readonly endpoints: Endpoints,
    private readonly limits: CallLimits,
    private readonly signal: AbortSignal,
  ) {
    signal.addEventListener("abort", () => {
      for (const call of this.#running) call.abort(new StoppedError("the client is closed"));
    });
  }

  async query(name: string, body: Uint8Array, options: QueryOptions | undefined): Promise<unknown> {
    const [call, attempts] = [new AbortController(), new Attempts(this.endpoints)];
    const release = this.#admit(name, body, options, call, attempts);
    return this.#repeat(call, attempts, () => ({ path: pathOf(Path.QUERY, name, options), body })).finally(release);
  }

  /** Reads the stream as it comes, and keeps only the latest result for the caller. */
  async *watch(name: string, body: Uint8Array, options: WatchOptions | undefined): AsyncGenerator<unknown, void> {
    const hasEnded = () => this.signal.aborted || options?.signal?.aborted === true;
    if (hasEnded()) return;
    const [call, attempts] = [new AbortController(), new Attempts(this.endpoints)];
    const release = this.#admit(name, body, { timeout: options?.timeout }, call, attempts);
    const abort = () => call.abort();
    let latest = "";
    let failure: { readonly error: unknown } | undefined;
    let wake = () => {};
    let isConnected = false;
    const report = (connected: boolean) => {
      // An error of the listener must not pass for one of the connection.
      if (connected !== isConnected && !call.signal.aborted) queueMicrotask(() => options?.onConnection?.(connected));
      isConnected = connected;
    };
    const onEvents = (chunks: AsyncIterable<Uint8Array>) =>
      readEvents(chunks, (data) => {
        if (latest === "") release();
        latest = data;
        attempts.succeeded();
        report(true);
        wake();
      }).finally(() => report(false));
    // A resumed query is linearizable, so its first result is not older than any from another member.
    const request = () => ({ path: pathOf(Path.WATCH, name, latest === "" ? options : undefined), body, onEvents });
    this.#repeat(call, attempts, request).catch((error: unknown) => {
      if (latest === "") release();
      failure = { error };
      wake();
    });
    options?.signal?.addEventListener("abort", abort);
    try {
      for (let yielded = ""; !hasEnded(); ) {
        if (latest !== yielded) {
          yielded = latest;
          yield decodeEvent(latest);
        } else if (failure !== undefined) throw failure.error;
        else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    } finally {
      options?.signal?.removeEventListener("abort", abort);
      abort();
    }
  }

  /** @returns a function that lifts the call's limits */
  #admit(
    name: string,
    body: Uint8Array,
    options: QueryOptions | undefined,
    call: AbortController,
    attempts: Attempts,
  ): () => void {
    const admission = this.limits.admit(options, body.length, (reason, cause) =>
      call.abort(new NotAppliedError(`${reason}, and query "${name}" has no result (${attempts.obstacle})`, cause)),
    );
    return () => this.limits.release(admission);
  }

  async #repeat(
    call: AbortController,
    attempts: Attempts,
    request: () => Omit<EndpointRequest, "signal">,
  ): Promise<unknown> {
    const { signal } = call;
    this.#running.add(call);
    try {
      while (!signal.aborted) {
        const reply = await attempts.send({ ...request(), signal });
        if ("result" in reply) return reply.result;
        if (!isTransient(reply)) throw errorOf({ ...reply, definite: true });
        await attempts.failed(reply, signal);
      }
      throw signal.reason;
    } finally {
      this.#running.delete(call);
    }
  }
}

async function readEvents(chunks: AsyncIterable<Uint8Array>, onResult: (data: string) => void): Promise<Reply> {
  for await (const { data, event } of eventsOf(chunks)) {
    if (event === FAILURE_EVENT) return decodeEvent(data) as Failure;
    if (data !== "") onResult(data);
  }
  return ENDED;
}

function pathOf(prefix: string, name: string, options: QueryOptions | undefined): string {
  const query = options?.consistency === undefined ? "" : `?consistency=${encodeURIComponent(options.consistency)}`;
  return prefix + encodeURIComponent(name) + query;
}

function decodeEvent(base64: string): unknown {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return decodeData(bytes);
}
