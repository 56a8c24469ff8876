/**
 * Watches end when this node knows no leader for a while, so that they go on at another node, which may be on the side of the majority.
 * Clients may ask for answers only from a node that knows a leader: then it is a shorter while, and they are told the reason.
 */

import type { StoreService } from "../../../../kv/types.js";
import type { Call } from "../../../net/grpc/call.js";
import type { Method, Streaming, Unary } from "../../../net/grpc/method.js";
import { ELSEWHERE, NO_LEADER } from "../errors.js";

/** ms between two looks, and how many of them in a row may find no leader: an election is over sooner. */
const LOOK_MS = 1000;
const LOOKS = 3;
/** The same for watches that do not ask for that. Some clients open no other by themselves. */
const PATIENT_LOOKS = 10;
const WATCH = "/etcdserverpb.Watch/Watch";

export class LeaderGuard {
  readonly #store: StoreService;
  readonly #calls = new Set<Call>();
  #timer: NodeJS.Timeout | undefined;
  #missed = 0;

  constructor(store: StoreService) {
    this.#store = store;
  }

  guard(method: Method): Method {
    if (method.kind === "unary") return { ...method, run: this.#unary(method.run) };
    return { ...method, run: this.#streaming(method.run, method.path === WATCH) };
  }

  #unary(run: Unary): Unary {
    return (request, call) => {
      if (call.requiresLeader && !this.#hasLeader()) return Promise.reject(NO_LEADER);
      return run(request, call);
    };
  }

  #streaming(run: Streaming, isWatch: boolean): Streaming {
    return (requests, call) => {
      const responses = run(requests, call);
      return call.requiresLeader || isWatch ? this.#watched(responses, call) : responses;
    };
  }

  async *#watched<Response>(responses: AsyncIterable<Response>, call: Call): AsyncGenerator<Response> {
    if (call.requiresLeader && !this.#hasLeader()) throw NO_LEADER;
    this.#calls.add(call);
    this.#timer ??= setInterval(() => this.#look(), LOOK_MS).unref();
    try {
      yield* responses;
    } finally {
      this.#calls.delete(call);
      if (this.#calls.size === 0) {
        clearInterval(this.#timer);
        this.#timer = undefined;
      }
    }
  }

  #hasLeader(): boolean {
    return this.#store.status().leader !== 0;
  }

  #look(): void {
    this.#missed = this.#hasLeader() ? 0 : this.#missed + 1;
    if (this.#missed < LOOKS) return;
    for (const call of this.#calls) {
      if (call.requiresLeader) call.end(NO_LEADER);
      else if (this.#missed >= PATIENT_LOOKS) call.end(ELSEWHERE);
    }
  }
}
