/**
 * The leader guard ends waiting calls (watches, locks, elections) when this node has had no leader for a while, or its
 * disk hangs. Their clients then continue at another node, which may be with the majority.
 * A call that requires a leader ends sooner, and is told the reason.
 */

import type { Call } from "../../../grpc/call.js";
import type { Method, Streaming, Unary } from "../../../grpc/method.js";
import { hearsOfChanges } from "../../../service/readiness.js";
import type { StoreService } from "../../../service/store-service.js";
import { ELSEWHERE, NO_LEADER } from "../errors.js";

/** The interval between checks for a leader, in ms, and how many in a row may fail. An election takes less time. */
const LOOK_MS = 1000;
const LOOKS = 3;
/** Checks in a row without a leader before other waiting calls end too. Some clients do not reopen them. */
const MAX_LEADERLESS_CHECKS = 10;
/** The methods whose calls wait for other clients. */
export const WAITING = new Set([
  "/etcdserverpb.Watch/Watch",
  "/v3lockpb.Lock/Lock",
  "/v3electionpb.Election/Campaign",
  "/v3electionpb.Election/Observe",
]);

export class LeaderGuard {
  readonly #store: StoreService;
  readonly #calls = new Set<Call>();
  #stopChecks: (() => void) | undefined;
  #missed = 0;

  constructor(store: StoreService) {
    this.#store = store;
  }

  guard(method: Method): Method {
    const waits = WAITING.has(method.path);
    if (method.kind === "unary") return { ...method, run: this.#unary(method.run, waits) };
    return { ...method, run: this.#streaming(method.run, waits) };
  }

  #unary(run: Unary, waits: boolean): Unary {
    return (request, call) => {
      if (call.requiresLeader && !this.#hasLeader()) return Promise.reject(NO_LEADER);
      if (!waits) return run(request, call);
      this.#add(call);
      return run(request, call).finally(() => this.#remove(call));
    };
  }

  #streaming(run: Streaming, waits: boolean): Streaming {
    return (requests, call) => {
      const responses = run(requests, call);
      return call.requiresLeader || waits ? this.#guarded(responses, call) : responses;
    };
  }

  async *#guarded<Response>(responses: AsyncIterable<Response>, call: Call): AsyncGenerator<Response> {
    if (call.requiresLeader && !this.#hasLeader()) throw NO_LEADER;
    this.#add(call);
    try {
      yield* responses;
    } finally {
      this.#remove(call);
    }
  }

  #add(call: Call): void {
    this.#calls.add(call);
    this.#stopChecks ??= this.#store.runtime.every(LOOK_MS, () => this.#look());
  }

  #remove(call: Call): void {
    this.#calls.delete(call);
    if (this.#calls.size > 0) return;
    this.#stopChecks?.();
    this.#stopChecks = undefined;
    this.#missed = 0;
  }

  #hasLeader(): boolean {
    return this.#store.status().leader !== 0;
  }

  #look(): void {
    this.#missed = hearsOfChanges(this.#store.status()) ? 0 : this.#missed + 1;
    if (this.#missed < LOOKS) return;
    for (const call of this.#calls) {
      if (call.requiresLeader) call.end(NO_LEADER);
      else if (this.#missed >= MAX_LEADERLESS_CHECKS) call.end(ELSEWHERE);
    }
  }
}
