/** The memory guard charges each call that can stay open to the one total for clients. A connection may carry thousands of them. */

import type { MemoryBudget } from "../../../../base/memory-budget.js";
import type { Method, Streaming, Unary } from "../../../net/grpc/method.js";
import { memoryBusy } from "../../../service/limits.js";
import { WAITING } from "./leader-guard.js";

/** Bytes of memory for an open call: its HTTP/2 stream, and the state of its handler. */
export const CALL_BYTES = 12 << 10;
/** Renewals may use the share for small requests, so that other clients' watches cannot end a lease. */
const KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive";

export function guardMemory(method: Method, budget: MemoryBudget): Method {
  const take = () => {
    if (!budget.tryTake(CALL_BYTES, method.path !== KEEP_ALIVE)) throw memoryBusy();
  };
  if (method.kind === "streaming") {
    const run: Streaming = async function* (requests, call) {
      take();
      try {
        yield* method.run(requests, call);
      } finally {
        budget.give(CALL_BYTES);
      }
    };
    return { ...method, run };
  }
  if (!WAITING.has(method.path)) return method;
  const run: Unary = async (request, call) => {
    take();
    try {
      return await method.run(request, call);
    } finally {
      budget.give(CALL_BYTES);
    }
  };
  return { ...method, run };
}
