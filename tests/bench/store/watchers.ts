/**
 * Many watchers of one range over gRPC, in a process of their own. It writes the first key again and again, each time when the event has
 * reached all. Messages are counted, not decoded: real clients would do that on their own machines.
 *
 * Arguments: the URL, the first key, the end of the range, and the number of watchers. It says when it is ready, begins when it is told
 * to, and says how long the events took.
 */

import { once } from "node:events";
import { connect } from "node:http2";
import { GrpcClient } from "../../../host/server/api/etcd/grpc-client.js";
import { KVService, WatchService } from "../../../host/server/api/etcd/messages.js";
import { frameOf } from "../../../host/server/grpc/frames.js";

/** Some of them meet a write that takes the disk long. */
const EVENTS = 500;
/** Clients of etcd put all watches of a program on one stream. Each stream has its own connection. */
const WATCHES_PER_STREAM = 100;
const HEAD_BYTES = 5;
const VALUE = new Uint8Array(100);

const [url = "", first = "", end = "", count = ""] = process.argv.slice(2);
const [key, rangeEnd, watchers] = [Buffer.from(first), Buffer.from(end), Number(count)];

/** Told how many messages have arrived together. */
let onMessages: (messages: number) => void = () => undefined;

/** Resolves when there was a message for each slot, which gets the ms from now to its arrival. */
function arrivals(delays: Float64Array): Promise<void> {
  const begun = performance.now();
  let arrived = 0;
  return new Promise((resolve) => {
    onMessages = (messages) => {
      delays.fill(performance.now() - begun, arrived, arrived + messages);
      arrived += messages;
      if (arrived > delays.length) throw new Error("there are more messages than watches");
      if (arrived === delays.length) resolve();
    };
  });
}

/** Beyond the bytes if the frame is not complete. A FrameReader would take longer than the node does. */
function endOfFrame(bytes: Buffer, at: number): number {
  return at + HEAD_BYTES + (at + HEAD_BYTES <= bytes.length ? bytes.readUInt32BE(at + 1) : 0);
}

/** @returns a function that disconnects */
async function watch(watches: number): Promise<() => void> {
  const session = connect(url);
  const stream = session.request({
    ":method": "POST",
    ":path": `/${WatchService.typeName}/Watch`,
    "content-type": "application/grpc",
    te: "trailers",
  });
  let isOver = false;
  let rest = Buffer.alloc(0);
  stream.on("data", (piece: Buffer) => {
    const bytes = Buffer.concat([rest, piece]);
    let [at, messages] = [0, 0];
    for (; endOfFrame(bytes, at) <= bytes.length; at = endOfFrame(bytes, at)) messages++;
    rest = bytes.subarray(at);
    onMessages(messages);
  });
  stream.on("close", () => {
    if (!isOver) throw new Error("a stream of watches has ended");
  });
  for (let i = 0; i < watches; i++)
    stream.write(frameOf(WatchService.method.watch.input, { createRequest: { key, rangeEnd } }));
  await arrivals(new Float64Array(watches));
  return () => {
    isOver = true;
    session.destroy();
  };
}

process.send?.("ready");
await once(process, "message");
// Clients come and go one after the other.
const clients: (() => void)[] = [];
for (let left = watchers; left > 0; left -= WATCHES_PER_STREAM)
  clients.push(await watch(Math.min(left, WATCHES_PER_STREAM)));
const writer = new GrpcClient(url);
const delays = new Float64Array(EVENTS * watchers);
for (let at = 0; at < delays.length; at += watchers) {
  await Promise.all([
    arrivals(delays.subarray(at, at + watchers)),
    writer.call(KVService, "Put", { key, value: VALUE }),
  ]);
}
for (const disconnect of clients) {
  disconnect();
  await writer.call(KVService, "Range", { key });
}
delays.sort();
const [p50, p99] = [0.5, 0.99].map((part) => delays[Math.floor(delays.length * part)]?.toFixed(1));
process.send?.(`p50 ${p50} ms, p99 ${p99} ms from the put to the event`, () => process.exit());
