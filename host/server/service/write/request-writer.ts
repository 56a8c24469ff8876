/** Writes in the request format (kv/request.ts): this node encodes the entry, and answers once it has applied it. */

import { isInstance } from "../../../base/realms.js";
import type { TimeSlicer } from "../../../base/time-slicer.js";
import { StoreError } from "../../../kv/errors.js";
import { guarded } from "../../../kv/guard.js";
import type { KvMachine } from "../../../kv/machine.js";
import { encodeRequest, type RequestId, type StoreRequest, StoreRequestError, versionOf } from "../../../kv/request.js";
import type { TxnRequest } from "../../../kv/types.js";
import type { CallOptions } from "../../auth/access-control.js";
import { requiredPermissions } from "../../auth/required-permissions.js";
import type { CallLimits, StoreBackend } from "../backend.js";
import { MAX_MESSAGE_BYTES } from "../limits.js";
import type { Applied, PendingRequests } from "./pending-requests.js";
import { checkCost, countCopiedBytes, countVisits } from "./txn-cost.js";
import type { TxnQueue } from "./txn-queue.js";
import type { Write, WritePath } from "./write-path.js";

export interface RequestWriterOptions {
  readonly machine: Pick<KvMachine, "space">;
  readonly backend: StoreBackend;
  readonly writePath: WritePath;
  readonly pending: PendingRequests;
  readonly queue: TxnQueue;
  readonly slicer: TimeSlicer;
}

export class RequestWriter {
  constructor(private readonly options: RequestWriterOptions) {}

  write(request: StoreRequest, limits: CallLimits & CallOptions): Promise<Applied> {
    const { machine, queue, writePath, slicer } = this.options;
    const write: Write<Applied> = {
      version: versionOf(request),
      grows: grows(request),
      isIdempotent: request.kind === "renew",
      permissions: () => requiredPermissions(request, machine.space.whole()),
      attempt: async (authorize) => {
        const permit = authorize();
        const { revision } = isInstance(permit, Promise) ? await permit : permit;
        const txn = txnToEstimate(request);
        if (txn === undefined) return this.#ask(request, revision, limits);
        const { history } = machine.space.whole();
        // A write in flight may create a missing key.
        const copiedBytes = countCopiedBytes(txn, history, MAX_MESSAGE_BYTES);
        // After the permission: the estimate takes time, and its error tells how many keys there are.
        return queue.run({ txn, copiedBytes, visits: countVisits(txn, history) }, limits, async () => {
          const space = machine.space.whole();
          writePath.expectSpace(write, countCopiedBytes(txn, space.history));
          await slicer.finish(checkCost(txn, space));
          return this.#ask(request, revision, limits);
        });
      },
    };
    return writePath.submit(write, limits);
  }

  #ask(request: StoreRequest, revision: number, limits: CallLimits): Promise<Applied> {
    const { pending, backend } = this.options;
    const { term } = backend;
    return pending.ask(
      limits,
      async (requestId) => backend.propose(guarded(encoded(request, requestId), revision), limits),
      () => this.#hasSettled(term, limits),
    );
  }

  /** Whether the entries accepted in `term` are either applied here by now or lost, as a later leader confirms. */
  async #hasSettled(term: number, limits: CallLimits): Promise<boolean> {
    const { backend } = this.options;
    await backend.read("linearizable", limits);
    return backend.term > term;
  }
}

/** The request as a transaction, if it needs an estimate. */
function txnToEstimate(request: StoreRequest): TxnRequest | undefined {
  if (request.kind === "txn") return request.request;
  const keepsValue = request.kind === "put" && request.request.ignoreValue === true;
  return keepsValue ? { compare: [], success: [request], failure: [] } : undefined;
}

/** Whether a request may make the store take more memory. */
function grows(request: StoreRequest): boolean {
  if (request.kind === "txn") return puts(request.request);
  return request.kind === "put" || request.kind === "grant";
}

function puts({ failure, success }: TxnRequest): boolean {
  return [...success, ...failure].some((one) => one.kind === "put" || (one.kind === "txn" && puts(one.request)));
}

function encoded(request: StoreRequest, requestId: RequestId): Uint8Array {
  try {
    return encodeRequest(request, requestId);
  } catch (error) {
    if (error instanceof StoreRequestError) throw new StoreError("ErrTooManyOps", error.message);
    throw error;
  }
}
