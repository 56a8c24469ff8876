/**
 * The discovery of peers by a node that will be added. The leader sends to the node, but the node can respond only
 * once it knows the leader's address. So it polls the given members for the member list until it has a configuration.
 */

import type { Logger } from "#included/pino";
import { sleep } from "../../base/runtime.js";
import { UsageError } from "../../base/usage-error.js";
import { MEMBERS_PATH, membersSchema } from "../../client/admin-body.js";
import { ClusterClient } from "../../client/cluster-client.js";
import type { NodeTransport } from "../../client/node-transport.js";
import { failureOf, parseBody } from "../../client/replies.js";
import type { Runtime } from "../../node/runtime.js";
import { SYSTEM_RUNTIME } from "../../port/runtime.js";
import type { Transport } from "../../traits/transport.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";

const POLL_INTERVAL_MS = 250;
const REQUEST_TIMEOUT_MS = 2000;

export interface JoiningOptions {
  readonly nodes: readonly SocketAddress[];
  readonly transport: Pick<Transport, "addPeer">;
  readonly log: Logger;
  /** Whether the node has a configuration by now. */
  readonly isMember: () => boolean;
  readonly adminTransport: NodeTransport;
  readonly runtime?: Runtime;
}

export class Joining {
  readonly #options: JoiningOptions;
  readonly #end = new AbortController();
  #hasWarned = false;

  constructor(options: JoiningOptions) {
    this.#options = options;
  }

  /** Resolves when the node is a member, or was stopped. */
  async run(): Promise<void> {
    const { isMember, log, nodes, runtime = SYSTEM_RUNTIME } = this.#options;
    if (isMember()) return;
    const { signal } = this.#end;
    const asked = nodes.map(({ host, port }) => formatAddress(host, port));
    log.info({ event: "waiting-to-join", nodes: asked }, "waiting to be added to the cluster");
    while (!signal.aborted && !isMember()) {
      for (const node of nodes) if (!signal.aborted) await this.#ask(node);
      await sleep(runtime, POLL_INTERVAL_MS, signal);
    }
    if (!signal.aborted) log.info({ event: "joined" }, "this node has been added to the cluster");
  }

  stop(): void {
    this.#end.abort();
  }

  async #ask(node: SocketAddress): Promise<void> {
    const { adminTransport, log, transport } = this.#options;
    const request = { method: "GET", path: `${MEMBERS_PATH}?consistency=local` } as const;
    const reply = await new ClusterClient([node], adminTransport).send(request, REQUEST_TIMEOUT_MS);
    if (this.#end.signal.aborted) return;
    try {
      if (reply.kind === "silent") throw new UsageError(reply.problems.join("; "));
      if (reply.kind === "refused") throw failureOf(reply);
      const { members } = parseBody(membersSchema, reply.body);
      for (const { id, raft } of members) transport.addPeer(id, raft);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      if (!this.#hasWarned) {
        const asked = formatAddress(node.host, node.port);
        log.warn({ asked }, `cannot learn the members yet, but can be added all the same: ${error.message}`);
      }
      this.#hasWarned = true;
    }
  }
}
