/**
 * The removal monitor. The others stop speaking to a removed node, which looks the same as an outage. So a node without a leader asks the
 * members that it knows, and one that has a leader says whether the node is still a member.
 */

import * as v from "#included/valibot";
import type { RaftNode } from "../../node/raft-node.js";
import { type Forwarder, question } from "../cluster/forwarder.js";
import { httpAddressOf } from "../cluster/served-node.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../environment/runtime.js";
import { MEMBER_PATH } from "../net/http/forwarded-paths.js";

/** ms between two looks. */
const LOOK_MS = 500;
/** The time limit for a member's response, in ms. */
const RESPONSE_MS = 900;

/** The response of a member that has a leader: whether this node belongs to the configuration with that index. */
const responseSchema = v.object({ member: v.boolean(), index: v.number() });
type Reply = v.InferOutput<typeof responseSchema>;

export interface RemovalMonitorOptions {
  readonly node: Pick<RaftNode<unknown>, "configuration" | "roles" | "status">;
  readonly forwarder: Pick<Forwarder, "send">;
  readonly onRemoved: () => void;
  /** The node was added again under its id. */
  readonly onReturned?: () => void;
  readonly runtime?: Pick<ServerRuntime, "every">;
}

export class RemovalMonitor {
  readonly #options: RemovalMonitorOptions;
  readonly #stop: () => void;
  /** It has followed a leader, or led, as a member. */
  #wasMember = false;
  #isRemoved = false;
  #isAsking = false;

  constructor(options: RemovalMonitorOptions) {
    this.#options = options;
    this.#stop = (options.runtime ?? SYSTEM_RUNTIME).every(LOOK_MS, () => this.look());
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  stop(): void {
    this.#stop();
  }

  /** Also call this when the node follows another leader, or none. */
  look(): void {
    const { node } = this.#options;
    const { id, leader } = node.status;
    const isMember = node.roles() !== 0;
    if (isMember && leader !== 0) {
      const hasReturned = this.#isRemoved;
      this.#wasMember = true;
      this.#isRemoved = false;
      if (hasReturned) this.#options.onReturned?.();
    } else if (!this.#isRemoved && leader !== id) {
      // A leader that was removed knows of it. A node that joins is no member yet, either.
      if (!isMember && this.#wasMember && !node.configuration().pending) this.#found();
      else if (leader === 0 && !this.#isAsking) void this.#ask();
    }
  }

  #found(): void {
    this.#isRemoved = true;
    this.#options.onRemoved();
  }

  async #ask(): Promise<void> {
    const { node } = this.#options;
    this.#isAsking = true;
    const { id } = node.status;
    const others = node.configuration().members.filter((member) => member.id !== id);
    const responses = await Promise.all(others.map((other) => this.#askMember(other.id).catch(() => [])));
    this.#isAsking = false;
    // The latest configuration counts, unless this node has a later one.
    const [latest] = responses.flat().sort((one, other) => other.index - one.index);
    if (latest === undefined || latest.member || latest.index < node.configuration().index) return;
    if (node.status.leader === 0 && !this.#isRemoved) this.#found();
  }

  /** @returns nothing if the member does not answer, or cannot tell, like those of older releases */
  async #askMember(id: number): Promise<readonly Reply[]> {
    const { forwarder, node } = this.#options;
    const address = httpAddressOf(node, id);
    if (address === undefined) return [];
    const target = `${MEMBER_PATH}?id=${node.status.id}`;
    const outcome = await forwarder.send(address, question(target), RESPONSE_MS);
    if (outcome.kind !== "answer" || outcome.response.status !== 200) return [];
    const response = v.safeParse(responseSchema, JSON.parse(outcome.response.body.toString()));
    return response.success ? [response.output] : [];
  }
}
