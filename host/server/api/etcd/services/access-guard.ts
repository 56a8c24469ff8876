/** The authorization of administrative methods. The store's service authorizes those that name keys or users. */

import { LOGIN, ROOT_ROLE } from "../../../auth/required-permissions.js";
import type { Call } from "../../../grpc/call.js";
import type { Method, Streaming, Unary } from "../../../grpc/method.js";
import type { Context } from "./context.js";

const DECIDED_BY_SERVICE = /^\/(etcdserverpb\.(KV|Watch|Lease|Auth)|v3lockpb\.Lock|v3electionpb\.Election)\//;
/** The methods that any user may call, because clients call them first. All others count as administration. */
const FOR_ALL_USERS = [
  "/etcdserverpb.Cluster/MemberList",
  "/etcdserverpb.Maintenance/Status",
  "/etcdserverpb.Maintenance/Alarm",
];

export function guardAccess(method: Method, context: Context): Method {
  if (DECIDED_BY_SERVICE.test(method.path)) return method;
  const permission = FOR_ALL_USERS.includes(method.path) ? LOGIN : ROOT_ROLE;
  const admit = (call: Call) => context.admit(call, permission);
  return method.kind === "unary"
    ? { ...method, run: unary(method.run, admit) }
    : { ...method, run: streaming(method.run, admit) };
}

function unary(run: Unary, admit: (call: Call) => Promise<unknown>): Unary {
  return async (request, call) => {
    await admit(call);
    return run(request, call);
  };
}

function streaming(run: Streaming, admit: (call: Call) => Promise<unknown>): Streaming {
  return async function* (requests, call) {
    await admit(call);
    yield* run(requests, call);
  };
}
