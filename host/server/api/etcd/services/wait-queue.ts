/**
 * The wait queue of a lock or an election: keys under a common prefix, one for each lease, as etcd's clients make them too. The key that
 * was created first holds the lock. A key that is deleted, perhaps with its lease, leaves the queue.
 *
 * A client may give up a call at one node and repeat it at another, with the same lease and so the same key. The first call may fail
 * much later. So each call writes the key when it joins, and a call that fails removes the key only if no other call can rely on it.
 */

import { prefixEnd } from "../../../../kv/key-range.js";
import type { Compare, Header, KeyRange, TxnOperation, TxnRequest } from "../../../../kv/types.js";
import type { Call } from "../../../grpc/call.js";
import { Code, RpcError } from "../../../grpc/status.js";
import { STOPPED } from "../errors.js";
import type { Context } from "./context.js";

/** Seconds of the lease that is granted to a caller who brings none. */
const DEFAULT_TTL = 60;

export interface QueueEntry {
  readonly key: Uint8Array;
  readonly lease: bigint;
  /** The revision that created the key: its position in the queue. */
  readonly revision: number;
  /** The revision at which this call wrote the key. */
  readonly joined: number;
}

export class WaitQueue {
  readonly #context: Context;
  /** All keys of the queue. */
  readonly range: KeyRange & { readonly end: Uint8Array };

  constructor(context: Context, name: Uint8Array) {
    this.#context = context;
    const key = Buffer.concat([name, Buffer.from("/")]);
    this.range = { key, end: prefixEnd(key) };
  }

  /** Joins the queue under the lease's key. A caller that is already queued keeps its position. */
  async join(asked: bigint, value: Uint8Array, call: Call): Promise<QueueEntry> {
    const { store } = this.#context;
    const lease = asked !== 0n ? asked : (await store.leaseGrant({ ttl: DEFAULT_TTL }, this.#context.limits(call))).id;
    const key = Buffer.concat([this.range.key, Buffer.from(lease.toString(16))]);
    const { header, prevKv } = await store.put({ key, value, lease, prevKv: true }, this.#context.limits(call));
    return { key, lease, revision: prevKv?.createRevision ?? header.revision, joined: header.revision };
  }

  /** Resolves when an entry is the first. If the call fails or its client goes, the entry leaves the queue. */
  async wait(entry: QueueEntry, call: Call): Promise<Header> {
    try {
      for (;;) {
        // One read shows both that the key is still there, and which one is before it.
        const { header, kvs } = await this.#lastTwo(entry.revision, call);
        if (call.signal.aborted) throw call.reason ?? new RpcError(Code.CANCELLED, "context canceled");
        const [own, before] = kvs;
        if (own?.createRevision !== entry.revision) throw new RpcError(Code.UNKNOWN, "mutex: session is expired");
        if (before === undefined) return header;
        await this.#deleted(before.key, header.revision, call);
      }
    } catch (error) {
      // If that cannot be done now, the lease does it. The client does not wait for it: this node may be cut off.
      this.#withdraw(entry, call).catch(() => undefined);
      throw error;
    }
  }

  /** Deletes a key, unless it has another position by now. */
  async leave(key: Uint8Array, revision: number, { caller }: Call): Promise<Header> {
    const request = when({ key, target: "create", result: "equal", operand: revision }, deletion(key));
    return (await this.#context.store.txn(request, { caller })).header;
  }

  /**
   * Removes the entry of a failed call, unless a later call has joined with the same key. If an earlier call created the key, that one
   * may have been told that it holds the lock: then the key goes only while another one is still before it.
   */
  async #withdraw({ joined, key, revision }: QueueEntry, { caller }: Call): Promise<void> {
    const isFirst: Compare = { ...this.range, target: "create", result: "greater", operand: revision - 1 };
    const unlessFirst: TxnOperation = {
      kind: "txn",
      request: { compare: [isFirst], success: [], failure: [deletion(key)] },
    };
    const isUntouched: Compare = { key, target: "mod", result: "equal", operand: joined };
    await this.#context.store.txn(when(isUntouched, joined === revision ? deletion(key) : unlessFirst), { caller });
  }

  /** The two latest keys that were created up to a revision. */
  #lastTwo(revision: number, call: Call) {
    const sort = { target: "create", descending: true } as const;
    const request = { ...this.range, sort, limit: 2, keysOnly: true, maxCreateRevision: revision };
    return this.#context.store.range(request, this.#context.limits(call));
  }

  /** Resolves when a key was deleted after `revision`, or a compaction has overtaken the watch. */
  async #deleted(key: Uint8Array, revision: number, call: Call): Promise<void> {
    const stream = this.#context.store.watch(call);
    const close = () => stream.close();
    call.signal.addEventListener("abort", close, { once: true });
    if (call.signal.aborted) close();
    stream.create({ key, startRevision: revision + 1, noPut: true });
    let message = await stream.next();
    if (message?.kind === "created") message = await stream.next();
    call.signal.removeEventListener("abort", close);
    stream.close();
    if (call.signal.aborted) throw call.reason ?? new RpcError(Code.CANCELLED, "context canceled");
    if (message === undefined) throw STOPPED;
    if (message.kind === "canceled" && message.compactRevision === undefined) throw message.error ?? STOPPED;
  }
}

function when(compare: Compare, operation: TxnOperation): TxnRequest {
  return { compare: [compare], success: [operation], failure: [] };
}

function deletion(key: Uint8Array): TxnOperation {
  return { kind: "deleteRange", request: { key } };
}
