/**
 * The table of transfers. Each cell is a new cluster of three replicas. The *subject* is the member that forwards,
 * asks, joins or is repaired, and it may run another release than its peers.
 */

import type { Machine } from "../../../host/machine/machine.js";
import type { ReplicaParts } from "../../../host/replica/parts.js";
import { RequestKind } from "../../../host/transport/requests/format.js";
import type { Incarnation } from "../../../sim/host-world/kernel/incarnation.js";
import { type Blocks, durableBlocks, plainBlocks } from "../../../sim/host-world/links/machine.js";
import { transferSettings } from "../../../sim/host-world/links/settings.js";
import { type Transfer, TransferWorld } from "../../../sim/host-world/links/transfer-world.js";
import type { ReplicaHost } from "../../../sim/host-world/replicas/host.js";
import { DATAGRAM_BYTES, type LinkShape, Links } from "./network.js";
import type { Release } from "./release.js";

export const LINKS = {
  LAN: { mbit: 1000, roundTrip: 0.5 },
  "100 Mbit/s, 150 ms": { mbit: 100, roundTrip: 150 },
  "10 Mbit/s, 150 ms": { mbit: 10, roundTrip: 150 },
  "10 Mbit/s, 500 ms": { mbit: 10, roundTrip: 500 },
  "UDP, jitter": { mbit: 100, roundTrip: 1, udp: { jitter: 20, loss: 0 } },
  "UDP, loss": { mbit: 100, roundTrip: 80, udp: { jitter: 0, loss: 0.02 } },
  "queue of 32": { mbit: 1000, roundTrip: 10, tcp: { maxQueueMessages: 32 } },
  "queue of 1.1 MB": { mbit: 100, roundTrip: 10, tcp: { maxQueueBytes: 1_100_000, maxMessageBytes: 1 << 20 } },
} satisfies Record<string, LinkShape>;

export const TRANSFERS = ["command", "requests", "join", "repair"] as const;

const STATE_BYTES = 10_000_000;
/** Over UDP, a state and the responses are this much smaller. A command must fit a datagram, so many are sent. */
const UDP_DIVISOR = 10;
const UDP_COMMANDS = 100;
const UDP_COMMAND_BYTES = 1000;
const REQUESTS = 20;
/** A transfer that takes longer than this many ms counts as failed. */
const MAX_MS = 120_000;

export interface Scenario {
  readonly transfer: (typeof TRANSFERS)[number];
  readonly link: LinkShape;
  readonly subject: Release;
  readonly peers: Release;
  readonly seed: number;
}

export interface Cell {
  /** Infinity if the transfer has failed. */
  readonly ms: number;
  /** The bytes that all members have sent. */
  readonly bytes: number;
  readonly dropped: number;
  readonly elections: number;
}

export async function measureTransfer({ link, peers, seed, subject, transfer }: Scenario): Promise<Cell> {
  const subjectId = transfer === "join" ? 4 : 3;
  const releaseOf = (id: number) => (id === subjectId ? subject : peers);
  const usual = transferSettings(seed, link.mbit, link.roundTrip, transfer === "join");
  const stateBytes = link.udp ? STATE_BYTES / UDP_DIVISOR : STATE_BYTES;
  const commandBytes = link.udp ? UDP_COMMAND_BYTES : usual.transfers.commandBytes;
  let cell: Cell | undefined;

  class CellWorld extends TransferWorld {
    readonly links = new Links(link, this.queue, this.fork());

    override async run(): Promise<void> {
      if (transfer === "join" || transfer === "repair") return this.grow().then(() => this[transfer]());
      const host = await this.follower();
      await this.put(host, 1);
      await this.measure(undefined, () => (transfer === "command" ? this.#forward(host) : this.#ask(host)));
    }

    async #forward(host: ReplicaHost): Promise<void> {
      for (let left = link.udp ? UDP_COMMANDS : 1; left > 0; left--) await this.put(host, commandBytes);
    }

    /** Sends requests with large responses to the leader, all at once. One that fails is sent again. */
    #ask(host: ReplicaHost): Promise<unknown> {
      const response = new Uint8Array(stateBytes / REQUESTS);
      const leader = this.leader();
      leader?.node.requests.handle(RequestKind.APPLICATION, () => response);
      const ask = async (): Promise<unknown> =>
        host.up?.node.requests.request(leader?.id ?? 0, RequestKind.APPLICATION, Uint8Array.of(1)).catch(ask);
      return Promise.all(Array.from({ length: REQUESTS }, ask));
    }

    protected override async measure(step: Transfer | undefined, work: () => Promise<unknown>): Promise<void> {
      const term = () => Math.max(...this.hosts.map(({ up }) => up?.node.term ?? 0));
      const { links, milliseconds } = this;
      const termBefore = term();
      links.bytes = 0;
      links.dropped = 0;
      // The supervisor would start a damaged member after a random pause.
      step?.host.boot();
      const { kind } = await this.within(MAX_MS, work);
      const ms = kind === "ok" ? this.milliseconds - milliseconds : Number.POSITIVE_INFINITY;
      cell = { ms, bytes: links.bytes, dropped: links.dropped, elections: term() - termBefore };
    }

    /** Member 3, once it follows. */
    protected override async follower(): Promise<ReplicaHost> {
      const host = this.hosts[2] as ReplicaHost;
      for (await super.follower(); this.leaderId() === host.id; await super.follower()) host.end("kill");
      return host;
    }

    protected override machineOf(id: number, file: Blocks): Machine {
      const { defineDurableMachine, defineMachine } = releaseOf(id);
      return transfer === "join" ? durableBlocks(file, defineDurableMachine) : plainBlocks(defineMachine);
    }

    protected override createHost(id: number): ReplicaHost {
      const world = this;
      class LinkedHost extends releaseOf(id).ReplicaHost {
        protected override configure(parts: ReplicaParts, process: Incarnation): ReplicaParts {
          return { ...parts, transport: world.links.transportOf(process) };
        }
      }
      return new LinkedHost(this, id);
    }

    /** Checks nothing, because the rules may look into members, which other releases do not allow. */
    protected override check(): void {}
  }

  const capacity = link.udp ? { ...usual.capacity, maxMessage: DATAGRAM_BYTES } : usual.capacity;
  const world = new CellWorld({ ...usual, capacity, transfers: { ...usual.transfers, commandBytes, stateBytes } });
  world.begin();
  world.spawn(world.run());
  const problem = () => (cell === undefined ? "the cluster never got ready for the transfer" : undefined);
  await world.stepUntil(problem, 4 * MAX_MS * 1000, String);
  await world.close();
  if (cell === undefined || world.violation !== undefined) throw new Error(world.violation?.detail);
  return cell;
}
