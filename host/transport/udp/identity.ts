/**
 * The identity of a cluster with boards: 16 bits, which are a tentative or final random number, or 0 for none. Members compare it in
 * their hellos (hello.ts). firmware/node/origin.c explains the four rules by which they agree on it; this file has the same for Node.
 */

import { reasonOf } from "../../base/fs-errors.js";
import { runAfter } from "../../base/next-tick.js";
import { expectKnownOptions } from "../../base/warning.js";
import { Append, Header, MemberRole, MessageFormat, MessageKind } from "../../core/abi.js";
import type { NodeId } from "../../traits/transport.js";

const NONE = 0;
const IS_FINAL = 0x8000;
const VALUE_BITS = 0x7fff;
/** The largest identity. */
export const MAX_BOARD_IDENTITY = IS_FINAL | VALUE_BITS;
/** ms between two checks while the identity is not final and durable. */
const CHECK_MS = 50;

/** The identity on a node's disk. */
export interface BoardIdentityStore {
  /** The last identity that became durable; 0 at first. */
  readonly boardIdentity: number;
  /** Stores the identity, and resolves when it is durable. It is called rarely, and never twice at once. */
  keepBoardIdentity(identity: number): Promise<void>;
}

/** The parts of a `RaftNode` that its cluster's identity depends on. */
export interface BoardIdentityNode {
  readonly status: {
    readonly id: NodeId;
    readonly running: boolean;
    readonly role: string;
    readonly term: number;
    readonly commit: number;
    readonly lastIndex: number;
    readonly snapshotIndex: number;
  };
  members(): readonly { readonly id: NodeId; readonly roles?: number | undefined }[];
}

/** The parts with which a transport keeps the identity of its cluster. */
export interface BoardIdentityOptions {
  /** Returns the node that uses the transport. It is first called when the transport starts. */
  readonly node: () => BoardIdentityNode;
  readonly store: BoardIdentityStore;
  /** Timers and randomness. Default: those of this process. */
  readonly runtime?: { after(ms: number, task: () => void): () => void; random(): number };
}

/** A peer's identity, by its latest hello. */
export interface PeerIdentity {
  /** "keeps-none": its transport has no option `identity`. */
  readonly kind: "keeps-none" | "keeps-identity";
  readonly identity: number;
  readonly term: number;
  readonly isBoard?: boolean;
  readonly isOneOfTwo?: boolean;
}

/** The transport's side of a {@link BoardIdentity}. */
interface Peers {
  /** A peer's identity; undefined if the peer is not known, or is refused. */
  peer(id: NodeId): PeerIdentity | undefined;
  onError(message: string): void;
}

const SYSTEM = { after: runAfter, random: Math.random };

export function isFinal(identity: number): boolean {
  return (identity & IS_FINAL) !== 0;
}

/** The identity as it is shown to people: 0 until it is final. */
export function finalOrNone(identity: number): number {
  return isFinal(identity) ? identity : NONE;
}

/** Draws an identity that needs no agreement, for a cluster that is bootstrapped on one node. */
export function drawFinalIdentity(random: () => number): number {
  return IS_FINAL | drawTentative(random);
}

function drawTentative(random: () => number): number {
  return 1 + Math.floor(random() * VALUE_BITS);
}

/** The kind of a message of the core; undefined for any other. */
export function messageKindOf(message: Uint8Array): number | undefined {
  const magic = (message[Header.magic] ?? 0) | ((message[Header.magic + 1] ?? 0) << 8);
  return magic === MessageFormat.MAGIC ? message[Header.kind] : undefined;
}

/** Whether a leader's message shows that an entry is committed. */
function showsCommit(message: DataView): boolean {
  if (message.getUint8(Header.kind) === MessageKind.INSTALL_SNAPSHOT) return true;
  return message.byteLength >= MessageFormat.APPEND && message.getBigUint64(Header.size + Append.commit, true) > 0n;
}

