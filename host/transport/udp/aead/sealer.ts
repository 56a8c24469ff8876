/**
 * The AEAD layer of a node: it seals its datagrams and opens those of others (format.ts). A sender without a session
 * requests one. The newest message waits for it, and earlier ones are lost, as datagrams may be. A session that a peer
 * requested counts only after a message has arrived over it, which proves that the peer is there now.
 */

import { randomBytes } from "node:crypto";
import type { NodeId } from "../../../traits/transport.js";
import {
  decodeHandshake,
  encodeHandshake,
  expectCipher,
  type Handshake,
  KIND,
  messageHead,
  openMessage,
  RANDOM_BYTES,
  sealedKind,
  sealMessage,
  sessionKeys,
} from "./format.js";
import type { ClusterKey, KeySource } from "./keys.js";
import { ReplayWindow } from "./replay-window.js";

export interface SealerOptions {
  readonly id: NodeId;
  readonly cluster: bigint;
  readonly keys: KeySource;
  /** A monotonic clock in ms. */
  readonly now: () => number;
  readonly random?: (length: number) => Uint8Array;
}

/** The result of opening a datagram. */
export type Opened =
  | {
      readonly kind: "message";
      readonly from: NodeId;
      readonly message: Uint8Array;
      readonly reply: Uint8Array | undefined;
    }
  /** A handshake. Its `reply`, if there is one, goes back to where the datagram came from. */
  | {
      readonly kind: "handshake";
      readonly reply: Uint8Array | undefined;
      /** The sender; omitted if the datagram may be a replay. */
      readonly from?: NodeId;
      /** Whether the datagram responds to a challenge that this node has just sent. */
      readonly isAgreement?: boolean;
    }
  /** A message of a session that this node does not know. A new session may be requested from its source. */
  | { readonly kind: "unknown" }
  | { readonly kind: "refused"; readonly reason: string };

interface Session {
  readonly id: number;
  readonly peer: NodeId;
  /** The cluster key under which the session was agreed. */
  readonly under: ClusterKey;
  readonly sendsWith: Uint8Array;
  readonly receivesWith: Uint8Array;
  readonly received: ReplayWindow;
  sent: number;
  /** Whether the peer is known to be live in this session: it sent a message over it, or agreed to it. */
  proven: boolean;
}

interface Peer {
  /** The sessions with the peer, newest last. */
  readonly sessions: Session[];
  /** The session over which messages are sent. */
  current: Session | undefined;
  /** This node's pending request for a session: since when, and when it was last sent. */
  request: { readonly random: Uint8Array; readonly key: ClusterKey; readonly since: number; at: number } | undefined;
  /** The requests for a session since the last response. The keys are tried in rotation. */
  attempts: number;
  /** The last agreement: a repeated request gets the same response. */
  agreed: { readonly challenge: Uint8Array; readonly reply: Uint8Array } | undefined;
  waiting: Uint8Array | undefined;
}

/** ms from one request for a session to the next. */
const REQUEST_INTERVAL_MS = 100;
/** ms for which a request stays the same, so that a slow response still fits it. Then the next key is tried. */
const REQUEST_LIFETIME_MS = 1000;
/** The sessions kept per peer: one in use, one that replaces it, and one that both sides began at once. */
const MAX_SESSIONS = 3;
const NOTHING = new Uint8Array(0);
const IGNORED: Opened = { kind: "handshake", reply: undefined };

export class Sealer {
  readonly #options: SealerOptions;
  readonly #random: (length: number) => Uint8Array;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #sessions = new Map<number, Session>();
  #keys: readonly ClusterKey[];

  constructor(options: SealerOptions) {
    expectCipher();
    this.#options = options;
    this.#random = options.random ?? randomBytes;
    this.#keys = options.keys.current;
  }

  /** The datagram for a peer: the encrypted message, or a request for a session. Undefined while one is pending. */
  seal(to: NodeId, message: Uint8Array): Uint8Array | undefined {
    this.#lookForKeys();
    const peer = this.#peerOf(to);
    if (peer.current !== undefined) return seal(peer.current, message);
    peer.waiting = message.slice();
    return this.requestSession(to);
  }

  /** Whether there is a session with a peer, so that messages to it can be encrypted at once. */
  hasSession(peer: NodeId): boolean {
    return this.#peers.get(peer)?.current !== undefined;
  }

  /** A request for a session; undefined if there was one just now. */
  requestSession(to: NodeId): Uint8Array | undefined {
    const { request } = this.#peerOf(to);
    const isRecent = request !== undefined && this.#options.now() - request.at < REQUEST_INTERVAL_MS;
    return isRecent ? undefined : this.challenge(to);
  }

