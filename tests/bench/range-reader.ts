/**
 * Reads a range over gRPC in a process of its own, as a client far away would. A thread of the measured process would change its garbage
 * collector: V8 sets options anew for each thread.
 *
 * Arguments: the URL, the first key, the end of the range, and a {@link Way}. It says when it is ready, and begins when it is told to.
 */

import { once } from "node:events";
import { connect } from "node:http2";
import { KVService, WatchService } from "../../host/server/api/etcd/messages.js";
import { frameOf } from "../../host/server/net/grpc/frames.js";
import type { Draft, MessageType } from "../../host/server/net/protobuf/schema.js";

/** The last one deletes the keys, and gets them from a watch. */
export type Way = "range" | "transaction" | "deletion";

const WINDOW = 4 << 20;
const HEAD_BYTES = 5;

const [url = "", key = "", rangeEnd = "", way] = process.argv.slice(2) as [string?, string?, string?, Way?];
const range = { key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
process.send?.("ready");
await once(process, "message");
const session = connect(url, { settings: { initialWindowSize: WINDOW } });
session.once("connect", () => session.setLocalWindowSize(WINDOW));

function open<Request>(path: string, type: MessageType<Request>, request: Draft<Request>) {
  const stream = session.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  stream.end(frameOf(type, request));
  return stream;
}

async function call<Request>(method: string, type: MessageType<Request>, request: Draft<Request>): Promise<void> {
  const [trailers] = await once(open(`/${KVService.name}/${method}`, type, request).resume(), "trailers");
  if (trailers["grpc-status"] !== "0") throw new Error(`${method} failed: ${trailers["grpc-message"]}`);
}

async function watchDeletion(): Promise<void> {
  const createRequest = { ...range, prevKv: true };
  const watch = open(`/${WatchService.name}/Watch`, WatchService.methods.Watch.request, { createRequest });
  const pieces: AsyncIterator<Buffer> = watch[Symbol.asyncIterator]();
  await pieces.next();
  await call("DeleteRange", KVService.methods.DeleteRange.request, range);
  let piece: Buffer = (await pieces.next()).value;
  for (let left = HEAD_BYTES + piece.readUInt32BE(1) - piece.length; left > 0; left -= piece.length) {
    piece = (await pieces.next()).value;
  }
  await pieces.return?.();
}

if (way === "deletion") await watchDeletion();
else if (way === "range") await call("Range", KVService.methods.Range.request, range);
else await call("Txn", KVService.methods.Txn.request, { success: [{ requestRange: range }] });
session.close();
process.disconnect();
