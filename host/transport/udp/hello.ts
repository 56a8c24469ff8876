/**
 * The hellos by which members of a cluster with boards compare their machines (firmware/node/hello.c). This side has no origin, which
 * matches any. Without a machine of its own it runs the key-value store: then it only responds, and also admits peers that send none.
 */

import { createHash } from "node:crypto";
import type { NodeId } from "../../traits/transport.js";
import { encodeRequest, encodeResponse, RpcKind, type RpcRequest } from "./rpc-format.js";

/** METALRAFT_STORE_NAME of the firmware. */
const STORE_NAME = "kv";
const ORIGIN_BYTES = 4;
/** Far more than a board's members: the oldest hello gives way, and is asked for again. */
const MAX_PEERS = 64;

export interface HellosOptions {
  readonly id: NodeId;
  readonly cluster: bigint;
  readonly machine: string | undefined;
  readonly send: (to: NodeId, message: Uint8Array) => void;
  readonly onRefused: (peer: NodeId, reason: string) => void;
}

export class Hellos {
  readonly #options: HellosOptions;
  readonly #payload: Buffer;
  /** Whether each peer runs the same machine. */
  readonly #matches = new Map<NodeId, boolean>();

  constructor(options: HellosOptions) {
    this.#options = options;
    const digest = createHash("sha256")
      .update(options.machine ?? STORE_NAME)
      .digest();
    this.#payload = Buffer.concat([Buffer.alloc(ORIGIN_BYTES), digest]);
  }

  /** Takes a peer's hello, and responds to it if it is a request. */
  receive(hello: RpcRequest, isRequest: boolean): void {
    const { id, machine = STORE_NAME, onRefused, send } = this.#options;
    const matches = this.#payload
      .subarray(ORIGIN_BYTES)
      .equals(hello.payload.subarray(ORIGIN_BYTES, this.#payload.length));
    this.#matches.delete(hello.from);
    this.#matches.set(hello.from, matches);
    const [oldest = 0] = this.#matches.keys();
    if (this.#matches.size > MAX_PEERS) this.#matches.delete(oldest);
    if (!matches)
      onRefused(hello.from, `node ${hello.from} is refused: it runs another machine than this node's, "${machine}"`);
    if (isRequest) send(hello.from, encodeResponse(hello, id, { payload: this.#payload }));
  }

  /**
   * Whether messages may be exchanged with a peer. If not, it is asked for its hello.
   * @param needsHello even with the store
   */
  admits(peer: NodeId, needsHello = false): boolean {
    const { cluster, id, machine, send } = this.#options;
    if (this.#matches.get(peer) ?? (machine === undefined && !needsHello)) return true;
    const hello = {
      kind: RpcKind.HELLO,
      cluster,
      from: id,
      to: peer,
      term: 0,
      incarnation: 0,
      lane: 0,
      number: 0,
      payload: this.#payload,
    };
    send(peer, encodeRequest(hello));
    return false;
  }
}
