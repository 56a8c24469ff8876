/** The gRPC client, against a server that resets each stream. */

import { once } from "node:events";
import { constants, createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { GrpcClient } from "../../../../../host/server/api/etcd/grpc-client.js";
import { KVService } from "../../../../../host/server/api/etcd/messages.js";
import { Code } from "../../../../../host/server/grpc/status.js";

test("a stream that is reset before its first read fails that read", async () => {
  const server = createServer().on("stream", (stream) =>
    stream.on("error", () => undefined).close(constants.NGHTTP2_INTERNAL_ERROR),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const client = new GrpcClient(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => client.close());
  const failure = { code: Code.UNAVAILABLE, message: expect.stringContaining("NGHTTP2_INTERNAL_ERROR") };
  const unread = client.open(KVService, "Range");
  // The resets arrive in order.
  await expect(client.call(KVService, "Range", {})).rejects.toMatchObject(failure);
  await expect(unread[Symbol.asyncIterator]().next()).rejects.toMatchObject(failure);
});
