/**
 * The hellos by which members of a cluster with boards compare their machines and their clusters' identities (firmware/node/hello.c).
 * A node takes no message from a peer whose hello it lacks, unless it has nothing to compare: no machine and no identity.
 *
 *   | u16 identity | u16 digest of the initial ids, 0 from Node | SHA-256 of the machine's name | u8 flags |
 *
 * A sender that keeps no identity has no flags.
 * With a `.wasm` machine, | u64 clock | u64 date | follows, and before a switch the SHA-256 of the next machine's name.
 * With a key, that or zeros, and then the member's files (host/boards/deployment/files-format.ts).
 * A board appends the room in its log as a u32, which is too short to be taken for any of these parts.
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
  isFetch,
  isRpc,
  RpcKind,
  type RpcRequest,
} from "./rpc-format.js";
import type { HelloMachine, MachineNames, PeerStanding } from "./udp-options.js";

/** The machine name of the key-value store: METALRAFT_STORE_NAME in the firmware. */
const STORE_NAME = "kv";
const ORIGIN_BYTES = 4;
const DIGEST_BYTES = 32;
/** The length of the shortest hello. */
const HELLO_BYTES = ORIGIN_BYTES + DIGEST_BYTES;
/** Only boards end a hello with the room in their log. */
const HelloFlag = { KEEPS_IDENTITY: 1, IS_SETTLED: 2, ENDS_WITH_ROOM: 4, IS_DATE: 8, IS_ONE_OF_TWO: 16 } as const;
const HelloAt = {
  CLOCK: HELLO_BYTES + 1,
  DATE: HELLO_BYTES + 9,
  NEXT: HELLO_BYTES + 17,
  FILES: HELLO_BYTES + 49,
} as const;
/** The number of peers remembered. Beyond it, the oldest is dropped, and later asked for its hello again. */
const MAX_PEERS = 64;
/** Counts of messages that time the hellos. firmware/node/hello.c has the same three, with their reasons. */
const REFRESH_INTERVAL = 16;
const SILENT_AFTER = 8;
const REPORT_AFTER = 8;

const FOUNDED_APART =
  "it was created apart from this node. Stop the one that does not belong here. To use it again, empty its data " +
  "directory or erase its log, and add it under a new id";

const WAITS_FOR_LEADER =
  "this node's log is empty, and another member's is that of an existing cluster: it waits for that cluster's " +
  "leader. To create a new one, empty the data directories and erase the logs of all members";

export interface HellosOptions {
  readonly id: NodeId;
  readonly cluster: bigint;
  readonly machine: string | HelloMachine | undefined;
  /** The options of the cluster's identity. Without them, hellos compare only machines. */
  readonly identity: BoardIdentityOptions | undefined;
  readonly send: (to: NodeId, message: Uint8Array) => void;
  readonly onRefused: (peer: NodeId | undefined, reason: string) => void;
}

interface Hello extends PeerIdentity {
  /** Digests of the machines' names, in hexadecimal. `next` is empty if there is none. */
  readonly machine: string;
  readonly next: string;
  /** Whether one of the two nodes is fetching the other's machine. */
  readonly isCatchingUp?: boolean | undefined;
}

interface Peer {
  hello: Hello | undefined;
  /** Messages to the peer since its last message. */
  sent: number;
  /** Messages to the peer while its hello needed refreshing. */
  sentToRefresh: number;
}

const sha256 = (name: string) => createHash("sha256").update(name).digest("hex");

function encodeTime(time: number) {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(BigInt.asUintN(64, BigInt(Math.floor(time))));
  return bytes;
}

export class Hellos {
  readonly #options: HellosOptions;
  /** The digests of this node's machines, by name. */
  readonly #digests = new Map<string, string>();
  /** The machine at the start, before any switch. */
  #firstName: string | undefined;
  readonly #identity: BoardIdentity | undefined;
  readonly #peers = new Map<NodeId, Peer>();
  #withheldVotes = 0;

  constructor(options: HellosOptions) {
    this.#options = options;
    this.#identity =
      options.identity &&
      new BoardIdentity(options.identity, {
        peer: (id) => {
          const hello = this.#peers.get(id)?.hello;
          return hello !== undefined && this.#sharesMachine(hello) ? hello : undefined;
        },
        onError: (message) => options.onRefused(undefined, message),
      });
  }

  start(): void {
    this.#firstName = this.#names.name;
    this.#identity?.start();
  }

  async stop(): Promise<void> {
    await this.#identity?.stop();
  }

  /** A promise that commands wait for while this node leads and its identity is not final and durable. */
  get commandHold(): Promise<void> | undefined {
    return this.#identity?.commandHold;
  }

