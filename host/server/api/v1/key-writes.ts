/**
 * Writes of single keys, and transactions of puts and deletes. The request becomes a command, the service writes it, and its result
 * becomes the response.
 */

import { type KvCommand, KvCommandError, type KvCompare, type KvOperation } from "../../../kv/command.js";
import type { KvStoreResult } from "../../../kv/store.js";
import type { TxnRequest } from "../../../kv/types.js";
import type { ForwardedRequest } from "../../cluster/forwarder.js";
import { badRequest, HttpError, storeFull } from "../../net/http/http-error.js";
import { longJsonResponse } from "../../net/http/long-answer.js";
import type { RequestContext } from "../../net/http/request-context.js";
import { expectParameters, keyOf } from "../../net/http/request-target.js";
import { type Answer, jsonAnswer, refusalAnswer } from "../../net/http/response.js";
import { CommandWriter, type CommandWriterOptions } from "../../service/command-writer.js";
import type { StoreService } from "../../service/store-service.js";
import { idempotencyKeyOf, onceAnswer, refuseIdempotencyKey } from "./idempotency.js";
import { comparisonsOf, entityTag, preconditionFailed } from "./preconditions.js";
import { requestIn, resultJson, richTransaction } from "./rich-transaction.js";
import { refuse, withStore } from "./store-refusal.js";
import { formatTransaction, hasLongKey, parseTransaction } from "./txn-json.js";

export const TRANSACTION_PATH = "/v1/txn";
/**
 * Bytes of JSON that a transaction may have for each byte of its command: base64 takes four for three, and escapes
 * and names take more. The limit of the command itself is exact.
 */
const JSON_BYTES_PER_COMMAND_BYTE = 2;
const NO_BYTES = new Uint8Array(0);

export interface KeyWritesOptions extends CommandWriterOptions {
  /** For transactions that do more than put and delete; undefined if only those are possible. */
  readonly store: StoreService | undefined;
}

export class KeyWrites {
  readonly #writer: CommandWriter;

  constructor(private readonly options: KeyWritesOptions) {
    this.#writer = new CommandWriter(options);
  }

  async put(exchange: RequestContext): Promise<Answer> {
    const key = keyOf(exchange.target.path);
    expectParameters(exchange.target.query, []);
    const compare = comparisonsOf(exchange, key);
    const value = await exchange.readBody({ what: "the value", maxBytes: this.#maxValueBytes(exchange, key, compare) });
    // Without `await`, passing the promise on takes three microtasks instead of one.
    return await this.#write(exchange, { kind: "put", key, value }, compare, value);
  }

  async delete(exchange: RequestContext): Promise<Answer> {
    const key = keyOf(exchange.target.path);
    expectParameters(exchange.target.query, []);
    const body = await exchange.readBody({ what: "the body of a deletion", maxBytes: 0 });
    return this.#write(exchange, { kind: "delete", key }, comparisonsOf(exchange, key), body);
  }

  async transact(exchange: RequestContext): Promise<Answer> {
    expectParameters(exchange.target.query, []);
    const maxBytes = this.options.node.maxCommandBytes * JSON_BYTES_PER_COMMAND_BYTE;
    const body = await exchange.readBody({ what: "the transaction's JSON", maxBytes });
    const { kind, store } = this.options;
    const rich = store === undefined ? undefined : richTransaction(body);
    if (store !== undefined && rich !== undefined) return transactRichly(store, rich, exchange);
    const asked = parseTransaction(body);
    if (store !== undefined && kind.checkFeature("revisions") === undefined && hasLongKey(asked)) {
      return transactRichly(store, requestIn(JSON.parse(body.toString())), exchange);
    }
    return this.#run(exchange, { kind: "txn", ...asked }, requestOf(exchange, body));
  }

  /** Writes a key; if there are preconditions, by a transaction that compares. */
  #write(
    exchange: RequestContext,
    operation: KvOperation,
    compare: readonly KvCompare[],
    body: Uint8Array,
  ): Promise<Answer> {
    if (compare.length > 0) return this.#writeIf(exchange, operation, compare);
    return this.#run(exchange, operation, requestOf(exchange, body));
  }

  async #writeIf(exchange: RequestContext, operation: KvOperation, compare: readonly KvCompare[]): Promise<Answer> {
    const asked = conditional(operation, compare);
    const done = await this.#run(exchange, asked, {
      // It is forwarded as a transaction, too: an older release would ignore the preconditions.
      method: "POST",
      target: TRANSACTION_PATH,
      get body() {
        return Buffer.from(formatTransaction(asked));
      },
      idempotencyKey: idempotencyKeyOf(exchange),
    });
    return done.status === 200 ? conditionalAnswer(operation, compare, done) : done;
  }

  async #run(exchange: RequestContext, asked: KvCommand, request: ForwardedRequest): Promise<Answer> {
    const { storeBytes } = this.options.kind;
    try {
      const outcome = await this.#writer.write(asked, request, exchange);
      if (outcome.kind === "forwarded") return outcome.response;
      const { result, uncertain } = outcome;
      if (result.kind !== "session") return resultAnswer(result, storeBytes);
      return onceAnswer(result, uncertain, (first) => resultAnswer(first, storeBytes));
    } catch (error) {
      return refuseCommand(error);
    }
  }

  /** The maximum length of a value, given the rest of its command. */
  #maxValueBytes(exchange: RequestContext, key: string, compare: readonly KvCompare[]): number {
    const { maxCommandBytes } = this.options.node;
    const sure = maxCommandBytes / 2;
    // The exact limit matters only for a long one.
    if (Number(exchange.header("content-length") ?? Number.NaN) <= sure) return sure;
    const empty = { kind: "put", key, value: NO_BYTES } as const;
    const asked = compare.length === 0 ? empty : conditional(empty, compare);
    try {
      return maxCommandBytes - this.#writer.lengthOf(asked, idempotencyKeyOf(exchange));
    } catch (error) {
      return refuseCommand(error);
    }
  }
}

