/** Sends the same requests to two servers, and tells where their responses differ. */

import type { GrpcClient } from "../../../host/server/api/etcd/grpc-client.js";
import { KVService, WatchService } from "../../../host/server/api/etcd/messages.js";
import { RpcError } from "../../../host/server/grpc/status.js";
import { RandomRequests } from "./random-requests.js";

/** What two servers cannot have in common: who they are, and what their clocks say. */
const OWN = new Set(["clusterId", "memberId", "raftTerm"]);

export interface Difference {
  readonly name: string;
  readonly request: string;
  readonly answers: readonly [string, string];
}

export async function compareServers(one: GrpcClient, other: GrpcClient, seed: number, count: number) {
  const requests = new RandomRequests(seed);
  const differences: Difference[] = [];
  for (let i = 0; i < count; i++) {
    const { name, request, send } = requests.next();
    const [left, right] = await Promise.all([responseOf(() => send(one)), responseOf(() => send(other))]);
    const responses = [show(left), show(right)] as const;
    if (responses[0] !== responses[1]) differences.push({ name, request: show(request), answers: responses });
    requests.revision = revisionOf(left) ?? requests.revision;
  }
  const histories = await Promise.all([historyOf(one), historyOf(other)]);
  if (histories[0] !== histories[1])
    differences.push({ name: "Watch", request: "all that is left", answers: histories });
  return differences;
}

async function responseOf(send: () => Promise<unknown>): Promise<unknown> {
  try {
    return await send();
  } catch (error) {
    if (error instanceof RpcError) return { code: error.code, message: error.message };
    throw error;
  }
}

function revisionOf(response: unknown): number | undefined {
  const { header } = response as { readonly header?: { readonly revision: bigint } };
  return header === undefined ? undefined : Number(header.revision);
}

/** All events that a watch from the first revision that is left gets. */
async function historyOf(client: GrpcClient): Promise<string> {
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), prevKv: true };
  const { header } = await client.call(KVService, "Range", { key: Buffer.from("a") });
  const events: unknown[] = [];
  let startRevision = 1;
  for (;;) {
    const stream = client.open(WatchService, "Watch");
    stream.send({ createRequest: { ...all, startRevision } });
    for await (const message of stream) {
      // Of what the compacted revision itself deleted, etcd has forgotten more than this store.
      if (message.compactRevision > 0) startRevision = Number(message.compactRevision) + 1;
      events.push(...message.events);
      const last = message.events.at(-1)?.kv?.modRevision;
      if (message.canceled || last === header?.revision) break;
    }
    stream.cancel();
    if (events.length > 0) return show(events);
  }
}

function show(value: unknown): string {
  return JSON.stringify(value, (name, inner: unknown) => {
    if (OWN.has(name)) return undefined;
    // Seconds that a lease has left.
    if (name === "TTL" && typeof inner === "bigint" && inner > 0) return "some";
    // Those of a lease come in any order.
    if (name === "keys" && Array.isArray(inner)) return inner.map((key) => Buffer.from(key).toString("latin1")).sort();
    if (typeof inner === "bigint") return String(inner);
    if (typeof inner === "object" && inner !== null && "type" in inner && "data" in inner) {
      return Buffer.from(inner.data as number[]).toString("latin1");
    }
    return inner;
  });
}
