/**
 * The hellos by which members of a cluster with boards compare their machines and their clusters' identities (firmware/node/hello.c).
 * Older releases send none, and all run the key-value store. So a node with the store admits a peer that keeps sending messages but
 * never responds to a hello.
 *
 *   | u16 identity | u16 digest of the initial ids, 0 from Node | SHA-256 of the machine's name | 1 if the sender keeps an identity |
 */

import { createHash } from "node:crypto";
import { MessageKind } from "../../core/abi.js";
import type { NodeId } from "../../traits/transport.js";
import { BoardIdentity, type BoardIdentityOptions, isFinal, messageKindOf, type PeerIdentity } from "./identity.js";
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  isRpc,
  RpcKind,
  type RpcRequest,
} from "./rpc-format.js";

/** METALRAFT_STORE_NAME of the firmware. */
const STORE_NAME = "kv";
const ORIGIN_BYTES = 4;
/** Without the last byte. */
const HELLO_BYTES = ORIGIN_BYTES + 32;
/** Far more than a board's members: the oldest peer gives way, and is asked for its hello again. */
const MAX_PEERS = 64;
/** The firmware has these five too, with their reasons. */
const LEGACY_AFTER = 4;
const LEGACY_AFTER_IF_FINAL = 16;
const LEGACY_HELLO_INTERVAL = 64;
const SILENT_AFTER = 8;
const REPORT_AFTER = 8;

const FOUNDED_APART =
  "it was founded apart from this node. Stop the one that does not belong here. To use it again, empty its data directory " +
  "or erase its log, and add it under a new id";

const WAITS_FOR_LEADER =
  "this node's log is empty, and another member's is that of a founded cluster: it waits for that cluster's leader. To found a " +
  "new one, empty the data directories and erase the logs of all members";

export interface HellosOptions {
  readonly id: NodeId;
  readonly cluster: bigint;
  readonly machine: string | undefined;
  /** Without it, only machines are compared. */
  readonly identity: BoardIdentityOptions | undefined;
  readonly send: (to: NodeId, message: Uint8Array) => void;
  readonly onRefused: (peer: NodeId | undefined, reason: string) => void;
}

interface Hello extends PeerIdentity {
  readonly hasSameMachine: boolean;
}

interface Peer {
  hello: Hello | undefined;
  /** Messages from the peer that were dropped since its last hello. */
  dropped: number;
  /** Messages to the peer since its last message. */
  sent: number;
}

const LEGACY: Hello = { kind: "legacy", identity: 0, term: 0, hasSameMachine: true };

export class Hellos {
  readonly #options: HellosOptions;
  readonly #machineDigest: Buffer;
  readonly #identity: BoardIdentity | undefined;
  readonly #peers = new Map<NodeId, Peer>();
  #withheldVotes = 0;

  constructor(options: HellosOptions) {
    this.#options = options;
    this.#machineDigest = createHash("sha256")
      .update(options.machine ?? STORE_NAME)
      .digest();
    this.#identity =
      options.identity &&
      new BoardIdentity(options.identity, {
        peer: (id) => {
          const hello = this.#peers.get(id)?.hello;
          return hello?.hasSameMachine === true ? hello : undefined;
        },
        onError: (message) => options.onRefused(undefined, message),
      });
  }

  start(): void {
    this.#identity?.start();
  }

  async stop(): Promise<void> {
    await this.#identity?.stop();
  }

  /** {@link BoardIdentity.commandHold} */
  get commandHold(): Promise<void> | undefined {
    return this.#identity?.commandHold;
  }

