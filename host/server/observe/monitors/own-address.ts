/**
 * Notices that the members look for this node where it is not: it was started at a new address, and nobody told them. They still hear
 * from it, because it connects to them. But once it leads, they forward every write to the old address.
 */

import { isIP } from "node:net";
import * as v from "#included/valibot";
import { usable } from "../../../client/addresses.js";
import { ClusterClient } from "../../../client/cluster-client.js";
import type { NodeTransport } from "../../../client/node-transport.js";
import { parseMemberAddress } from "../../../port/cluster/member-address.js";
import { formatAddress, isWildcard, type SocketAddress } from "../../../transport/address.js";
import { PeriodicMonitor } from "./periodic-monitor.js";

const LOOK_MS = 2000;
const TIMEOUT_MS = 2000;

const statusSchema = v.object({ id: v.number(), cluster: v.string() });

export interface OwnAddressOptions {
  readonly id: number;
  /** The cluster's id, in the form in which a node's status reports it. */
  readonly cluster: string;
  readonly listen: SocketAddress;
  readonly http: SocketAddress;
  readonly adminTransport: NodeTransport;
  /** This node's address in the configuration; undefined while that may be outdated, or lacks this node. */
  readonly configured: () => string | undefined;
  /** @param command the command that corrects the address */
  readonly onWrong: (configured: string, command: string) => void;
}

export class OwnAddressMonitor extends PeriodicMonitor {
  readonly #options: OwnAddressOptions;
  /** The address at the last check. A change may be in flight, so one check proves nothing. */
  #seen: string | undefined;
  #checked: string | undefined;

  constructor(options: OwnAddressOptions) {
    super(LOOK_MS);
    this.#options = options;
  }

  async look(): Promise<void> {
    const configured = this.#options.configured();
    const isLasting = configured === this.#seen;
    this.#seen = configured;
    if (configured === undefined || !isLasting || configured === this.#checked) return;
    this.#checked = configured;
    if (!(await this.#isRight(configured))) this.#options.onWrong(configured, this.#command(configured));
  }

  async #isRight(configured: string): Promise<boolean> {
    const { http, raft } = parseMemberAddress(configured);
    const isServedThere = isAt(this.#options.http, http);
    if (isServedThere) return isAt(this.#options.listen, raft);
    // Between two networks, addresses are translated. Then it counts who answers.
    const [address] = usable(http ?? null);
    return address !== undefined && (await this.#responsesAt(address));
  }

  async #responsesAt(address: SocketAddress): Promise<boolean> {
    const { cluster, adminTransport, id } = this.#options;
    const reply = await new ClusterClient([address], adminTransport).send(
      { method: "GET", path: "/v1/status" },
      TIMEOUT_MS,
    );
    // A node that wants to know who asks does not say which one it is.
    if (reply.kind !== "done") return reply.kind === "refused";
    const status = v.safeParse(statusSchema, reply.body);
    return status.success && status.output.id === id && status.output.cluster === cluster;
  }

  #command(configured: string): string {
    const { http, id, listen } = this.#options;
    const known = [listen, http, ...usable(parseMemberAddress(configured).raft)].map(({ host }) => host);
    const host = known.find((one) => !isWildcard(one)) ?? "HOST";
    const addressOf = (own: SocketAddress) => formatAddress(isWildcard(own.host) ? host : own.host, own.port);
    // The others could not forward the request if this node leads.
    return `metalraft add ${id}=${addressOf(listen)},http=${addressOf(http)} --node ${addressOf(http)}`;
  }
}

/** Whether `text` can be the address of a listener that is bound to `listening`. Host names are not resolved. */
function isAt(listening: SocketAddress, text: string | undefined): boolean {
  const [address] = usable(text ?? null);
  if (address === undefined || address.port !== listening.port) return false;
  const isKnown = [address, listening].every(({ host }) => isIP(host) !== 0) && !isWildcard(listening.host);
  return !isKnown || address.host === listening.host;
}
