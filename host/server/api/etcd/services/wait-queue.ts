/**
 * A line of keys under a common prefix, as locks and elections use it, here and in clients that make them by themselves: it
 * is the turn of the key that was created first, and a key that goes, perhaps with its lease, leaves the line.
 */

import { prefixEnd } from "../../../../kv/key-range.js";
import type { Header, KeyRange, KeyValue } from "../../../../kv/types.js";
import type { Call } from "../../../net/grpc/call.js";
import { Code, RpcError } from "../../../net/grpc/status.js";
import { STOPPED } from "../errors.js";
import type { Context } from "./context.js";

/** Seconds of a lease that is granted to who brings none. */
const DEFAULT_TTL = 60;

export interface Place {
  readonly key: Uint8Array;
  readonly lease: bigint;
  /** The revision that created the key: the lower, the sooner is its turn. */
  readonly revision: number;
  readonly header: Header;
  /** What the key had already, if it was there. */
  readonly before: KeyValue | undefined;
}

export class Line {
  readonly #context: Context;
  readonly #range: KeyRange & { readonly end: Uint8Array };

  constructor(context: Context, name: Uint8Array) {
    this.#context = context;
    const key = Buffer.concat([name, Buffer.from("/")]);
    this.#range = { key, end: prefixEnd(key) };
  }

  /** Everything in the line. */
  get range(): KeyRange {
    return this.#range;
  }

  /** Stands in line with a key of the lease's name; whoever does already keeps its place. */
  async join(asked: bigint, value: Uint8Array, call: Call): Promise<Place> {
    const { store } = this.#context;
    const lease = asked !== 0n ? asked : (await store.leaseGrant({ ttl: DEFAULT_TTL }, this.#context.limits(call))).id;
    const key = Buffer.concat([this.#range.key, Buffer.from(lease.toString(16))]);
    const done = await store.txn(
      {
        compare: [{ key, target: "create", result: "equal", operand: 0 }],
        success: [{ kind: "put", request: { key, value, lease } }],
        failure: [{ kind: "range", request: { key } }],
      },
      this.#context.limits(call),
    );
    const [first] = done.results;
    const before = first?.kind === "range" ? first.result.kvs[0] : undefined;
    return { key, lease, revision: before?.createRevision ?? done.header.revision, header: done.header, before };
  }

  /** Resolves when it is the turn of a place. A client that goes before leaves the line. */
  async wait({ header, key, revision }: Place, call: Call): Promise<Header> {
    const { store } = this.#context;
    let isFirst = true;
    try {
      for (;;) {
        const before = await this.#lastBefore(revision, call);
        if (before.kvs[0] === undefined) break;
        isFirst = false;
        await this.#gone(before.kvs[0].key, before.header.revision, call);
        if (call.signal.aborted) throw call.reason ?? new RpcError(Code.CANCELLED, "context canceled");
      }
      if (isFirst) return header;
      const own = await store.range({ key }, this.#context.limits(call));
      if (own.kvs[0]?.createRevision === revision) return own.header;
    } catch (error) {
      // If that cannot be done now, the lease does it.
      await this.leave(key, revision, call).catch(() => undefined);
      throw error;
    }
    throw new RpcError(Code.UNKNOWN, "mutex: session is expired");
  }

  /** Deletes a key, unless it has another place by now. */
  async leave(key: Uint8Array, revision: number, { caller }: Call): Promise<Header> {
    const request = {
      compare: [{ key, target: "create", result: "equal", operand: revision }],
      success: [{ kind: "deleteRange", request: { key } }],
      failure: [],
    } as const;
    const { header } = await this.#context.store.txn(request, { caller });
    return header;
  }

  #lastBefore(revision: number, call: Call) {
    const sort = { target: "create", descending: true } as const;
    const request = { ...this.#range, sort, limit: 1, maxCreateRevision: revision - 1 };
    return this.#context.store.range(request, this.#context.limits(call));
  }

  /** Resolves when a key was deleted after a revision, or the client has gone. */
  async #gone(key: Uint8Array, revision: number, call: Call): Promise<void> {
    const stream = this.#context.store.watch(call);
    const close = () => stream.close();
    call.signal.addEventListener("abort", close, { once: true });
    if (call.signal.aborted) close();
    stream.create({ key, startRevision: revision + 1, noPut: true });
    // A watch that ends otherwise was overtaken by a compaction: whoever waits looks again.
    let message = await stream.next();
    if (message?.kind === "created") message = await stream.next();
    call.signal.removeEventListener("abort", close);
    stream.close();
    if (message === undefined && !call.signal.aborted) throw STOPPED;
  }
}
