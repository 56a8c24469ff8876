/** The way of a request through the log: it is allowed, proposed, and answered once this node has applied it. */

import { StoreError } from "../../kv/errors.js";
import { guarded } from "../../kv/guard.js";
import type { KvMachine } from "../../kv/machine.js";
import { type Asker, encodeRequest, levelOf, type StoreRequest, StoreRequestError } from "../../kv/request.js";
import type { CallOptions, TxnRequest } from "../../kv/types.js";
import type { Access } from "../auth/access.js";
import { needsOf } from "../auth/required-permissions.js";
import type { Answered, Answers } from "./answers.js";
import type { CallLimits, StoreBackend } from "./backend.js";
import type { Readiness } from "./readiness.js";

export interface RequestsOptions {
  readonly machine: Pick<KvMachine, "space">;
  readonly backend: StoreBackend;
  readonly access: Access;
  readonly answers: Answers;
  readonly readiness: Readiness;
  /** Why the store may not grow. */
  readonly spaceProblem: () => StoreError | undefined;
}

export class Requests {
  constructor(private readonly options: RequestsOptions) {}

  /** Has a request applied, if the caller may ask for it. */
  async submit(request: StoreRequest, limits: CallLimits & CallOptions): Promise<Answered> {
    const { access, backend, machine, readiness, spaceProblem } = this.options;
    const agreed = readiness.capable(levelOf(request), limits.deadline);
    if (agreed !== undefined) await agreed;
    const problem = grows(request) ? spaceProblem() : undefined;
    if (problem !== undefined) throw problem;
    for (;;) {
      const allowed = access.allow(() => needsOf(request, machine.space.whole()), limits);
      const { revision } = allowed instanceof Promise ? await allowed : allowed;
      try {
        return await this.#ask(request, revision, limits);
      } catch (error) {
        if (!(error instanceof StoreError) || performance.now() >= limits.deadline) throw error;
        // Other rules apply by now: it is decided anew. To renew a lease twice does no harm.
        const isRepeated = error.code === "ErrAuthOldRevision" || (request.kind === "renew" && !error.definite);
        if (!isRepeated) throw error;
        await backend.read("linearizable", limits);
      }
    }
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