export class BoardIdentity {
  readonly #node: () => BoardIdentityNode;
  readonly #store: BoardIdentityStore;
  readonly #runtime: NonNullable<BoardIdentityOptions["runtime"]>;
  readonly #peers: Peers;
  #isRunning = false;
  /** The identity that the store has or is about to get; undefined until the node has restored its log. */
  #identity: number | undefined;
  #isWriting = false;
  #write: Promise<void> = Promise.resolve();
  #hold: { readonly promise: Promise<void>; readonly release: () => void } | undefined;
  #cancel: () => void = () => undefined;

  constructor(options: BoardIdentityOptions, peers: Peers) {
    expectKnownOptions("identity", options, ["node", "store", "runtime"]);
    const { node, runtime = SYSTEM, store } = options;
    this.#node = node;
    this.#store = store;
    this.#runtime = runtime;
    this.#peers = peers;
  }

  start(): void {
    this.#isRunning = true;
    this.#poll();
  }

  /** Resolves when no write is in flight. */
  stop(): Promise<void> {
    this.#isRunning = false;
    this.#cancel();
    this.#release();
    return this.#write;
  }

  /** A promise that commands wait for while this node leads and its identity is not final and durable. */
  get commandHold(): Promise<void> | undefined {
    if (this.#hold === undefined && this.#holdsCommands()) {
      let release: () => void = () => undefined;
      const promise = new Promise<void>((resolve) => {
        release = resolve;
      });
      this.#hold = { promise, release };
    }
    return this.#hold?.promise;
  }

  /** The identity, final or not. */
  get current(): number {
    this.#advance();
    return this.#identity ?? this.#store.boardIdentity;
  }

  /** Whether this node has a log, and its cluster has two voters. Then it has every committed entry. */
  get isOneOfTwo(): boolean {
    const node = this.#node();
    if (!node.status.running || node.status.lastIndex === 0) return false;
    return node.members().filter(({ roles = 0 }) => (roles & MemberRole.LEARNER) === 0).length === 2;
  }

  /** The contents of this node's hello; undefined while a power cut could take them back. */
  shown(): { readonly identity: number; readonly term: number } | undefined {
    const identity = this.current;
    return this.#isDurable() ? { identity, term: this.#node().status.term } : undefined;
  }