  /** Whether a message may go to a peer. Sends a hello ahead of it if one is due. */
  maySend(to: NodeId, message: Uint8Array): boolean {
    const identity = this.#identity;
    const peer = this.#peer(to);
    const { hello } = peer;
    if (messageKindOf(message) === MessageKind.VOTE_REQUEST && identity?.mayCampaign() === false) {
      if (++this.#withheldVotes >= REPORT_AFTER) this.#options.onRefused(undefined, WAITS_FOR_LEADER);
      return this.#drop(to);
    }
    if (hello === undefined ? !this.#runsStore : !this.#matches(to, hello)) return this.#drop(to);
    if (identity === undefined) return true;
    peer.sent += 1;
    const isDue =
      hello?.kind === "legacy"
        ? peer.sent % LEGACY_HELLO_INTERVAL === 0
        : hello === undefined ||
          peer.sent > SILENT_AFTER ||
          (hello.kind === "keeps-identity" && !identity.isShared(hello));
    if (isDue) this.#sendHello(to);
    return true;
  }

  /** Whether a message with a whole header is to be passed on. If its sender's hello is missing, that is asked for. */
  receive(from: NodeId, message: Uint8Array): boolean {
    if (!isRpc(new DataView(message.buffer, message.byteOffset, message.length)))
      return this.#admitsMessage(from, message);
    const request = decodeRequest(message);
    const rpc = request ?? decodeResponse(message);
    if (rpc?.kind !== RpcKind.HELLO) return this.#admitsRpc(from, rpc?.kind);
    this.#takeHello(rpc, request !== undefined);
    return false;
  }

  #takeHello(rpc: RpcRequest, isRequest: boolean): void {
    const { from, payload, term } = rpc;
    if (payload.length < HELLO_BYTES) return;
    const keepsIdentity = payload.length > HELLO_BYTES;
    const identity = new DataView(payload.buffer, payload.byteOffset).getUint16(0, true);
    const peer = this.#peer(from);
    peer.dropped = 0;
    peer.hello = {
      kind: keepsIdentity ? "keeps-identity" : "keeps-none",
      identity: keepsIdentity || isFinal(identity) ? identity : 0,
      term,
      hasSameMachine: this.#machineDigest.equals(payload.subarray(ORIGIN_BYTES, HELLO_BYTES)),
    };
    this.#matches(from, peer.hello);
    const own = isRequest ? this.#own() : undefined;
    if (own !== undefined) this.#options.send(from, encodeResponse(rpc, this.#options.id, own));
  }

  #admitsMessage(from: NodeId, message: Uint8Array): boolean {
    const identity = this.#identity;
    const peer = this.#peer(from);
    const { hello } = peer;
    if (hello !== undefined && !this.#matches(from, hello)) return this.#drop(from);
    if (identity === undefined) return hello !== undefined || this.#runsStore || this.#drop(from);
    if (hello?.kind !== "legacy") peer.sent = 0;
    const verdict = hello === undefined ? "outdated" : identity.admit(hello, message);
    if (verdict !== "outdated") return verdict === "admitted";
    if (!this.#runsStore) return this.#drop(from);
    // A node without an identity has no reason to refuse a stranger with the store, and so elections with older members stay quick.
    const isHarmless = hello === undefined && identity.shown()?.identity === 0;
    if (peer.dropped++ >= (isFinal(identity.current) ? LEGACY_AFTER_IF_FINAL : LEGACY_AFTER)) peer.hello = LEGACY;
    else if (!isHarmless) return this.#drop(from);
    return identity.admit(LEGACY, message) === "admitted";
  }

  #admitsRpc(from: NodeId, kind: number | undefined): boolean {
    const { hello } = this.#peer(from);
    const isAdmitted = hello === undefined ? this.#runsStore && kind !== RpcKind.JOIN : this.#matches(from, hello);
    return isAdmitted || this.#drop(from);
  }

  get #runsStore(): boolean {
    return this.#options.machine === undefined;
  }

  #peer(id: NodeId): Peer {
    const known = this.#peers.get(id);
    if (known !== undefined) return known;
    const [oldest = 0] = this.#peers.keys();
    if (this.#peers.size === MAX_PEERS) this.#peers.delete(oldest);
    const peer = { hello: undefined, dropped: 0, sent: 0 };
    this.#peers.set(id, peer);
    return peer;
  }

  /** Whether a peer belongs here. Reports why not. */
  #matches(id: NodeId, hello: Hello): boolean {
    const { machine = STORE_NAME, onRefused } = this.#options;
    const own = this.#identity?.current ?? 0;
    if (hello.hasSameMachine && (own === hello.identity || !isFinal(own & hello.identity))) return true;
    const reason = hello.hasSameMachine ? FOUNDED_APART : `it runs another machine than this node's, "${machine}"`;
    onRefused(id, `node ${id} is refused: ${reason}`);
    return false;
  }

  /** This node's side of a hello; undefined if it cannot show its identity yet. */
  #own(): { readonly term: number; readonly payload: Uint8Array } | undefined {
    const identity = this.#identity;
    const shown = identity === undefined ? { identity: 0, term: 0 } : identity.shown();
    if (shown === undefined) return undefined;
    const origin = Buffer.alloc(ORIGIN_BYTES);
    origin.writeUInt16LE(shown.identity);
    const keepsIdentity = Buffer.from(identity === undefined ? [] : [1]);
    return { term: shown.term, payload: Buffer.concat([origin, this.#machineDigest, keepsIdentity]) };
  }

  #sendHello(to: NodeId): void {
    const { cluster, id, send } = this.#options;
    const own = this.#own();
    if (own === undefined) return;
    send(to, encodeRequest({ ...own, kind: RpcKind.HELLO, cluster, from: id, to, incarnation: 0, lane: 0, number: 0 }));
  }

  /** Asks a peer for its hello in place of a message. */
  #drop(peer: NodeId): false {
    this.#sendHello(peer);
    return false;
  }
}
