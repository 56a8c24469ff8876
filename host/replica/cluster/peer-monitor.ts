/**
 * Members tell each other about their programs: at their start, with each new leader, and then once in an election timeout. The exchange also
 * carries their clocks and their recent outcomes.
 */

import { sleep } from "../../base/runtime.js";
import { ask, serve } from "../../member/context.js";
import type { NodeId } from "../../traits/transport.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
import { nameMembers, type ProgramContext } from "../context.js";
import type { OutcomeRange, Poll, PollResponse, ProgramStatus } from "./peer-status.js";

/** The most polls of one peer in a full comparison: one for its status, and one for each of the journal's two laps. */
const MAX_POLLS = 3;

/** A part of the replica that takes part in the polls between members. Subscribers do not depend on their order. */
export interface PeerSubscriber {
  /** Called when a peer's status has arrived, in a poll or in a response. */
  learn?(peer: NodeId, status: ProgramStatus): void;
  /** The outcomes that the next poll of a peer should compare. Only one subscriber may have this. */
  nextRange?(peer: NodeId, status: ProgramStatus | undefined): OutcomeRange | undefined;
  /** Returns this subscriber's fields of the response to a poll. */
  respond?(poll: Poll): Omit<PollResponse, "status">;
  /** Called when a poll's response has arrived, and all subscribers have learned its status. */
  polled?(peer: NodeId, poll: Poll, response: PollResponse): void;
}

export interface PeerMonitorOptions {
  ownStatus(): ProgramStatus;
}

export class PeerMonitor {
  readonly #context: ProgramContext;
  readonly #options: PeerMonitorOptions;
  readonly #statuses = new Map<NodeId, ProgramStatus>();
  #subscribers: readonly PeerSubscriber[] = [];
  #waiting: (() => void)[] = [];
  #lastRound = Number.NEGATIVE_INFINITY;

  constructor(context: ProgramContext, options: PeerMonitorOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Starts responding to the polls of peers. */
  open(subscribers: readonly PeerSubscriber[]): void {
    this.#subscribers = subscribers;
    serve<Poll, PollResponse>(this.#context, RequestKind.PROGRAM, async (poll, from) => {
      const isNew = !this.#statuses.has(from);
      this.#learn(from, poll.status);
      if (isNew) void this.poll(from);
      return Object.assign({ status: this.#options.ownStatus() }, ...subscribers.map((each) => each.respond?.(poll)));
    });
  }

  /** The latest status of a peer; undefined if it does not respond. */
  statusOf(peer: NodeId): ProgramStatus | undefined {
    return this.#statuses.get(peer);
  }

  /** The latest status of each member, this one included; undefined if the member does not respond. */
  statuses(): [NodeId, ProgramStatus | undefined][] {
    const { id, peers } = this.#context;
    return [id, ...peers()].map((each) => [each, each === id ? this.#options.ownStatus() : this.#statuses.get(each)]);
  }

  /**
   * A sentence to append to a call's error, which names the peers that do not respond; "" while a leader does. It has
   * no addresses, because browsers get these errors too.
   */
  describeOutage(): string {
    const { id, node, peers, transport } = this.#context;
    // Until this member is admitted, only its connections show who is there.
    const connected = transport.isOpen ? [] : (transport.connectedPeers() ?? []);
    const silent = peers().filter((peer) => !this.#statuses.has(peer) && !connected.includes(peer));
    const { leader } = node.status;
    if (silent.length === 0 || (leader !== 0 && !silent.includes(leader))) return "";
    return `. A leader needs a majority, and member ${id} cannot reach ${nameMembers(silent)}`;
  }

  /** Polls all peers once in each election timeout, until the replica stops. */
  async run(afterRound: () => void): Promise<void> {
    const { electionTimeout, runtime, signal } = this.#context;
    while (!signal.aborted) {
      await this.round();
      if (!signal.aborted) afterRound();
      await sleep(runtime, electionTimeout, signal);
      this.#wake();
    }
  }

  async round(): Promise<void> {
    this.#lastRound = this.#context.runtime.now();
    await Promise.all(this.#context.peers().map((peer) => this.poll(peer)));
  }

  /** Compares all outcomes so far with those of the peers that respond. A poll first has to learn how far the peer is. */
  async compareAll(): Promise<void> {
    const compare = async (peer: NodeId) => {
      for (let polls = 0; polls < MAX_POLLS; polls++) {
        const status = await this.poll(peer);
        if (this.#nextRange(peer, status) === undefined) return;
      }
    };
    await Promise.all(this.#context.peers().map(compare));
  }

  /** Polls all peers now, unless a round of polls has just begun. */
  hurry(): void {
    const { heartbeat, runtime } = this.#context;
    if (runtime.now() - this.#lastRound >= heartbeat) void this.round();
  }

  /** Resolves when a status arrives, and before each regular round. */
  news(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  async poll(peer: NodeId): Promise<ProgramStatus | undefined> {
    const before = this.#statuses.get(peer);
    const next = this.#context.interpreter.reachedIndex + 1;
    const poll = { status: this.#options.ownStatus(), range: this.#nextRange(peer, before), next };
    const response = await ask<PollResponse>(this.#context, peer, RequestKind.PROGRAM, poll);
    if (response === undefined) {
      if (this.#statuses.get(peer) === before) this.#statuses.delete(peer);
      return undefined;
    }
    this.#learn(peer, response.status);
    for (const each of this.#subscribers) each.polled?.(peer, poll, response);
    return response.status;
  }

  #nextRange(peer: NodeId, status: ProgramStatus | undefined): OutcomeRange | undefined {
    return this.#subscribers.flatMap((each) => each.nextRange?.(peer, status) ?? [])[0];
  }

  #learn(peer: NodeId, status: ProgramStatus): void {
    this.#statuses.set(peer, status);
    for (const each of this.#subscribers) each.learn?.(peer, status);
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
