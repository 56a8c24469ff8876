/** The readiness check before each call. A node that cannot become ready sends clients to another one. */

import { StoreError } from "../../../../kv/errors.js";
import type { Call } from "../../../grpc/call.js";
import type { Method, Streaming, Unary } from "../../../grpc/method.js";
import { NOT_SUPPORTED } from "../errors.js";
import type { Context } from "./context.js";

/** The method that needs no readiness: a node can always report its own status. */
const ALWAYS = "/etcdserverpb.Maintenance/Status";
/** The prefix of the methods that concern one node, for which no other node can respond. */
const ABOUT_ONE_NODE = "/etcdserverpb.Maintenance/";
/** The methods that need no local state: the leader carries them out, or there is nothing to do. */
const WITHOUT_STATE = /^\/etcdserverpb\.(Cluster\/|Maintenance\/(Alarm|Defragment|Downgrade|MoveLeader)$)/;

export function guardReadiness(method: Method, context: Context): Method {
  const { path } = method;
  if (path === ALWAYS) return method;
  const { store } = context;
  const needsState = !WITHOUT_STATE.test(path);
  const ready = async (call: Call) => {
    try {
      await store.ready(needsState, context.limits(call));
    } catch (error) {
      const isFinal = error instanceof StoreError && error.code === "ErrNotSupportedForLearner";
      throw isFinal && path.startsWith(ABOUT_ONE_NODE) ? NOT_SUPPORTED : error;
    }
  };
  if (method.kind === "streaming") return { ...method, run: streaming(method.run, ready) };
  const { run } = method;
  const begin: Unary = (request, call) => {
    return store.isReady ? run(request, call) : ready(call).then(() => run(request, call));
  };
  return { ...method, run: begin };
}

function streaming(run: Streaming, ready: (call: Call) => Promise<void>): Streaming {
  return async function* (requests, call) {
    await ready(call);
    yield* run(requests, call);
  };
}
