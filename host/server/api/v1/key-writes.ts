/**
 * Writes of single keys, and transactions of puts and deletes. The request becomes a command, the service writes it, and its result
 * becomes the response.
 */

import { badRequest, HttpError, storeFull } from "../../../http/http-error.js";
import { type BufferedResponse, errorResponse, jsonResponse } from "../../../http/response.js";
import { type KvCommand, KvCommandError, type KvCompare, type KvOperation } from "../../../kv/command.js";
import type { KvStoreResult } from "../../../kv/store.js";
import type { TxnRequest } from "../../../kv/types.js";
import type { ForwardedRequest } from "../../../port/cluster/forwarding.js";
import { longJsonResponse } from "../../../port/net/http/long-response.js";
import type { RequestContext } from "../../../port/net/http/request-context.js";
import { expectParameters } from "../../../port/net/http/request-target.js";
import type { StoreService } from "../../service/store-service.js";
import { CommandWriter, type CommandWriterOptions } from "../../service/write/command-writer.js";
import { refuse, withStore } from "./errors.js";
import { idempotencyKeyOf, idempotentResponse, refuseIdempotencyKey } from "./idempotency.js";
import { keyOf } from "./key-target.js";
import { comparisonsOf, entityTag, preconditionFailed } from "./preconditions.js";
import { requestIn, resultJson, richTransaction } from "./rich-transaction.js";
import { formatTransaction, hasLongKey, parseTransaction } from "./txn-json.js";

export const TRANSACTION_PATH = "/v1/txn";
/**
 * Bytes of JSON that a transaction may have for each byte of its command: base64 takes four for three, and escapes
 * and names take more. The limit of the command itself is exact.
 */
const JSON_BYTES_PER_COMMAND_BYTE = 2;
const NO_BYTES = new Uint8Array(0);

export interface KeyWritesOptions extends Omit<CommandWriterOptions, "writePath"> {
  readonly store: StoreService;
}

export class KeyWrites {
  readonly #writer: CommandWriter;

  constructor(private readonly options: KeyWritesOptions) {
    this.#writer = new CommandWriter({ ...options, writePath: options.store.writePath });
  }

  async put(context: RequestContext): Promise<BufferedResponse> {
    const key = keyOf(context.target.path);
    expectParameters(context.target.query, []);
    const compare = comparisonsOf(context, key);
    const value = await context.readBody({ what: "the value", maxBytes: this.#maxValueBytes(context, key, compare) });
    // Without `await`, passing the promise on takes three microtasks instead of one.
    return await this.#write(context, { kind: "put", key, value }, compare, value);
  }

  async delete(context: RequestContext): Promise<BufferedResponse> {
    const key = keyOf(context.target.path);
    expectParameters(context.target.query, []);
    const body = await context.readBody({ what: "the body of a deletion", maxBytes: 0 });
    return this.#write(context, { kind: "delete", key }, comparisonsOf(context, key), body);
  }

  async transact(context: RequestContext): Promise<BufferedResponse> {
    expectParameters(context.target.query, []);
    const maxBytes = this.options.node.maxCommandBytes * JSON_BYTES_PER_COMMAND_BYTE;
    const body = await context.readBody({ what: "the transaction's JSON", maxBytes });
    const { kind, store } = this.options;
    const rich = richTransaction(body);
    if (rich !== undefined) return transactRichly(store, rich, context);
    const asked = parseTransaction(body);
    if (kind.checkFeature("revisions") === undefined && hasLongKey(asked)) {
      return transactRichly(store, requestIn(JSON.parse(body.toString())), context);
    }
    return this.#run(context, { kind: "txn", ...asked }, requestOf(context, body));
  }

  /** Writes a key; if there are preconditions, by a transaction that compares. */
  #write(
    context: RequestContext,
    operation: KvOperation,
    compare: readonly KvCompare[],
    body: Uint8Array,
  ): Promise<BufferedResponse> {
    if (compare.length > 0) return this.#writeIf(context, operation, compare);
    return this.#run(context, operation, requestOf(context, body));
  }

  async #writeIf(
    context: RequestContext,
    operation: KvOperation,
    compare: readonly KvCompare[],
  ): Promise<BufferedResponse> {
    const asked = conditional(operation, compare);
    const done = await this.#run(context, asked, {
      // It is forwarded as a transaction, too, which carries the preconditions.
      method: "POST",
      target: TRANSACTION_PATH,
      get body() {
        return Buffer.from(formatTransaction(asked));
      },
      idempotencyKey: idempotencyKeyOf(context),
    });
    return done.status === 200 ? conditionalResponse(operation, compare, done) : done;
  }

  async #run(context: RequestContext, asked: KvCommand, request: ForwardedRequest): Promise<BufferedResponse> {
    const { storeBytes } = this.options.kind;
    try {
      const outcome = await this.#writer.write(asked, request, context);
      if (outcome.kind === "forwarded") return outcome.response;
      const { result, uncertain } = outcome;
      if (result.kind !== "session") return resultResponse(result, storeBytes);
      return idempotentResponse(result, uncertain, (first) => resultResponse(first, storeBytes));
    } catch (error) {
      return refuseCommand(error);
    }
  }

  /** The maximum length of a value, given the rest of its command. */
  #maxValueBytes(context: RequestContext, key: string, compare: readonly KvCompare[]): number {
    const { maxCommandBytes } = this.options.node;
    const sure = maxCommandBytes / 2;
    // The exact limit matters only for a long one.
    if (Number(context.header("content-length") ?? Number.NaN) <= sure) return sure;
    const empty = { kind: "put", key, value: NO_BYTES } as const;
    const asked = compare.length === 0 ? empty : conditional(empty, compare);
    try {
      return maxCommandBytes - this.#writer.lengthOf(asked, idempotencyKeyOf(context));
    } catch (error) {
      return refuseCommand(error);
    }
  }
}