/** Throws an error of the service again, as an {@link HttpError}. */
function refuseCommand(error: unknown): never {
  if (error instanceof KvCommandError) throw badRequest(error.message);
  return refuse(error);
}

async function transactRichly(store: StoreService, request: TxnRequest, exchange: RequestContext): Promise<Answer> {
  refuseIdempotencyKey(exchange);
  const { caller, deadline, signal } = exchange;
  const done = await withStore(() => store.txn(request, { caller, deadline, signal }));
  return longJsonResponse(resultJson(done, request, done.header.revision), exchange.response);
}

/** The original request, to be forwarded to another node. */
function requestOf(exchange: RequestContext, body: Uint8Array): ForwardedRequest {
  return { method: exchange.method, target: exchange.url, body, idempotencyKey: idempotencyKeyOf(exchange) };
}

function conditional(operation: KvOperation, compare: readonly KvCompare[]) {
  return { kind: "txn", compare, then: [operation] } as const;
}

/** The answer to a command that was applied. */
function resultAnswer(result: KvStoreResult, storeBytes = 0): Answer {
  const { index } = result;
  const headers = { "metalraft-index": String(index) };
  switch (result.kind) {
    case "put":
      return jsonAnswer(200, { index }, { etag: entityTag(index), ...headers });
    case "delete":
      return jsonAnswer(200, { index, existed: result.existed }, headers);
    case "txn":
      return jsonAnswer(200, { index, succeeded: result.succeeded }, headers);
    case "full":
      throw storeFull(storeBytes);
    case "rejected":
      // This program encoded and applied it, so only a bug leads here; nothing changed.
      throw new HttpError(500, "internal error", result.reason, true, headers);
    default:
      throw new TypeError(`a write came to "${result.kind}"`);
  }
}

/** The answer to a write with preconditions, made from that to its transaction. */
function conditionalAnswer(operation: KvOperation, compare: readonly KvCompare[], { body, headers }: Answer): Answer {
  const { index, succeeded } = JSON.parse(Buffer.from(body).toString()) as { index: number; succeeded: boolean };
  if (!succeeded) return refusalAnswer(preconditionFailed(headers));
  if (operation.kind === "put") return jsonAnswer(200, { index }, { ...headers, etag: entityTag(index) });
  return jsonAnswer(200, { index, ...existedBefore(compare) }, headers);
}

/** Whether the key existed, if a successful comparison shows that. */
function existedBefore(compare: readonly KvCompare[]): { readonly existed?: boolean } {
  if (compare.some(({ kind }) => kind === "absent")) return { existed: false };
  const isThere = compare.some((one) => one.kind !== "modIndexNotIn" || one.modIndexes.includes(0));
  return isThere ? { existed: true } : {};
}
