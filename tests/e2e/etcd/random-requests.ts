/** Random requests to etcd's API that only a few keys and leases are used for, so that they often concern each other. */

import type { GrpcClient } from "../../../host/server/api/etcd/grpc-client.js";
import {
  type Compare,
  type DeleteRangeRequest,
  KVService,
  LeaseService,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from "../../../host/server/api/etcd/messages.js";
import type { Draft } from "../../../host/server/protobuf/codec.js";

const KEYS = ["a", "a/1", "a/2", "b", "c", "\0"];
const MAX_DEPTH = 2;

/** How one request is sent, and its words for a report. */
export interface RandomRequest {
  readonly name: string;
  readonly request: unknown;
  send(client: GrpcClient): Promise<unknown>;
}

export class RandomRequests {
  #state: number;
  /** About where the store's revision is. */
  revision = 1;

  constructor(seed: number) {
    this.#state = seed;
  }

  next(): RandomRequest {
    const kind = this.#below(100);
    if (kind < 30) return named("Put", this.#put(), (client, request) => client.call(KVService, "Put", request));
    if (kind < 55) return named("Range", this.#range(), (client, request) => client.call(KVService, "Range", request));
    if (kind < 65) {
      return named("DeleteRange", this.#deleteRange(), (client, request) =>
        client.call(KVService, "DeleteRange", request),
      );
    }
    if (kind < 88) return named("Txn", this.#txn(), (client, request) => client.call(KVService, "Txn", request));
    if (kind < 90) {
      const request = { revision: Math.max(1, this.revision - this.#below(30) + 2) };
      return named("Compact", request, (client, asked) => client.call(KVService, "Compact", asked));
    }
    const ID = BigInt(1 + this.#below(4));
    if (kind < 95) {
      const request = { ID, TTL: this.#one([100, 1000, 10_000_000_000]) };
      return named("LeaseGrant", request, (client, asked) => client.call(LeaseService, "LeaseGrant", asked));
    }
    if (kind < 97)
      return named("LeaseRevoke", { ID }, (client, asked) => client.call(LeaseService, "LeaseRevoke", asked));
    return named("LeaseTimeToLive", { ID, keys: true }, (client, asked) =>
      client.call(LeaseService, "LeaseTimeToLive", asked),
    );
  }

  #put(): Draft<PutRequest> {
    const lease = this.#below(5) === 0 ? BigInt(1 + this.#below(4)) : 0n;
    const ignoreValue = this.#below(10) === 0;
    return {
      key: this.#key(),
      value: ignoreValue && this.#below(4) > 0 ? Buffer.alloc(0) : Buffer.from(String(this.#below(4))),
      lease,
      ignoreValue,
      ignoreLease: this.#below(10) === 0,
      prevKv: this.#below(2) === 0,
    };
  }

  #range(): Draft<RangeRequest> {
    const bound = () => (this.#below(8) === 0 ? this.#below(this.revision + 2) : 0);
    const sortOrder = this.#below(3);
    return {
      ...this.#keys(),
      limit: this.#below(3) === 0 ? this.#below(4) : 0,
      revision: this.#below(4) === 0 ? Math.max(0, this.revision - this.#below(20) + 1) : 0,
      // With a target and no order, etcd cuts the result before it sorts it.
      sortOrder,
      sortTarget: sortOrder === 0 ? 0 : this.#below(5),
      serializable: this.#below(4) === 0,
      keysOnly: this.#below(5) === 0,
      countOnly: this.#below(8) === 0,
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound(),
    };
  }

  #deleteRange(): Draft<DeleteRangeRequest> {
    return { ...this.#keys(), prevKv: this.#below(2) === 0 };
  }

  /** Without an open end: etcd does not see that a put in the same transaction falls into such a range. */
  #boundedDeletion(): Draft<DeleteRangeRequest> {
    const deletion = this.#deleteRange();
    return deletion.rangeEnd?.[0] === 0 ? { ...deletion, rangeEnd: Buffer.from("zz") } : deletion;
  }

  #txn(depth = 0): Draft<TxnRequest> {
    const operations = () => Array.from({ length: this.#below(4) }, () => this.#operation(depth));
    return {
      compare: Array.from({ length: this.#below(3) }, () => this.#compare()),
      success: operations(),
      failure: operations(),
    };
  }

  #operation(depth: number): Draft<RequestOp> {
    switch (this.#below(depth < MAX_DEPTH ? 8 : 7)) {
      case 0:
      case 1:
      case 2:
        return { requestPut: this.#put() };
      case 3:
        return { requestDeleteRange: this.#boundedDeletion() };
      case 7:
        return { requestTxn: this.#txn(depth + 1) };
      default:
        return { requestRange: this.#range() };
    }
  }

  #compare(): Draft<Compare> {
    const target = this.#below(5);
    const number = this.#one([0, 1, 2, this.revision - this.#below(10)]);
    const operands = [
      { version: number },
      { createRevision: number },
      { modRevision: number },
      { value: Buffer.from(String(this.#below(4))) },
      { lease: BigInt(this.#below(4)) },
    ];
    const range = this.#below(4) === 0 ? this.#keys() : { key: this.#key() };
    return { ...range, target, result: this.#below(4), ...operands[target] };
  }

  #keys(): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
    const rangeEnd = this.#one(["", "", "\0", "a0", "b", "c", "z"]);
    return { key: this.#key(), rangeEnd: Buffer.from(rangeEnd) };
  }

  #key(): Uint8Array {
    return Buffer.from(this.#below(40) === 0 ? "" : this.#one(KEYS));
  }

  #one<T>(all: readonly [T, ...T[]] | readonly T[]): T {
    return all[this.#below(all.length)] as T;
  }

  /** mulberry32 */
  #below(limit: number): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed);
    return ((mixed ^ (mixed >>> 14)) >>> 0) % limit;
  }
}

function named<Request>(
  name: string,
  request: Request,
  send: (client: GrpcClient, request: Request) => Promise<unknown>,
): RandomRequest {
  return { name, request, send: (client) => send(client, request) };
}
