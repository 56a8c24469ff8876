/** etcd's service "KV": keys and transactions. */

import type { Header, RangeResult, TxnOperationResult, TxnResult } from "../../../../kv/types.js";
import type { Call } from "../../../grpc/call.js";
import { implement, type Method } from "../../../grpc/method.js";
import type { Draft } from "../../../protobuf/codec.js";
import type { RangeOptions } from "../../../service/service-types.js";
import { KVService, type RangeRequest, type ResponseOp, type TxnResponse } from "../messages.js";
import type { Context } from "./context.js";
import { nonNegative, toDeleteRange, toPut, toRange, toTxn } from "./requests.js";

export function kvMethods(context: Context): Method[] {
  const { store } = context;
  const reading = ({ serializable }: RangeRequest, call: Call): RangeOptions => {
    const { caller, deadline, givesUp } = context.limits(call);
    return { caller, deadline, givesUp, freshness: serializable ? "serializable" : "linearizable" };
  };
  return implement(KVService, {
    Range: async (request, call) => {
      const result = await store.range(toRange(request), reading(request, call));
      return rangeResponse(result, context.header(result.header));
    },
    RangeStream: async function* (request, call) {
      let last: (RangeResult & { readonly header: Header }) | undefined;
      for await (const part of store.rangeStream(toRange(request), reading(request, call))) {
        if (last !== undefined) yield { rangeResponse: { kvs: last.kvs } };
        last = part;
      }
      if (last !== undefined) yield { rangeResponse: rangeResponse(last, context.header(last.header)) };
    },
    Put: async (request, call) => {
      const { header, prevKv } = await store.put(toPut(request), context.limits(call));
      return { header: context.header(header), prevKv };
    },
    DeleteRange: async (request, call) => {
      const { deleted, header, prevKvs } = await store.deleteRange(toDeleteRange(request), context.limits(call));
      return { header: context.header(header), deleted, prevKvs };
    },
    Txn: async (request, call) => {
      const result = await store.txn(toTxn(request), context.limits(call));
      return { ...txnResponse(result, result.header.revision), header: context.header(result.header) };
    },
    Compact: async ({ physical, revision }, call) => {
      const { header } = await store.compact(nonNegative(revision), { ...context.limits(call), physical });
      return { header: context.header(header) };
    },
  });
}

function rangeResponse<Head>({ count, kvs, more }: RangeResult, header: Head) {
  return { header, kvs, more, count };
}

/** @param revision the store's revision after the transaction */
function txnResponse(result: TxnResult, revision: number): Draft<TxnResponse> {
  const operations = new OperationHeaders(changes(result) ? revision - 1 : revision);
  return { succeeded: result.succeeded, responses: result.results.map((one) => operations.response(one)) };
}

function changes({ results }: TxnResult): boolean {
  return results.some(
    (one) =>
      one.kind === "put" ||
      (one.kind === "deleteRange" && one.result.deleted > 0) ||
      (one.kind === "txn" && changes(one.result)),
  );
}

/** Makes each operation's response header: the revision that it saw or made, or none for a nested transaction. */
class OperationHeaders {
  constructor(private revision: number) {}
  #hasChanged = false;

  response(one: TxnOperationResult): Draft<ResponseOp> {
    switch (one.kind) {
      case "range":
        return { responseRange: rangeResponse(one.result, { revision: this.revision }) };
      case "put":
        this.#change();
        return { responsePut: { header: { revision: this.revision }, prevKv: one.result.prevKv } };
      case "deleteRange": {
        const { deleted, prevKvs } = one.result;
        if (deleted > 0) this.#change();
        return { responseDeleteRange: { header: { revision: this.revision }, deleted, prevKvs } };
      }
      case "txn": {
        const responses = one.result.results.map((inner) => this.response(inner));
        return { responseTxn: { header: {}, succeeded: one.result.succeeded, responses } };
      }
    }
  }

  #change(): void {
    if (!this.#hasChanged) this.revision++;
    this.#hasChanged = true;
  }
}
