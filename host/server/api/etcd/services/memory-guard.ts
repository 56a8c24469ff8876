/**
 * The memory guard charges each call that can stay open to the clients' shared memory budget. A connection may carry
 * thousands of such calls.
 */

import { LOGIN } from "../../../auth/required-permissions.js";
import type { Call } from "../../../grpc/call.js";
import type { Method, Streaming, Unary } from "../../../grpc/method.js";
import { memoryBusy } from "../../../service/limits.js";
import type { Context } from "./context.js";
import { WAITING } from "./leader-guard.js";

/** Bytes of memory for an open call: its HTTP/2 stream, and the state of its handler. */
export const CALL_BYTES = 12 << 10;
/** The lease renewal method. It may use the memory reserved for small requests, so watches cannot starve it. */
const KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive";
/** Open calls of one method beyond which a caller has to log in first. An idle stream is otherwise never authorized. */
export const MAX_UNCHECKED_CALLS = 128;

export function guardMemory(method: Method, context: Context): Method {
  const { budget } = context.store;
  let open = 0;
  const take = async (call: Call) => {
    if (open >= MAX_UNCHECKED_CALLS) await context.admit(call, LOGIN);
    if (!budget.tryTake(CALL_BYTES, method.path !== KEEP_ALIVE)) throw memoryBusy();
    open++;
  };
  const give = () => {
    open--;
    budget.give(CALL_BYTES);
  };
  if (method.kind === "streaming") {
    const run: Streaming = async function* (requests, call) {
      await take(call);
      try {
        yield* method.run(requests, call);
      } finally {
        give();
      }
    };
    return { ...method, run };
  }
  if (!WAITING.has(method.path)) return method;
  const run: Unary = async (request, call) => {
    await take(call);
    try {
      return await method.run(request, call);
    } finally {
      give();
    }
  };
  return { ...method, run };
}
