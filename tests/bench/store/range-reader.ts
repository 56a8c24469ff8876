/**
 * Reads a range over gRPC in a process of its own, as a client far away would. A thread of the measured process would change its garbage
 * collector: V8 sets options anew for each thread.
 *
 * Arguments: the URL, the first key, the end of the range, and a {@link Way}. It says when it is ready, and begins when it is told to.
 */

import { once } from "node:events";
import { connect } from "node:http2";
import type { DescMessage } from "#included/protobuf";
import { KVService, WatchService } from "../../../host/server/api/etcd/messages.js";
import { frameOf } from "../../../host/server/grpc/frames.js";
import type { DraftOf } from "../../../host/server/protobuf/codec.js";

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

function open<Type extends DescMessage>(path: string, type: Type, request: DraftOf<Type>) {
  const stream = session.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  stream.end(frameOf(type, request));
  return stream;
}

async function call<Type extends DescMessage>(method: string, type: Type, request: DraftOf<Type>): Promise<void> {
  const [trailers] = await once(open(`/${KVService.typeName}/${method}`, type, request).resume(), "trailers");
  if (trailers["grpc-status"] !== "0") throw new Error(`${method} failed: ${trailers["grpc-message"]}`);
}

async function watchDeletion(): Promise<void> {
  const createRequest = { ...range, prevKv: true };
  const watch = open(`/${WatchService.typeName}/Watch`, WatchService.method.watch.input, { createRequest });
  const pieces: AsyncIterator<Buffer> = watch[Symbol.asyncIterator]();
  await pieces.next();
  await call("DeleteRange", KVService.method.deleteRange.input, range);
  let piece: Buffer = (await pieces.next()).value;
  for (let left = HEAD_BYTES + piece.readUInt32BE(1) - piece.length; left > 0; left -= piece.length) {
    piece = (await pieces.next()).value;
  }
  await pieces.return?.();
}

if (way === "deletion") await watchDeletion();
else if (way === "range") await call("Range", KVService.method.range.input, range);
else await call("Txn", KVService.method.txn.input, { success: [{ requestRange: range }] });
session.close();
process.disconnect();
