/** Writes in the request format (kv/request.ts): this node encodes the entry, and answers once it has applied it. */

import type { TimeSlicer } from "../../base/time-slicer.js";
import { StoreError } from "../../kv/errors.js";
import { guarded } from "../../kv/guard.js";
import type { KvMachine } from "../../kv/machine.js";
import { type Asker, encodeRequest, levelOf, type StoreRequest, StoreRequestError } from "../../kv/request.js";
import type { TxnRequest } from "../../kv/types.js";
import type { CallOptions } from "../auth/access-control.js";
import { needsOf } from "../auth/required-permissions.js";
import type { Answered, Answers } from "./pending-requests.js";
import type { CallLimits, StoreBackend } from "./backend.js";
import type { Submitter, Write } from "./submitter.js";
import { checkCost } from "./txn-cost.js";

export interface RequestWriterOptions {
  readonly machine: Pick<KvMachine, "space">;
  readonly backend: StoreBackend;
  readonly submitter: Submitter;
  readonly answers: Answers;
  readonly turns: TimeSlicer;
}

export class RequestWriter {
  constructor(private readonly options: RequestWriterOptions) {}

  write(request: StoreRequest, limits: CallLimits & CallOptions): Promise<Answered> {
    const { machine, submitter, turns } = this.options;
    const write: Write<Answered> = {
      version: levelOf(request),
      grows: grows(request),
      isIdempotent: request.kind === "renew",
      permissions: () => needsOf(request, machine.space.whole()),
      attempt: async (authorize) => {
        const permit = authorize();
        const { revision } = permit instanceof Promise ? await permit : permit;
        // After the permission: the estimate takes time, and its error tells how many keys there are.
        if (request.kind === "txn") await turns.finish(checkCost(request.request, machine.space.whole().history));
        return this.#ask(request, revision, limits);
      },
    };
    return submitter.submit(write, limits);
  }

  #ask(request: StoreRequest, revision: number, limits: CallLimits): Promise<Answered> {
    const { answers, backend } = this.options;
    const { term } = backend;
    return answers.ask(
      limits,
      async (asker) => backend.propose(guarded(encoded(request, asker), revision), limits),
      () => this.#hasSettled(term, limits),
    );
  }

  /** Whether what the leader of a term accepted is applied here by now, or lost: a later leader has confirmed what there is. */
  async #hasSettled(term: number, limits: CallLimits): Promise<boolean> {
    const { backend } = this.options;
    await backend.read("linearizable", limits);
    return backend.term > term;
  }
}

/** Whether the store will take more memory afterwards. */
function grows(request: StoreRequest): boolean {
  if (request.kind === "txn") return puts(request.request);
  return request.kind === "put" || request.kind === "grant";
}

function puts({ failure, success }: TxnRequest): boolean {
  return [...success, ...failure].some((one) => one.kind === "put" || (one.kind === "txn" && puts(one.request)));
}

function encoded(request: StoreRequest, asker: Asker): Uint8Array {
  try {
    return encodeRequest(request, asker);
  } catch (error) {
    if (error instanceof StoreRequestError) throw new StoreError("ErrTooManyOps", error.message);
    throw error;
  }
}