  hasMachine(peer: NodeId, name: string): boolean {
    const hello = this.#peers.get(peer)?.hello;
    return hello !== undefined && [hello.machine, hello.next].includes(this.#digestOf(name));
  }

  /** Whether a message may go to a peer. Sends a hello ahead of it if one is due. */
  maySend(to: NodeId, message: Uint8Array): boolean {
    if (isFetch(message)) return true;
    if (this.#wasmMachine?.withholds?.(message)) return false;
    const identity = this.#identity;
    const peer = this.#peer(to);
    const { hello } = peer;
    if (messageKindOf(message) === MessageKind.VOTE_REQUEST && identity?.mayCampaign() === false) {
      if (++this.#withheldVotes >= REPORT_AFTER) this.#options.onRefused(undefined, WAITS_FOR_LEADER);
      return this.#drop(to);
    }
    if (hello === undefined) {
      if (this.#needsHellos) this.greet(to);
      // The store has no versions, so the peer's verdict on this hello is the one that this node would reach.
      return this.#options.machine === undefined;
    }
    if (!this.#matches(to, hello)) return this.#drop(to);
    if (identity === undefined) return true;
    const isDue = ++peer.sent > SILENT_AFTER || (hello.kind === "keeps-identity" && !identity.isShared(hello));
    const { next } = this.#names;
    const isAwaited = next !== undefined && !this.hasMachine(to, next);
    const needsRefresh = isAwaited || this.#wasmMachine?.isTimeSource();
    if (isDue || (needsRefresh && ++peer.sentToRefresh % REFRESH_INTERVAL === 0)) this.greet(to);
    return true;
  }

  /** Whether a message with a whole header is to be passed on. If its sender's hello is missing, that is asked for. */
  receive(from: NodeId, message: Uint8Array): boolean {
    if (!isRpc(new DataView(message.buffer, message.byteOffset, message.length)))
      return this.#admitsMessage(from, message);
    // A member with an older machine needs the file in order to be admitted.
    if (isFetch(message)) return this.#wasmMachine?.files !== undefined;
    const request = decodeRequest(message);
    const rpc = request ?? decodeResponse(message);
    if (rpc?.kind !== RpcKind.HELLO) return this.#admitsPeer(from);
    this.#takeHello(rpc, request !== undefined);
    return false;
  }

  #takeHello(rpc: RpcRequest, isRequest: boolean): void {
    const { from, payload, term } = rpc;
    if (payload.length < HELLO_BYTES) return;
    const keepsIdentity = payload.length > HELLO_BYTES;
    const view = new DataView(payload.buffer, payload.byteOffset);
    const identity = view.getUint16(0, true);
    const peer = this.#peer(from);
    const files = payload.subarray(HelloAt.FILES);
    const has = (flag: number) => ((payload[HELLO_BYTES] ?? 0) & flag) !== 0;
    peer.hello = {
      kind: keepsIdentity ? "keeps-identity" : "keeps-none",
      identity: keepsIdentity || isFinal(identity) ? identity : 0,
      term,
      isBoard: has(HelloFlag.ENDS_WITH_ROOM),
      isOneOfTwo: has(HelloFlag.IS_ONE_OF_TWO),
      machine: Buffer.from(payload.subarray(ORIGIN_BYTES, HELLO_BYTES)).toString("hex"),
      next: Buffer.from(payload.subarray(HelloAt.NEXT, HelloAt.NEXT + DIGEST_BYTES)).toString("hex"),
      isCatchingUp: this.#wasmMachine?.files?.receive(from, files, this.#standingOf(identity)),
    };
    if (this.#matches(from, peer.hello) && payload.length >= HelloAt.NEXT) {
      const timeAt = (at: number) => Number(view.getBigUint64(at, true));
      this.#wasmMachine?.onTimes(from, {
        clock: timeAt(HelloAt.CLOCK),
        date: timeAt(HelloAt.DATE),
        isSettled: has(HelloFlag.IS_SETTLED),
        isDate: has(HelloFlag.IS_DATE),
      });
    }
    const own = isRequest ? this.#own() : undefined;
    if (own !== undefined) this.#options.send(from, encodeResponse(rpc, this.#options.id, own));
  }

  #standingOf(identity: number): PeerStanding {
    const own = this.#identity?.current ?? 0;
    if (!isFinal(identity)) return "unfounded";
    if (!isFinal(own)) return "founded";
    return own === identity ? "same-cluster" : "foreign";
  }

  #admitsMessage(from: NodeId, message: Uint8Array): boolean {
    if (!this.#admitsPeer(from)) return false;
    const peer = this.#peer(from);
    peer.sent = 0;
    const verdict = (peer.hello && this.#identity?.admit(peer.hello, message)) ?? "admitted";
    return verdict === "outdated" ? this.#drop(from) : verdict === "admitted";
  }

  #admitsPeer(from: NodeId): boolean {
    const { hello } = this.#peer(from);
    return (hello === undefined ? !this.#needsHellos : this.#matches(from, hello)) || this.#drop(from);
  }

  get #needsHellos(): boolean {
    return this.#options.machine !== undefined || this.#identity !== undefined;
  }

  get #wasmMachine(): HelloMachine | undefined {
    const { machine } = this.#options;
    return typeof machine === "object" ? machine : undefined;
  }

