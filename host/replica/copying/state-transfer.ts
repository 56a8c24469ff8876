/**
 * Copies the present state of a peer, for a member that has the log but cannot derive the state from it. The copy has only committed entries, and
 * may be ahead of this member's log: the interpreter skips the entries that it covers.
 *
 * The receiver pulls the pieces of a snapshot by number. The sender keeps the last piece, so a request may be lost or repeated.
 */

import { sleep } from "../../base/runtime.js";
import { ByteReader } from "../../machine/byte-stream.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import { serve } from "../../member/context.js";
import { describeReceived, SnapshotProgress } from "../../node/snapshot/progress.js";
import type { NodeId } from "../../traits/transport.js";
import { PeerRequestError, RequestKind } from "../../transport/requests/peer-requests.js";
import { isResyncSource, type ProgramContext } from "../context.js";

const PIECE_BYTES = 256 << 10;
/** Election timeouts without a message after which either side gives a transfer up. */
const MAX_SILENCE = 4;

interface Request {
  readonly transfer: number;
  readonly piece: number;
  /** The state must have this entry. */
  readonly index: number;
}

/** With "pending" the same request is repeated, and with "later" the whole transfer. */
type Response = Uint8Array | "end" | "pending" | "later" | "never";

interface Outgoing {
  readonly transfer: number;
  readonly pieces: AsyncGenerator<Uint8Array>;
  piece: number;
  response: Promise<Response>;
  cancelExpiry(): void;
}

export class StateTransfer {
  readonly #context: ProgramContext;
  readonly #outgoing = new Map<NodeId, Outgoing>();

  constructor(context: ProgramContext) {
    this.#context = context;
  }

  /** From now on, this member responds to the requests of its peers. */
  open(): void {
    const context = this.#context;
    serve<Request, Response>(context, RequestKind.STATE, (request, from) => this.#respond(request, from));
    context.signal.addEventListener("abort", () => {
      for (const peer of this.#outgoing.keys()) this.#drop(peer);
    });
  }

  /**
   * Replaces the state by one that has an entry. Call it from the machine's queue.
   * @returns false if no peer will ever have one, or the replica stops
   */
  async receive(index: number): Promise<boolean> {
    const { heartbeat, node, peers, runtime, signal } = this.#context;
    for (let isPossible = true; isPossible && !signal.aborted; await sleep(runtime, heartbeat, signal)) {
      const { leader } = node.status;
      isPossible = false;
      // A member that joins knows its leader before it knows the members.
      for (const peer of new Set(leader === 0 || node.isLeader ? peers() : [leader, ...peers()])) {
        const ending = await this.#receiveFrom(peer, index);
        if (ending === "end") return true;
        isPossible ||= ending !== "never";
      }
    }
    return false;
  }

  /** Like {@link receive}, with one attempt at one peer. */
  async receiveOnce(peer: NodeId, index: number): Promise<boolean> {
    return (await this.#receiveFrom(peer, index)) === "end";
  }

  async #receiveFrom(peer: NodeId, index: number): Promise<Response> {
    const { id, notice, runtime } = this.#context;
    const transfer = runtime.random();
    const progress = new SnapshotProgress({ id, notice, now: () => runtime.now() });
    let bytes = 0;
    const onResponse = (response: Response) => {
      if (typeof response !== "string") bytes += response.length;
      progress.report(`copying the state of member ${peer}: ${describeReceived(bytes)}`);
    };
    const fetch = (piece: number) => this.#fetch(peer, { transfer, piece, index }, onResponse);
    let failure: Response | undefined;
    async function* pieces(): AsyncGenerator<Uint8Array> {
      for (let piece = 0; failure === undefined; piece++) {
        const response = await fetch(piece);
        if (response === "end") return;
        if (typeof response === "string") failure = response;
        else yield response;
      }
      throw new Error(`member ${peer} has not sent its whole state`);
    }
    try {
      const reader = new ByteReader(pieces());
      await this.#context.interpreter.adopt(await reader.value(), reader.rest());
    } catch (error) {
      if (failure === undefined) throw error;
    }
    return failure ?? "end";
  }

  async #fetch(peer: NodeId, request: Request, onResponse: (response: Response) => void): Promise<Response> {
    const { electionTimeout: timeout, node, signal } = this.#context;
    for (let silence = 0; silence < MAX_SILENCE && !signal.aborted; ) {
      try {
        const bytes = await node.requests.request(peer, RequestKind.STATE, encodeData(request), { timeout });
        const response = decodeData(bytes) as Response;
        onResponse(response);
        if (response !== "pending") return response;
        silence = 0;
      } catch (error) {
        if (error instanceof PeerRequestError && error.reason === "unsupported") return "never";
        silence++;
      }
    }
    return "later";
  }

  async #respond({ index, piece, transfer }: Request, from: NodeId): Promise<Response> {
    const { electionTimeout, id, interpreter, node, queue, record, runtime, signal, standing } = this.#context;
    const { sendsState } = standing();
    if (sendsState !== "now") return sendsState;
    if (interpreter.versions.isMigratedEarly) return "never";
    if (isResyncSource(this.#context) && record.facts.resync?.unsaved.includes(id)) return "later";
    if (signal.aborted || node.roles(from) === 0 || interpreter.index < index || interpreter.isAhead) return "later";
    if (piece === 0 && this.#outgoing.get(from)?.transfer !== transfer) {
      // A store gives one snapshot at a time.
      if (queue.isStreaming) return "later";
      this.#drop(from);
      const pieces = cut(queue.snapshotStream());
      this.#outgoing.set(from, { transfer, pieces, piece, response: nextOf(pieces), cancelExpiry: () => undefined });
    }
    const outgoing = this.#outgoing.get(from);
    if (outgoing?.transfer !== transfer || piece < outgoing.piece) return "later";
    if (piece > outgoing.piece) [outgoing.piece, outgoing.response] = [piece, nextOf(outgoing.pieces)];
    outgoing.cancelExpiry();
    outgoing.cancelExpiry = runtime.after(MAX_SILENCE * electionTimeout, () => this.#drop(from));
    return new Promise((resolve) => {
      const cancel = runtime.after(electionTimeout / 2, () => resolve("pending"));
      void outgoing.response.then(resolve).then(cancel);
    });
  }

  #drop(peer: NodeId): void {
    const outgoing = this.#outgoing.get(peer);
    this.#outgoing.delete(peer);
    outgoing?.cancelExpiry();
    outgoing?.pieces.return(undefined).catch(() => undefined);
  }
}

function nextOf(pieces: AsyncGenerator<Uint8Array>): Promise<Response> {
  return pieces.next().then(
    (next) => (next.done === true ? "end" : next.value),
    () => "never",
  );
}

async function* cut(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const piece of stream) {
    for (let at = 0; at < piece.length; at += PIECE_BYTES) yield piece.subarray(at, at + PIECE_BYTES);
  }
}
