/**
 * Copies the present state of a peer, for a member that has the log but cannot derive the state from it. The copy has only committed entries, and
 * may be ahead of this member's log: the interpreter skips the entries that it covers.
 *
 * The receiver pulls the pieces of a snapshot by number. The sender keeps the last piece, so a request may be lost or repeated.
 * Each request leaves the link idle for a round trip, so the receiver asks for many pieces under one number.
 *
 * After a sender's restart, late requests can begin the transfer again with another state. So each response has the
 * checksum of all pieces so far, which the receiver verifies before its store gets them.
 */

import { describeError } from "../../base/fs-errors.js";
import { portableCrc32c } from "../../base/portable-crc32c.js";
import { repeat, sleep } from "../../base/runtime.js";
import { ByteReader } from "../../machine/byte-stream.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import { serve } from "../../member/context.js";
import { describeReceived, SnapshotProgress } from "../../node/snapshot/progress.js";
import type { NodeId } from "../../traits/transport.js";
import { PeerRequestError, RequestKind } from "../../transport/requests/peer-requests.js";
import { LostRequestError } from "../../transport/requests/requester.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import { isResyncSource, type ProgramContext, peersToAsk } from "../context.js";

const PIECE_BYTES = 192 << 10;
/** The limits of a response with many pieces. */
const BATCH_BYTES = 4 << 20;
const BATCH_PIECES = 16_384;
/** Election timeouts without a message after which either side gives a transfer up. */
const MAX_SILENCE = 4;
/**
 * Election timeouts for which the receiver at first keeps a transfer alive while its store reads nothing. The sender's
 * commands may be waiting.
 */
const FIRST_PATIENCE = 30;
/** The number of dropped transfers that the sender remembers for each peer. */
const MAX_DROPPED = 64;

interface Request {
  readonly transfer: number;
  readonly piece: number;
  /** The index of an entry that the state must include. */
  readonly index: number;
  /** Set if the request only keeps the transfer alive. */
  readonly isKeepAlive?: boolean;
}

/** Pieces of a state, or a status. With "pending" the request is repeated, and with "later" the whole transfer. */
type Response = Uint8Array | Uint8Array[] | "end" | "pending" | "later" | "never";

interface Checked {
  readonly response: Response;
  /** The CRC-32C of the transfer's pieces, up to the last one of this response. */
  readonly checksum?: number;
}

interface Outgoing {
  readonly transfer: number;
  readonly pieces: AsyncGenerator<Uint8Array>;
  readonly sent: { checksum: number };
  piece: number;
  response: Promise<Response>;
  cancelExpiry(): void;
}

export class StateTransfer {
  readonly #context: ProgramContext;
  readonly #outgoing = new Map<NodeId, Outgoing>();
  readonly #monitor: PeerMonitor;
  /** By peer, the last dropped transfers. A late request must not begin one again, with the pieces of another state. */
  readonly #dropped = new Map<NodeId, readonly number[]>();
  /** After a failed snapshot, no transfer begins until this time. */
  #pausedUntil = Number.NEGATIVE_INFINITY;
  /** The election timeouts to wait for the store. It doubles when it runs out, so a slow store gets its copy. */
  #patience = FIRST_PATIENCE;

  constructor(context: ProgramContext, monitor: PeerMonitor) {
    this.#context = context;
    this.#monitor = monitor;
  }