  get #names(): MachineNames {
    const { machine = STORE_NAME } = this.#options;
    return typeof machine === "string" ? { name: machine, next: undefined } : machine.names();
  }

  #digestOf(name: string): string {
    const digest = this.#digests.get(name) ?? sha256(name);
    this.#digests.set(name, digest);
    return digest;
  }

  /** Whether a peer runs a compatible machine. A peer before its switch needs a log with that switch, or a snapshot. */
  #sharesMachine(hello: Hello): boolean {
    const { name, next } = this.#names;
    if (hello.machine === this.#digestOf(name) || hello.machine === this.#digestOf(next ?? name)) return true;
    if (hello.next !== this.#digestOf(name)) return false;
    return name !== this.#firstName || (this.#options.identity?.node().status.snapshotIndex ?? 0) > 0;
  }

  #peer(id: NodeId): Peer {
    const known = this.#peers.get(id);
    if (known !== undefined) return known;
    const [oldest = 0] = this.#peers.keys();
    if (this.#peers.size === MAX_PEERS) this.#peers.delete(oldest);
    const peer = { hello: undefined, sent: 0, sentToRefresh: 0 };
    this.#peers.set(id, peer);
    return peer;
  }

  /** Whether a peer's hello fits this node's machine and cluster. If not, it reports why. */
  #matches(id: NodeId, hello: Hello): boolean {
    const sharesMachine = this.#sharesMachine(hello);
    const own = this.#identity?.current ?? 0;
    if (sharesMachine && (own === hello.identity || !isFinal(own & hello.identity))) return true;
    const reason = sharesMachine ? FOUNDED_APART : `it runs another machine than this node's, "${this.#names.name}"`;
    if (!hello.isCatchingUp) this.#options.onRefused(id, `node ${id} is refused: ${reason}`);
    return false;
  }

  /** This node's side of a hello; undefined if it cannot show its identity yet. */
  #own(): { readonly term: number; readonly payload: Uint8Array } | undefined {
    const identity = this.#identity;
    const shown = identity === undefined ? { identity: 0, term: 0 } : identity.shown();
    if (shown === undefined) return undefined;
    const origin = Buffer.alloc(ORIGIN_BYTES);
    origin.writeUInt16LE(shown.identity);
    // Before the names, which it brings up to date.
    const files = this.#wasmMachine?.files?.show();
    const { name, next } = this.#names;
    const parts = [origin, Buffer.from(this.#digestOf(name), "hex")];
    const times = identity && this.#wasmMachine?.times();
    const clockFlags = (times?.isSettled ? HelloFlag.IS_SETTLED : 0) | (times?.isDate ? HelloFlag.IS_DATE : 0);
    const flags = HelloFlag.KEEPS_IDENTITY | clockFlags | (identity?.isOneOfTwo ? HelloFlag.IS_ONE_OF_TWO : 0);
    if (identity !== undefined) parts.push(Buffer.of(flags));
    if (times !== undefined) parts.push(encodeTime(times.clock), encodeTime(times.date));
    if (times !== undefined && next !== undefined) parts.push(Buffer.from(this.#digestOf(next), "hex"));
    const head = Buffer.concat(parts, files && HelloAt.FILES);
    return { term: shown.term, payload: files === undefined ? head : Buffer.concat([head, files]) };
  }

  /** Sends a hello, to which the peer responds with its own. */
  greet(to: NodeId): void {
    const { cluster, id, send } = this.#options;
    const own = this.#own();
    if (own === undefined) return;
    send(to, encodeRequest({ ...own, kind: RpcKind.HELLO, cluster, from: id, to, incarnation: 0, lane: 0, number: 0 }));
  }

  /** Asks a peer for its hello in place of a message. */
  #drop(peer: NodeId): false {
    this.greet(peer);
    return false;
  }
}
