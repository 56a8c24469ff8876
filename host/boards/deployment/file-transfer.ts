/** A machine's file in chunks, by its digest. firmware/node/machine/fetch.h has the protocol. */

import type { NodeId } from "../../traits/transport.js";
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  RpcKind,
  type RpcRequest,
  type RpcResponse,
} from "../../transport/udp/rpc-format.js";
import { identityOf } from "../../wasm-machine/file.js";
import { MAX_FILE_BYTES } from "../../wasm-machine/layout.js";

const CHUNK_BYTES = 1024;
const SHA256_BYTES = 32;
/** The longest file that is fetched: a machine, its previous one, and room for the sections around them. */
const MAX_BYTES = 3 * MAX_FILE_BYTES;
/** ms after which a request is repeated, and the requests without a chunk after which the next peer is asked. */
const REPEAT_MS = 150;
const MAX_UNANSWERED = 3;

export interface FileTransferOptions {
  readonly id: NodeId;
  readonly cluster: bigint;
  readonly send: (to: NodeId, message: Uint8Array) => void;
  /** The peers that may have a file. */
  readonly peers: () => readonly NodeId[];
  /** A file that this member holds. */
  readonly bytesOf: (identity: string) => Uint8Array | undefined;
}

interface Download {
  readonly digest: Buffer;
  readonly onWhole: (bytes: Uint8Array) => void;
  /** The buffer for the file, with the length that the first chunk has stated. */
  bytes: Buffer;
  received: number;
  source: NodeId;
  unanswered: number;
}

export class FileTransfer {
  #download: Download | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly options: FileTransferOptions) {}

  get receivedBytes(): number {
    return this.#download?.received ?? 0;
  }

  /** Asks the peers in turn, until a file with this identity is whole or {@link cancel} is called. */
  fetch(identity: string, source: NodeId, onWhole: (bytes: Uint8Array) => void): void {
    const digest = Buffer.from(identity, "hex");
    this.#download = { digest, onWhole, bytes: Buffer.alloc(0), received: 0, source, unanswered: 0 };
    this.#request(this.#download);
  }

  cancel(): void {
    clearTimeout(this.#timer);
    this.#download = undefined;
  }

  /** Takes a request or a response of the kind FETCH. */
  received(message: Uint8Array): void {
    const [request, response] = [decodeRequest(message), decodeResponse(message)];
    if (request?.payload.length === SHA256_BYTES) this.#serve(request);
    else if (response !== undefined && this.#download !== undefined) this.#take(this.#download, response);
  }

  #serve(request: RpcRequest): void {
    const { bytesOf, id, send } = this.options;
    const bytes = bytesOf(Buffer.from(request.payload).toString("hex")) ?? new Uint8Array(0);
    const payload = bytes.subarray(request.number, request.number + CHUNK_BYTES);
    send(request.from, encodeResponse(request, id, { index: bytes.length, payload }));
  }

  #request(download: Download): void {
    const { cluster, id: from, peers, send } = this.options;
    const known = peers();
    if (download.unanswered >= MAX_UNANSWERED || !known.includes(download.source)) {
      download.source = known[(known.indexOf(download.source) + 1) % known.length] ?? 0;
      download.unanswered = 0;
    }
    download.unanswered++;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#request(download), REPEAT_MS).unref();
    const { digest: payload, received: number, source: to } = download;
    const head = { cluster, from, to, term: 0, incarnation: payload.readUInt32LE(), lane: 0, number };
    if (to !== 0) send(to, encodeRequest({ ...head, kind: RpcKind.FETCH, payload }));
  }

  #take(download: Download, { from, incarnation, index: length, number, payload }: RpcResponse): void {
    if (incarnation !== download.digest.readUInt32LE() || number !== download.received) return;
    if (length === 0 || length > MAX_BYTES) {
      if (from === download.source) download.unanswered = MAX_UNANSWERED;
      return;
    }
    // Two builds of one machine may differ in sections that are no part of its identity.
    if (length !== download.bytes.length) Object.assign(download, { bytes: Buffer.alloc(length), received: 0 });
    if (number !== download.received || payload.length === 0 || number + payload.length > length) return;
    download.bytes.set(payload, number);
    download.received += payload.length;
    download.unanswered = 0;
    if (download.received < length) this.#request(download);
    else if (identityOf(download.bytes) !== download.digest.toString("hex"))
      Object.assign(download, { received: 0, unanswered: MAX_UNANSWERED });
    else {
      this.cancel();
      download.onWhole(download.bytes);
    }
  }
}
