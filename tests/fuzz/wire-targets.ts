/** Fuzz targets for the bytes that arrive from other nodes and from clients. */

import { deepEqual, ok } from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { ResetFilter } from "../../host/port/net/http2/reset-filter.js";
import { TxnRequestSchema } from "../../host/server/api/etcd/generated/kv_pb.js";
import { FrameReader, frameOf } from "../../host/server/grpc/frames.js";
import { RpcError } from "../../host/server/grpc/status.js";
import { DecodeError, decode } from "../../host/server/protobuf/codec.js";
import { decodeJson, encodeJson } from "../../host/server/protobuf/json.js";
import { decodePacket, encodePacket } from "../../host/transport/requests/format.js";
import { encodeFrame, FRAME_KIND, FrameDecoder } from "../../host/transport/tcp/frame.js";
import { checkHello, encodeHello, PROTOCOL_VERSION } from "../../host/transport/tcp/hello.js";
import { decodeDatagram, encodeDatagram } from "../../host/transport/udp/udp-frame.js";
import { accepts, chunksOf, type Target } from "./fuzzer.js";

const MAX_BYTES = 1000;
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");

const OWN = { version: PROTOCOL_VERSION, sender: 1, cluster: 5n, incarnation: 1n, group: 0, id: 1 };
const HELLO = encodeHello({ ...OWN, sender: 2, number: 1n, clusterIdentity: 9n });
const PACKET = encodePacket(
  { ...OWN, id: 2 },
  { type: 1, code: 1, peer: 1, requestId: 3, total: 9, offset: 2, fragment: Buffer.from("part") },
);

/** A TCP stream between nodes reads alike in any chunks. */
export const tcpFrames: Target = {
  samples: () => [
    Buffer.concat([
      encodeFrame(FRAME_KIND.hello, HELLO),
      encodeFrame(FRAME_KIND.ping, Buffer.of()),
      encodeFrame(FRAME_KIND.message, PACKET),
    ]),
  ],
  parse(input, random) {
    const [whole, chunked] = [[input], chunksOf(input, random)].map((chunks) => {
      const frames: string[] = [];
      const decoder = new FrameDecoder(MAX_BYTES, (kind, payload) => frames.push(`${kind} ${hex(payload)}`));
      return { frames, rejection: chunks.map((chunk) => decoder.push(chunk)).at(-1) };
    });
    deepEqual(chunked, whole);
    return whole?.rejection === undefined;
  },
};

/** Datagrams, and the payloads of frames that the hosts read. Raft's own messages are fuzzed in tests/core/fuzz/messages.test.ts. */
export const peerMessages: Target = {
  samples: () => [HELLO, PACKET, encodeDatagram(PACKET)],
  parse(input) {
    const packet = decodePacket(OWN, input);
    const message = decodeDatagram(input, MAX_BYTES);
    ok(
      packet === undefined || packet.offset + packet.fragment.length <= packet.total,
      "a fragment is outside of its payload",
    );
    ok(typeof message === "string" || input.equals(encodeDatagram(message)), "a damaged datagram was accepted");
    return typeof checkHello(OWN, input) !== "string" || packet !== undefined || typeof message !== "string";
  },
};

const key = Buffer.from("key");
const TXN = {
  compare: [{ key, target: 2, result: 1, modRevision: 2n ** 62n }],
  success: [
    { requestPut: { key, value: key, lease: -1n } },
    { requestTxn: { failure: [{ requestRange: { key, limit: 1 } }] } },
  ],
};

/** A gRPC stream reads alike in any chunks, and each message decodes or is refused. */
export const grpc: Target = {
  samples() {
    const plain = frameOf(TxnRequestSchema, TXN);
    const zipped = gzipSync(plain.subarray(5));
    return [plain, Buffer.concat([plain, Buffer.of(1, 0, 0, 0, zipped.length), zipped, plain])];
  },
  async parse(input, random) {
    const read = async (chunks: readonly Buffer[]) => {
      const reader = new FrameReader(MAX_BYTES, true);
      const messages: Uint8Array[] = [];
      const isFramed = await accepts(RpcError, () => {
        for (const chunk of chunks) {
          reader.push(chunk);
          for (let message = reader.next(); message !== undefined; message = reader.next()) messages.push(message);
        }
      });
      return { isWhole: isFramed && reader.held === 0, messages };
    };
    const [whole, chunked] = [await read([input]), await read(chunksOf(input, random))];
    deepEqual([chunked.isWhole, chunked.messages.map(hex)], [whole.isWhole, whole.messages.map(hex)]);
    return (
      (await accepts(DecodeError, () => whole.messages.map((message) => decode(TxnRequestSchema, message)))) &&
      whole.isWhole
    );
  },
};

export const gatewayJson: Target = {
  samples: () =>
    [JSON.stringify(encodeJson(TxnRequestSchema, TXN))]
      .flatMap((text) => [text, text.replace(/"(\d+)"/g, "$1")])
      .map((text) => Buffer.from(text)),
  parse: (input) => accepts(DecodeError, () => decodeJson(TxnRequestSchema, input.toString())),
};

/** The filter in front of Node 20's HTTP/2 takes the same out of any chunks, and nothing but resets. */
export const http2Resets: Target = {
  samples() {
    const frames = ["000001010400000001" + "82", "000004030000000001" + "00000008", "000002000100000001" + "6162"];
    return [Buffer.concat([Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), Buffer.from(frames.join(""), "hex")])];
  },
  parse(input, random) {
    const [whole, chunked] = [[input], chunksOf(input, random)].map((chunks) => {
      const resets: number[] = [];
      const filter = new ResetFilter((id) => resets.push(id));
      return { kept: Buffer.concat(chunks.map((chunk) => filter.filter(chunk))), resets };
    });
    deepEqual(chunked, whole);
    const missing = input.length - (whole?.kept.length ?? 0) - 13 * (whole?.resets.length ?? 0);
    ok(missing < 9, "more than the start of a frame header is missing");
    return missing === 0;
  },
};