/** Rethrows an error of the store's service as an {@link HttpError}. */
function refuseCommand(error: unknown): never {
  if (error instanceof KvCommandError) throw badRequest(error.message);
  return refuse(error);
}

async function transactRichly(
  store: StoreService,
  request: TxnRequest,
  context: RequestContext,
): Promise<BufferedResponse> {
  refuseIdempotencyKey(context);
  const { caller, deadline, signal } = context;
  const done = await withStore(() => store.txn(request, { caller, deadline, signal }));
  context.end();
  return longJsonResponse(resultJson(done, request, done.header.revision), context.response);
}

/** The original request, to be forwarded to another node. */
function requestOf(context: RequestContext, body: Uint8Array): ForwardedRequest {
  return { method: context.method, target: context.url, body, idempotencyKey: idempotencyKeyOf(context) };
}

function conditional(operation: KvOperation, compare: readonly KvCompare[]) {
  return { kind: "txn", compare, then: [operation] } as const;
}

/** The response to a command that was applied. */
function resultResponse(result: KvStoreResult, storeBytes = 0): BufferedResponse {
  const { index } = result;
  const headers = { "metalraft-index": String(index) };
  switch (result.kind) {
    case "put":
      return jsonResponse(200, { index }, { etag: entityTag(index), ...headers });
    case "delete":
      return jsonResponse(200, { index, existed: result.existed }, headers);
    case "txn":
      return jsonResponse(200, { index, succeeded: result.succeeded }, headers);
    case "full":
      throw storeFull(storeBytes);
    case "rejected":
      // This program encoded and applied it, so only a bug leads here; nothing changed.
      throw new HttpError(500, "internal error", result.reason, true, headers);
    default:
      throw new TypeError(`a write came to "${result.kind}"`);
  }
}

/** Converts the response of a transaction into the response of the conditional write that it stands for. */
function conditionalResponse(
  operation: KvOperation,
  compare: readonly KvCompare[],
  { body, headers }: BufferedResponse,
): BufferedResponse {
  const { index, succeeded } = JSON.parse(Buffer.from(body).toString()) as { index: number; succeeded: boolean };
  if (!succeeded) return errorResponse(preconditionFailed(headers));
  if (operation.kind === "put") return jsonResponse(200, { index }, { ...headers, etag: entityTag(index) });
  return jsonResponse(200, { index, ...existedBefore(compare) }, headers);
}

/** Whether the key existed, if a successful comparison shows that. */
function existedBefore(compare: readonly KvCompare[]): { readonly existed?: boolean } {
  if (compare.some(({ kind }) => kind === "absent")) return { existed: false };
  const isThere = compare.some((one) => one.kind !== "modIndexNotIn" || one.modIndexes.includes(0));
  return isThere ? { existed: true } : {};
}
