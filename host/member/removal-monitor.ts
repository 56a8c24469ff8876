/**
 * The removal monitor. The others stop speaking to a removed node, which looks the same as an outage. So a node without a leader asks the
 * members that it knows, and one that has a leader says whether the node is still a member.
 */

import type { RaftNode } from "../node/raft-node.js";
import type { NodeId } from "../traits/transport.js";

/** The ms between two checks of whether the node was removed. */
const LOOK_MS = 500;

/** The response of a member that has a leader: whether this node belongs to the configuration with that index. */
export interface Listing {
  readonly member: boolean;
  readonly index: number;
}

export interface RemovalMonitorOptions {
  readonly node: Pick<RaftNode<unknown>, "configuration" | "roles" | "status">;
  /** Asks a peer whether this node is a member. Resolves with undefined if it does not respond, or cannot tell. */
  readonly ask: (peer: NodeId) => Promise<Listing | undefined>;
  readonly onRemoved: () => void;
  /** Called when the node was added again under its id. */
  readonly onReturned?: (() => void) | undefined;
  readonly runtime: { every(ms: number, task: () => void): () => void };
}

export class RemovalMonitor {
  readonly #options: RemovalMonitorOptions;
  readonly #stop: () => void;
  /** Whether the node has ever followed a leader, or led, as a member. */
  #wasMember = false;
  #isRemoved = false;
  #isAsking = false;
  #isStopped = false;

  constructor(options: RemovalMonitorOptions) {
    this.#options = options;
    this.#stop = options.runtime.every(LOOK_MS, () => this.look());
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  stop(): void {
    this.#isStopped = true;
    this.#stop();
  }

  /** Checks whether the node was removed. It runs regularly; also call it when the node's leader changes. */
  look(): void {
    const { node } = this.#options;
    const { leader } = node.status;
    const isMember = node.roles() !== 0;
    if (isMember && leader !== 0) {
      const hasReturned = this.#isRemoved;
      this.#wasMember = true;
      this.#isRemoved = false;
      if (hasReturned) this.#options.onReturned?.();
    } else if (!this.#isRemoved && leader === 0) {
      // A leader that was removed knows of it. A node that joins is no member yet, either.
      if (!isMember && this.#wasMember && !node.configuration().pending) this.#found();
      else if (!this.#isAsking) void this.#ask();
    }
  }

  #found(): void {
    if (this.#isStopped) return;
    this.#isRemoved = true;
    this.#options.onRemoved();
  }

  async #ask(): Promise<void> {
    const { node } = this.#options;
    this.#isAsking = true;
    const { id } = node.status;
    const others = node.configuration().members.filter((member) => member.id !== id);
    const responses = await Promise.all(others.map((other) => this.#options.ask(other.id).catch(() => undefined)));
    this.#isAsking = false;
    // The latest configuration counts, unless this node has a later one.
    const [latest] = responses
      .filter((response) => response !== undefined)
      .sort((one, other) => other.index - one.index);
    if (latest === undefined || latest.member || latest.index < node.configuration().index) return;
    if (node.status.leader === 0 && !this.#isRemoved) this.#found();
  }
}
