/**
 * The path of entries into the leader's log, from the leader itself or by a peer request.
 *
 *   request    u64 term, then each entry as a u32 length and its bytes
 *   response   u32 number of entries that were appended, from the first on
 *
 * A leader takes entries only in the term that the sender named. So a late request cannot overtake those of a later term.
 */

import { FieldReader, FieldWriter } from "../../base/bytes.js";
import type { MemberRuntime } from "../../member/runtime.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { NodeId } from "../../traits/transport.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
import { isEntry, stamp } from "../state/entry.js";
import type { KeyLimiter } from "./key-limiter.js";

/** The bytes of a forwarding request besides its entries. */
export const REQUEST_OVERHEAD = 8;
export const ENTRY_OVERHEAD = 4;

export class Forwarding {
  /** Set while {@link hold} keeps entries waiting. Resolves when that ends. */
  held: Promise<void> | undefined;
  readonly #keyLimiter: KeyLimiter;
  readonly #node: RaftNode<void>;
  readonly #runtime: MemberRuntime;
  readonly #probeInterval: number;
  readonly stampTime: () => number | undefined;

  /**
   * @param probeInterval the ms after which the leader is asked whether a request was lost
   * @param stampTime the time of day for entries; undefined while the leader takes no commands
   */
  constructor(
    node: RaftNode<void>,
    runtime: MemberRuntime,
    keyLimiter: KeyLimiter,
    probeInterval: number,
    stampTime: () => number | undefined,
  ) {
    this.#keyLimiter = keyLimiter;
    this.stampTime = stampTime;
    this.#node = node;
    this.#runtime = runtime;
    this.#probeInterval = probeInterval;
  }

  /** Starts taking the entries that peers forward. */
  open(): void {
    this.#node.requests.handle(RequestKind.FORWARD, (request, from) =>
      this.held === undefined ? this.#receive(request, from) : this.#receiveLater(new Uint8Array(request), from),
    );
  }

  /**
   * Keeps the entries of all replicas waiting, other than those of {@link propose}.
   * @returns a function that ends the wait
   */
  hold(): () => void {
    let resolve = () => {};
    const held = new Promise<void>((done) => {
      resolve = done;
    });
    this.held = held;
    return () => {
      if (this.held === held) this.held = undefined;
      resolve();
    };
  }

  /**
   * Stamps entries and appends them to this node's log.
   * @returns how many were appended
   */
  append(term: number, entries: readonly Uint8Array[]): number {
    const node = this.#node;
    if (node.term !== term) return 0;
    if (this.held !== undefined) return 0;
    const time = this.stampTime();
    if (time === undefined) return 0;
    const random = () => this.#runtime.random();
    const admitted = this.#keyLimiter.admit(entries, time);
    const refused = entries.findIndex((entry, at) => {
      if (at === admitted) return true;
      stamp(entry, time, random);
      return node.append(entry) !== undefined;
    });
    if (refused < 0) return entries.length;
    this.#keyLimiter.release();
    return refused;
  }

  /** Proposes an entry of the leader itself, also during a hold. A command needs a time from `stampTime`. Resolves when it is committed. */
  propose(entry: Uint8Array, time = this.stampTime() ?? 0): Promise<void> {
    stamp(entry, time, () => this.#runtime.random());
    return this.#node.propose(entry);
  }

  /**
   * Forwards entries to the leader. Resolves with how many it is known to have appended. Never rejects. It waits long
   * for a silent leader, but the caller need not: a new term ends its interest.
   */
  send(leader: NodeId, term: number, entries: readonly Uint8Array[]): Promise<number> {
    const request = new FieldWriter();
    request.u64(term);
    for (const entry of entries) request.value(entry);
    const options = { probeInterval: this.#probeInterval };
    return this.#node.requests.request(leader, RequestKind.FORWARD, request.finish(), options).then(
      (response) => new FieldReader(response).u32(),
      () => 0,
    );
  }

  async #receiveLater(request: Uint8Array, from: NodeId): Promise<Uint8Array> {
    await this.held;
    return this.#receive(request, from);
  }

  #receive(request: Uint8Array, from: NodeId): Uint8Array {
    const reader = new FieldReader(request);
    const term = reader.u64();
    const entries: Uint8Array[] = [];
    while (reader.left > 0 && reader.fault === undefined) entries.push(reader.part());
    if (reader.fault !== undefined || !entries.every(isEntry)) throw new Error("the forwarded entries are malformed");
    const response = new FieldWriter(4);
    // A node that is no member would never see the outcome.
    response.u32(this.#node.roles(from) === 0 ? 0 : this.append(term, entries));
    return response.take();
  }
}
