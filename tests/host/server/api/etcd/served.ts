/** etcd's API on a store in memory, with a client of it. */

import { onTestFinished } from "vitest";
import { ClientListener } from "../../../../../host/port/net/listener.js";
import { EtcdApi, type EtcdApiOptions } from "../../../../../host/server/api/etcd/etcd-api.js";
import { GrpcClient } from "../../../../../host/server/api/etcd/grpc-client.js";
import { memoryStore } from "../../service/memory-store.js";

export const CLUSTER = 0xc1054e2n;

export async function serveEtcd(options: Partial<EtcdApiOptions> = {}) {
  const { store = memoryStore() } = options;
  const errors: unknown[] = [];
  const api = new EtcdApi({
    store,
    cluster: CLUSTER,
    requestTimeout: 5000,
    maxCommandBytes: 1 << 20,
    onError: (error) => errors.push(error),
    ...options,
  });
  const listener = new ClientListener({
    onRequest: (request, response) => response.end(`${request.method} ${request.url}`),
    onCall: api.handleCall,
    onError: (error) => errors.push(error),
  });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const { port } = listener;
  const client = new GrpcClient(`http://127.0.0.1:${port}`);
  onTestFinished(async () => {
    client.close();
    store.close();
    api.close();
    await listener.close(5000);
  });
  return { api, client, errors, port, store };
}

export const bytes = (text: string): Uint8Array => Buffer.from(text);
export const text = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString();