  /** A request for a session now, for a peer that may have another address. */
  challenge(to: NodeId): Uint8Array {
    const { cluster, id, now } = this.#options;
    const peer = this.#peerOf(to);
    const at = now();
    if (peer.request === undefined || at - peer.request.since >= REQUEST_LIFETIME_MS) {
      const key = this.#keys[peer.attempts % this.#keys.length];
      if (key === undefined) throw new Error("a cluster that seals has a key");
      peer.attempts += 1;
      peer.request = { random: this.#random(RANDOM_BYTES), key, since: at, at };
    }
    peer.request.at = at;
    const { key, random: challenge } = peer.request;
    const agreed = new Uint8Array(RANDOM_BYTES);
    return encodeHandshake(cluster, { kind: KIND.request, key, sender: id, receiver: to, challenge, agreed });
  }

  open(datagram: Uint8Array): Opened {
    this.#lookForKeys();
    const kind = sealedKind(datagram);
    if (kind === KIND.message) return this.#openMessage(datagram);
    if (kind !== KIND.request && kind !== KIND.agree) return refused("it is of no known kind");
    const { cluster, id } = this.#options;
    const handshake = decodeHandshake(cluster, this.#keys, datagram);
    if (typeof handshake === "string") return refused(handshake);
    const { receiver, sender } = handshake;
    // A member's search for another one, or a request to the former owner of this address.
    if (receiver !== id) return IGNORED;
    if (sender === id) return refused(`it is from node ${sender} to itself`);
    return kind === KIND.request ? this.#agree(handshake) : this.#agreed(handshake);
  }

  #openMessage(datagram: Uint8Array): Opened {
    const { number, session: id } = messageHead(datagram);
    const session = this.#sessions.get(id);
    if (session === undefined) return { kind: "unknown" };
    if (!session.received.mayBeNew(number)) return refused("it has come before");
    const message = openMessage(session.receivesWith, datagram);
    if (message === undefined) return refused("it is forged, or damaged");
    session.received.note(number);
    const peer = this.#peerOf(session.peer);
    let reply: Uint8Array | undefined;
    // The first one proves that the other side is there now: what was recorded earlier fits no session.
    if (!session.proven) reply = this.#begin(peer, session);
    return message.length === 0
      ? { kind: "handshake", reply, from: session.peer }
      : { kind: "message", from: session.peer, message, reply };
  }

  /** Responds to a peer's request for a session. */
  #agree({ challenge, key, sender }: Handshake): Opened {
    const { cluster, id } = this.#options;
    const peer = this.#peerOf(sender);
    if (peer.agreed !== undefined && Buffer.compare(peer.agreed.challenge, challenge) === 0) {
      return { kind: "handshake", reply: peer.agreed.reply };
    }
    const response = { key, sender: id, receiver: sender, challenge, agreed: this.#random(RANDOM_BYTES) };
    const { initiator, id: session, other } = sessionKeys(cluster, response);
    // One that is not proven gives way to the next: requests that were recorded drive out no session in use.
    const unproven = peer.sessions.find(({ proven }) => !proven);
    if (unproven !== undefined) this.#drop(peer, unproven);
    this.#add(peer, { id: session, peer: sender, under: key, sendsWith: other, receivesWith: initiator });
    const reply = encodeHandshake(cluster, { ...response, kind: KIND.agree });
    peer.agreed = { challenge, reply };
    return { kind: "handshake", reply };
  }

  /** Handles a peer's agreement to this node's request for a session. */
  #agreed(handshake: Handshake): Opened {
    const { challenge, key, sender } = handshake;
    const peer = this.#peerOf(sender);
    // The request has reached the peer on two ways.
    if (peer.request === undefined && peer.current !== undefined) return IGNORED;
    if (peer.request === undefined || Buffer.compare(peer.request.random, challenge) !== 0) {
      return refused("it agrees to what was not asked, or no longer is");
    }
    const { initiator, id, other } = sessionKeys(this.#options.cluster, handshake);
    const session = this.#add(peer, { id, peer: sender, under: key, sendsWith: initiator, receivesWith: other });
    const isAgreement = this.#options.now() - peer.request.at < REQUEST_LIFETIME_MS;
    peer.request = undefined;
    peer.attempts = 0;
    const reply = this.#begin(peer, session) ?? seal(session, NOTHING);
    return { kind: "handshake", reply, from: sender, isAgreement };
  }

  /**
   * Makes a session the one over which messages are sent.
   * @returns the message that waited for it, encrypted
   */
  #begin(peer: Peer, session: Session): Uint8Array | undefined {
    session.proven = true;
    peer.current = session;
    const { waiting } = peer;
    peer.waiting = undefined;
    return waiting === undefined ? undefined : seal(session, waiting);
  }

  #add(peer: Peer, keys: Omit<Session, "received" | "sent" | "proven">): Session {
    const oldest = peer.sessions.find((other) => other !== peer.current);
    if (oldest !== undefined && peer.sessions.length >= MAX_SESSIONS) this.#drop(peer, oldest);
    const session = { ...keys, received: new ReplayWindow(), sent: 0, proven: false };
    peer.sessions.push(session);
    this.#sessions.set(session.id, session);
    return session;
  }

  #drop(peer: Peer, session: Session): void {
    peer.sessions.splice(peer.sessions.indexOf(session), 1);
    this.#sessions.delete(session.id);
    if (peer.current === session) peer.current = undefined;
  }

  /** Checks for changed keys, and ends the sessions whose key was removed. */
  #lookForKeys(): void {
    const { current } = this.#options.keys;
    if (current === this.#keys) return;
    this.#keys = current;
    for (const session of [...this.#sessions.values()]) {
      if (!current.some(({ id }) => id === session.under.id)) this.#drop(this.#peerOf(session.peer), session);
    }
  }

  #peerOf(id: NodeId): Peer {
    const known = this.#peers.get(id);
    if (known !== undefined) return known;
    const peer: Peer = {
      sessions: [],
      current: undefined,
      request: undefined,
      attempts: 0,
      agreed: undefined,
      waiting: undefined,
    };
    this.#peers.set(id, peer);
    return peer;
  }
}

function seal(session: Session, message: Uint8Array): Uint8Array {
  session.sent += 1;
  return sealMessage(session.id, session.sendsWith, session.sent, message);
}

function refused(reason: string): Opened {
  return { kind: "refused", reason };
}
