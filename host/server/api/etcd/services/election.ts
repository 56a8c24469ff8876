/** etcd's service "Election": leader election among clients, with a value that the leader publishes. */

import type { Header, KeyValue } from "../../../../kv/types.js";
import type { Call } from "../../../grpc/call.js";
import { implement, type Method } from "../../../grpc/method.js";
import { Code, RpcError } from "../../../grpc/status.js";
import { ElectionService, type LeaderKey } from "../messages.js";
import type { Context } from "./context.js";
import { saturate } from "./requests.js";
import { WaitQueue } from "./wait-queue.js";

type Candidate = Pick<LeaderKey, "name" | "key" | "lease"> & { readonly rev: number };

export function electionMethods(context: Context): Method[] {
  return implement(ElectionService, {
    Campaign: async ({ lease, name, value }, call) => {
      const queue = new WaitQueue(context, name);
      const entry = await queue.join(lease, value, call);
      const leader = { name, key: entry.key, rev: entry.revision, lease: entry.lease };
      return { header: context.header(await queue.wait(entry, call)), leader };
    },
    Proclaim: async ({ leader, value }, call) => {
      return { header: context.header(await proclaim(context, expectLeader(leader), value, call)) };
    },
    Leader: async ({ name }, call) => {
      const { header, kv } = await leaderOf(context, name, call);
      if (kv === undefined) throw new RpcError(Code.UNKNOWN, "election: no leader");
      return { header: context.header(header), kv };
    },
    Observe: async function* ({ name }, call) {
      for await (const { header, kv } of observe(context, name, call)) yield { header: context.header(header), kv };
    },
    Resign: async ({ leader }, call) => {
      const { key, name, rev } = expectLeader(leader);
      return { header: context.header(await new WaitQueue(context, name).leave(key, rev, call)) };
    },
  });
}

async function proclaim(context: Context, leader: Candidate, value: Uint8Array, call: Call): Promise<Header> {
  const { key, lease, rev } = leader;
  const done = await context.store.txn(
    {
      compare: [{ key, target: "create", result: "equal", operand: rev }],
      success: [{ kind: "put", request: { key, value, lease } }],
      failure: [],
    },
    context.limits(call),
  );
  if (!done.succeeded) throw new RpcError(Code.UNKNOWN, "election: not leader");
  return done.header;
}

/** Reads the key of an election's leader, as of `revision` if one is given. */
async function leaderOf(context: Context, name: Uint8Array, call: Call, revision = 0) {
  const { range } = new WaitQueue(context, name);
  const sort = { target: "create", descending: false } as const;
  const { header, kvs } = await context.store.range({ ...range, sort, limit: 1, revision }, context.limits(call));
  return { header, kv: kvs[0] };
}

/** Yields the current leader's value, and then each new value of that or a later leader. */
async function* observe(context: Context, name: Uint8Array, call: Call) {
  const stream = context.store.watch(call);
  call.signal.addEventListener("abort", () => stream.close(), { once: true });
  try {
    let last: KeyValue | undefined;
    const first = await leaderOf(context, name, call);
    if (first.kv !== undefined) yield { header: first.header, kv: first.kv };
    last = first.kv;
    stream.create({ ...new WaitQueue(context, name).range, startRevision: first.header.revision + 1 });
    for (let message = await stream.next(); message !== undefined; message = await stream.next()) {
      if (message.kind === "canceled") throw new RpcError(Code.UNAVAILABLE, "etcdserver: watch canceled");
      if (message.kind !== "events") continue;
      for (const revision of new Set(message.events.map(({ kv }) => kv.modRevision))) {
        const { header, kv } = await leaderOf(context, name, call, revision);
        if (kv !== undefined && kv.modRevision !== last?.modRevision) yield { header, kv };
        last = kv;
      }
    }
  } finally {
    stream.close();
  }
}

function expectLeader(leader: LeaderKey | undefined): Candidate {
  if (leader === undefined) throw new RpcError(Code.UNKNOWN, '"leader" field must be provided');
  return { name: leader.name, key: leader.key, rev: saturate(leader.rev), lease: leader.lease };
}