  /** Starts responding to peers' requests for this member's state. */
  open(): void {
    const context = this.#context;
    serve<Request, Response | Checked>(context, RequestKind.STATE, (request, from) => this.#respond(request, from));
    context.signal.addEventListener("abort", () => {
      for (const peer of this.#outgoing.keys()) this.#drop(peer);
    });
  }

  /**
   * Replaces the state by a peer's that includes the entry at `index`. Call it from the machine's queue.
   * @returns false if no peer will ever have one, the copy is no longer wanted, or the replica stops
   */
  async receive(index: number, isWanted = () => true): Promise<boolean> {
    const { heartbeat, runtime, signal } = this.#context;
    const progress = this.#progress();
    for (let isPossible = true; isPossible && !signal.aborted; await sleep(runtime, heartbeat, signal)) {
      const { ids, isComplete } = peersToAsk(this.#context);
      isPossible = !isComplete;
      for (const peer of ids) {
        if (!isWanted()) return false;
        const ending = await this.#receiveFrom(peer, index);
        if (ending === "end") return true;
        isPossible ||= ending !== "never";
      }
      progress.report("waiting for a member that can send its state: start the others, and read their notices");
    }
    return false;
  }

  /** Like {@link receive}, with one attempt at one peer. */
  async receiveOnce(peer: NodeId, index: number): Promise<boolean> {
    return (await this.#receiveFrom(peer, index)) === "end";
  }

  #progress(): SnapshotProgress {
    const { id, notice, runtime } = this.#context;
    return new SnapshotProgress({ id, notice, now: () => runtime.now() });
  }

  async #receiveFrom(peer: NodeId, index: number): Promise<Response> {
    const { electionTimeout, interpreter, node, runtime, signal } = this.#context;
    const transfer = runtime.random();
    const progress = this.#progress();
    const patience = this.#patience;
    let piece = 0;
    let bytes = 0;
    /** The election timeouts since the store got its last piece; undefined unless the transfer waits for the store. */
    let idle: number | undefined;
    const report = (more = "") =>
      progress.report(`copying the state of member ${peer}: ${describeReceived(bytes)}${more}`);
    let askedAt = runtime.now();
    let received = 0;
    const fetch = async () => {
      askedAt = runtime.now();
      const { checksum, response } = await this.#fetch(peer, { transfer, piece, index }, report);
      for (const each of typeof response === "string" ? [] : [response].flat())
        received = portableCrc32c(each, received);
      return (checksum ?? received) === received ? response : "later";
    };
    let failure: Response | undefined;
    async function* pieces(): AsyncGenerator<Uint8Array> {
      for (let response = await fetch(); response !== "end"; response = await fetch()) {
        if (typeof response === "string") {
          failure = response;
          throw new Error(`member ${peer} has not sent its whole state`);
        }
        piece++;
        for (const each of Array.isArray(response) ? response : [response]) {
          bytes += each.length;
          idle = 0;
          yield each;
        }
        idle = undefined;
      }
    }
    const keepAlive = () => {
      const request = encodeData({ transfer, piece, index, isKeepAlive: true });
      node.requests.request(peer, RequestKind.STATE, request, { timeout: 0 }).catch(() => undefined);
    };
    const endKeepAlive = repeat(runtime, electionTimeout, () => {
      if (signal.aborted || (idle === undefined && runtime.now() - askedAt < electionTimeout)) return;
      report(idle === undefined ? "" : ", and it waits for restore() of its machine");
      if (idle === undefined || ++idle <= patience) keepAlive();
      else this.#patience = 2 * patience;
    });
    try {
      const reader = new ByteReader(pieces());
      const head = await reader.value();
      // The status brings the cancelled activations that this state has passed over (upgrades/failed-activations.ts).
      if ((await this.#monitor.poll(peer)) === undefined) return "later";
      await interpreter.adopt(head, reader.rest());
    } catch (error) {
      if (failure === undefined) throw error;
    } finally {
      endKeepAlive();
    }
    return failure ?? "end";
  }

  async #fetch(peer: NodeId, request: Request, onResponse: () => void): Promise<Checked> {
    const { electionTimeout, node, signal } = this.#context;
    const options = { probeInterval: electionTimeout, idleTimeout: MAX_SILENCE * electionTimeout };
    for (let silence = 0; silence < MAX_SILENCE && !signal.aborted; ) {
      try {
        const bytes = await node.requests.request(peer, RequestKind.STATE, encodeData(request), options);
        const response = decodeData(bytes) as Response | Checked;
        onResponse();
        if (response !== "pending")
          return typeof response === "object" && "response" in response ? response : { response };
        silence = 0;
      } catch (error) {
        const reason = error instanceof PeerRequestError ? error.reason : undefined;
        if (reason === "timeout" && !(error instanceof LostRequestError)) break;
        silence++;
      }
    }
    return { response: "later" };
  }

  async #respond(request: Request, from: NodeId): Promise<Response | Checked> {
    const { index, isKeepAlive, piece, transfer } = request;
    const { electionTimeout, id, interpreter, node, queue, record, runtime, signal, standing } = this.#context;
    const { sendsState } = standing();
    if (sendsState !== "now") return sendsState;
    if (interpreter.versions.isMigratedEarly) return "never";
    if (isResyncSource(this.#context) && record.facts.resync?.unsaved.includes(id)) return "later";
    if (signal.aborted || node.roles(from) === 0 || interpreter.index < index || interpreter.isAhead) return "later";
    if (piece === 0 && !isKeepAlive && this.#outgoing.get(from)?.transfer !== transfer) {
      // A store gives one snapshot at a time.
      if (queue.isStreaming || runtime.now() < this.#pausedUntil) return "later";
      if (this.#dropped.get(from)?.includes(transfer)) return "later";
      this.#drop(from);
      const sent = { checksum: 0 };
      const pieces = cut(queue.snapshotStream(), sent);
      this.#outgoing.set(from, { transfer, pieces, sent, piece, response: this.#nextOf(pieces), cancelExpiry() {} });
    }
    const outgoing = this.#outgoing.get(from);
    if (outgoing?.transfer !== transfer || piece < outgoing.piece || piece > outgoing.piece + 1) return "later";
    outgoing.cancelExpiry();
    outgoing.cancelExpiry = runtime.after(MAX_SILENCE * electionTimeout, () => this.#drop(from));
    if (isKeepAlive) return "pending";
    if (piece > outgoing.piece) outgoing.response = this.#nextOf(outgoing.pieces, true);
    outgoing.piece = piece;
    return new Promise((resolve) => {
      const cancel = runtime.after(electionTimeout / 2, () => resolve("pending"));
      void outgoing.response.then((response) => resolve({ response, ...outgoing.sent })).then(cancel);
    });
  }

  #drop(peer: NodeId): void {
    const outgoing = this.#outgoing.get(peer);
    if (outgoing === undefined) return;
    this.#outgoing.delete(peer);
    this.#dropped.set(peer, [outgoing.transfer, ...(this.#dropped.get(peer) ?? [])].slice(0, MAX_DROPPED));
    outgoing.cancelExpiry();
    outgoing.pieces.return(undefined).catch(() => undefined);
  }

  async #nextOf(pieces: AsyncGenerator<Uint8Array>, isBatch = false): Promise<Response> {
    const { electionTimeout, id, notices, runtime, signal } = this.#context;
    try {
      const batch: Uint8Array[] = [];
      const deadline = runtime.now() + electionTimeout / 4;
      for (let bytes = 0; bytes < BATCH_BYTES && batch.length < BATCH_PIECES; ) {
        const next = await pieces.next();
        if (next.done === true) break;
        if (!isBatch) return next.value;
        // The store may use its buffer again.
        batch.push(new Uint8Array(next.value));
        bytes += next.value.length;
        if (runtime.now() >= deadline) break;
      }
      return batch.length === 0 ? "end" : batch;
    } catch (error) {
      this.#pausedUntil = runtime.now() + MAX_SILENCE * electionTimeout;
      const message = `member ${id} could not send its state to a peer, which will ask again: ${describeError(error)}`;
      if (!signal.aborted) notices.throttled("transfer", runtime.now(), () => ({ kind: "snapshot-failed", message }));
      return "later";
    }
  }
}

async function* cut(stream: AsyncIterable<Uint8Array>, sent: Outgoing["sent"]): AsyncGenerator<Uint8Array> {
  for await (const whole of stream) {
    for (let at = 0; at < whole.length; at += PIECE_BYTES) {
      const piece = whole.subarray(at, at + PIECE_BYTES);
      sent.checksum = portableCrc32c(piece, sent.checksum);
      yield piece;
    }
  }
}
