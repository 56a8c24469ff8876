/**
 * A node that will be added does not know the others. The leader sends to it, but it can answer only once it knows the
 * leader's address. So it asks the nodes given at its start for the members, again and again, until it has a
 * configuration.
 */

import type { Logger } from "#included/pino";
import { UsageError } from "../../cli/process/output.js";
import { askNode, failureOf, parseBody } from "../../client/admin-client.js";
import type { Transport } from "../../traits/transport.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";
import { MEMBERS_PATH, membersSchema } from "../cluster/admin-body.js";

/** ms between two rounds of requests. */
const PAUSE_MS = 250;
const PATIENCE_MS = 2000;

export interface JoiningOptions {
  readonly nodes: readonly SocketAddress[];
  readonly transport: Pick<Transport, "addPeer">;
  readonly log: Logger;
  /** Whether the node has a configuration by now. */
  readonly isMember: () => boolean;
}

export class Joining {
  readonly #options: JoiningOptions;
  readonly #end = new AbortController();
  #told = false;

  constructor(options: JoiningOptions) {
    this.#options = options;
  }

  /** Resolves when the node is a member, or was stopped. */
  async run(): Promise<void> {
    const { isMember, log, nodes } = this.#options;
    if (isMember()) return;
    const asked = nodes.map(({ host, port }) => formatAddress(host, port));
    log.info({ event: "waiting-to-join", nodes: asked }, "waiting to be added to the cluster");
    while (!this.#end.signal.aborted && !isMember()) {
      for (const node of nodes) await this.#ask(node);
      await this.#pause();
    }
    if (!this.#end.signal.aborted) log.info({ event: "joined" }, "this node has been added to the cluster");
  }

  stop(): void {
    this.#end.abort();
  }

  async #ask(node: SocketAddress): Promise<void> {
    const { log, transport } = this.#options;
    const request = { method: "GET", path: `${MEMBERS_PATH}?consistency=local` } as const;
    const reply = await askNode(node, request, PATIENCE_MS);
    if (this.#end.signal.aborted) return;
    try {
      if (reply.kind === "silent") throw new UsageError(reply.problems.join("; "));
      if (reply.kind === "refused") throw failureOf(reply);
      const { members } = parseBody(membersSchema, reply.body);
      for (const { id, raft } of members) transport.addPeer(id, raft);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      if (!this.#told) {
        const asked = formatAddress(node.host, node.port);
        log.warn({ asked }, `cannot learn the members yet, but can be added all the same: ${error.message}`);
      }
      this.#told = true;
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const done = () => {
        clearTimeout(timer);
        this.#end.signal.removeEventListener("abort", done);
        resolve();
      };
      const timer = setTimeout(done, PAUSE_MS);
      this.#end.signal.addEventListener("abort", done);
    });
  }
}