  /** Whether a peer's hello has this node's identity and, unless that is final, its term. */
  isShared(peer: PeerIdentity): boolean {
    const own = this.#identity ?? NONE;
    return peer.identity === own && (isFinal(own) || peer.term === this.#node().status.term);
  }

  /**
   * Whether to accept a peer's message. "outdated": its last hello does not allow that. "wait": not until the leader's
   * identity is durable here.
   */
  admit(peer: PeerIdentity, message: Uint8Array): "admitted" | "outdated" | "wait" {
    const own = this.current;
    const kind = messageKindOf(message);
    const isFromLeader = kind === MessageKind.APPEND || kind === MessageKind.INSTALL_SNAPSHOT;
    if (kind === MessageKind.VOTE_REQUEST && peer.isBoard && !this.#mayVoteForBoard(peer)) return "outdated";
    if (isFinal(own)) {
      // A node with another tentative identity may be a member that has missed the bootstrap. It can follow, but never lead.
      const claimsLead = isFromLeader || kind === MessageKind.VOTE_REQUEST;
      if (claimsLead && peer.identity !== NONE && ((own ^ peer.identity) & VALUE_BITS) !== 0) return "outdated";
    } else if (isFromLeader) {
      if (this.#identity === undefined) return "wait";
      const view = new DataView(message.buffer, message.byteOffset, message.length);
      const term = Number(view.getBigUint64(Header.term, true));
      if (term < this.#node().status.term) return "admitted";
      if (peer.kind === "keeps-identity" && peer.term !== term) return "outdated";
      // One write at a time: a former leader's must not overtake its successor's.
      if (!this.#isDurable()) return "wait";
      this.#set(peer.identity !== NONE && showsCommit(view) ? IS_FINAL | peer.identity : peer.identity);
    }
    return !isFromLeader || this.current === this.#store.boardIdentity ? "admitted" : "wait";
  }

  /**
   * Whether this node may start an election. Not with an empty log beside a member with a final identity: it could win
   * only with the votes of other erased members.
   */
  mayCampaign(): boolean {
    return this.#node().status.lastIndex !== 0 || !this.#members().some((peer) => isFinal(peer?.identity ?? NONE));
  }

  /** A board keeps no storage ids that would show a lost directory, so the boards' own rule decides. */
  #mayVoteForBoard(candidate: PeerIdentity): boolean {
    const node = this.#node();
    if (node.status.lastIndex !== 0 || candidate.isOneOfTwo) return true;
    if (node.members().length === 0 && node.status.term !== 0) return true;
    return [candidate, ...this.#members()].every((peer) => peer !== undefined && !isFinal(peer.identity));
  }

  #holdsCommands(): boolean {
    if (!this.#isRunning || isFinal(this.#store.boardIdentity)) return false;
    return this.current !== NONE && this.#node().status.role === "LEADER";
  }

  #release(): void {
    this.#hold?.release();
    this.#hold = undefined;
  }

  /** Whether the store has the number, final or not. */
  #isDurable(): boolean {
    const stored = this.#store.boardIdentity;
    if (this.#identity === undefined) return isFinal(stored);
    return ((stored ^ this.#identity) & VALUE_BITS) === 0;
  }

  /** Advances and saves the identity on a timer, because a node without peers sends and receives nothing. */
  #poll(): void {
    this.#advance();
    this.#save();
    if (!this.#holdsCommands()) this.#release();
    if (!isFinal(this.#store.boardIdentity)) this.#cancel = this.#runtime.after(CHECK_MS, () => this.#poll());
  }

  #advance(): void {
    if (isFinal(this.#identity ?? NONE)) return;
    const node = this.#node();
    const { commit, lastIndex, role, running, snapshotIndex } = node.status;
    if (!running) return;
    const random = () => this.#runtime.random();
    if (this.#identity === undefined) {
      const stored = this.#store.boardIdentity;
      // A transport without identities may have filled the log since.
      if (snapshotIndex > 0) this.#set(finalOrNone(stored));
      else this.#set(stored === NONE && lastIndex === 0 && node.members().length > 0 ? drawTentative(random) : stored);
    }
    if (commit === 0) return;
    if (this.#identity !== NONE) this.#set(IS_FINAL | (this.#identity ?? NONE));
    else if (role === "LEADER") {
      this.#set(this.#identityOfMembers() || (this.#membersLackIdentity() ? drawFinalIdentity(random) : NONE));
    }
  }

  /** The hellos of the other members. */
  #members(): (PeerIdentity | undefined)[] {
    const node = this.#node();
    const own = node.status.id;
    return node.members().flatMap(({ id }) => (id === own ? [] : [this.#peers.peer(id)]));
  }

  /** The final identity of a member. One of an earlier term may have been lost since. */
  #identityOfMembers(): number {
    const { term } = this.#node().status;
    const counts = (peer: PeerIdentity) => peer.kind !== "keeps-identity" || peer.term === term;
    return (
      this.#members().find((peer) => peer !== undefined && isFinal(peer.identity) && counts(peer))?.identity ?? NONE
    );
  }

  /** Whether all other members have shown in this term that they have no identity. */
  #membersLackIdentity(): boolean {
    return this.#members().every(
      (peer) => peer?.kind === "keeps-none" || (peer?.kind === "keeps-identity" && this.isShared(peer)),
    );
  }

  #set(identity: number): void {
    if (identity === this.#identity) return;
    this.#identity = identity;
    this.#save();
  }

  /** Writes the identity to the store if it has changed. The timer repeats a write that has failed. */
  #save(): void {
    const store = this.#store;
    const identity = this.#identity;
    if (this.#isWriting || !this.#isRunning || identity === undefined || identity === store.boardIdentity) return;
    this.#isWriting = true;
    this.#write = store.keepBoardIdentity(identity).then(
      () => {
        this.#isWriting = false;
        this.#save();
        if (!this.#holdsCommands()) this.#release();
      },
      (error: unknown) => {
        this.#isWriting = false;
        this.#release();
        this.#peers.onError(
          `the cluster's identity cannot be saved, so this node takes no entries: ${reasonOf(error)}`,
        );
      },
    );
  }
}
