/**
 * The network between nodes: messages take time, overtake each other, get lost, arrive twice, and meet cut links. With
 * the settings of a line, each link also has a bandwidth, a queue and a round trip, and only faults reorder its
 * messages.
 */

import { Header } from "../../../host/core/abi.js";
import type { NodeId, Transport, TransportEvents } from "../../../host/traits/transport.js";
import { PacketType, PROBE_KIND, RequestKind } from "../../../host/transport/requests/format.js";
import type { Digest } from "../../base/digest.js";
import { describeMessage } from "../../base/messages.js";
import { EventLabel, type EventQueue } from "./event-queue.js";
import type { Faults } from "./faults.js";
import type { Incarnation } from "./incarnation.js";
import { Line, type LineSettings } from "./line.js";
import type { Rng } from "./rng.js";
import type { Site } from "./script.js";

/** The shortest time that a message takes, in microseconds. */
const MIN_TIME = 50;
const USUAL_TIME = 800;
const MAX_DELAY = 3_000_000;
const MAX_REPEAT_DELAY = 10_000_000;
const FREQUENT_REQUESTS: readonly unknown[] = [
  PROBE_KIND,
  RequestKind.FORWARD,
  RequestKind.PROGRAM,
  RequestKind.DESCRIBE,
];
/** The sender learns of one undeliverable message in this many. */
const HINTS = 3;
const MICROSECONDS = 1000;

interface Station {
  readonly incarnation: Incarnation;
  readonly events: TransportEvents;
  /** The nodes that have sent this process a message. */
  readonly met: Set<NodeId>;
}

export class Network {
  readonly #stations = new Map<NodeId, Station>();
  /** Links that are cut, as "from>to". */
  readonly #cut = new Set<string>();
  /** The nodes whose links in one direction stay cut when the network heals. */
  readonly #lasting = { from: new Set<NodeId>(), to: new Set<NodeId>() };
  /** The addresses of the nodes that have moved. */
  readonly #moved = new Map<NodeId, string>();
  /** The lines that were used, by "from>to". */
  readonly #lines = new Map<string, Line>();
  /** By receiver and sender, when the last of the messages sent so far arrives, in microseconds. */
  readonly #arrivals = new Map<NodeId, Map<NodeId, number>>();
  #moves = 0;

  constructor(
    private readonly queue: EventQueue,
    private readonly random: Rng,
    private readonly faults: Faults,
    private readonly digest: Digest,
    private readonly line?: LineSettings,
  ) {}

  /** The bytes that were sent on the lines from and to a node. */
  bytesAt(node: NodeId): number {
    return [...this.#lines].reduce(
      (sum, [key, { bytes }]) => sum + (key.split(">").includes(`${node}`) ? bytes : 0),
      0,
    );
  }

  attach(incarnation: Incarnation, events: TransportEvents): void {
    this.#stations.set(incarnation.id, { incarnation, events, met: new Set() });
  }

  /** Whether a process has received a message from a node. */
  hasMet(incarnation: Incarnation, node: NodeId): boolean {
    const station = this.#stations.get(incarnation.id);
    return station?.incarnation === incarnation && station.met.has(node);
  }

  detach(incarnation: Incarnation): void {
    if (this.#stations.get(incarnation.id)?.incarnation === incarnation) this.#stations.delete(incarnation.id);
  }

  /** The address at which a {@link SimTransport} reaches a node at present. */
  addressOf(node: NodeId): string {
    return this.#moved.get(node) ?? addressOf(node);
  }

  /**
   * Closes the connections to a node, and gives it a new address.
   * @returns that address
   */
  move(node: NodeId): string {
    for (const { met } of this.#stations.values()) met.delete(node);
    this.#moved.set(node, `${addressOf(node)}/${++this.#moves}`);
    return this.addressOf(node);
  }

  cut(from: NodeId, to: NodeId): void {
    this.#cut.add(`${from}>${to}`);
  }

  /** Cuts all links between two groups of nodes, in both directions. */
  isolate(side: readonly NodeId[], others: readonly NodeId[]): void {
    for (const other of others) for (const id of side) this.#cut.add(`${id}>${other}`).add(`${other}>${id}`);
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Cuts all links from a node or to it, until {@link endLastingCuts}. */
  keepCut(node: NodeId, direction: "from" | "to"): void {
    this.#lasting[direction].add(node);
  }

  endLastingCuts(): void {
    this.#lasting.from.clear();
    this.#lasting.to.clear();
  }

  /** Tells all other processes that a node has gone silent, as TCP's transport does when its pings get no response. */
  reportSilent(node: NodeId): void {
    for (const [id, station] of this.#stations) {
      const report = () => this.#stations.get(id) === station && station.events.unreachable(node, "simulated");
      if (id !== node) station.incarnation.at(this.queue.now, EventLabel.HINT, report);
    }
  }

  get isWhole(): boolean {
    return this.#cut.size + this.#lasting.from.size + this.#lasting.to.size === 0;
  }

  isCut(from: NodeId, to: NodeId): boolean {
    if (from !== to && (this.#lasting.from.has(from) || this.#lasting.to.has(to))) return true;
    return this.#cut.size > 0 && this.#cut.has(`${from}>${to}`);
  }

  /** The time, in ms, by which all messages on a link have arrived. A cut does not stop those in flight. */
  lastArrival(from: NodeId, to: NodeId): number {
    return Math.ceil((this.#arrivals.get(to)?.get(from) ?? 0) / MICROSECONDS);
  }

  /**
   * Draws the outcome of data on a connection, which is never duplicated.
   * @param what describes the data
   * @returns the microseconds that it takes; undefined if it is dropped
   */
  transit(from: NodeId, to: NodeId, what: string): number | undefined {
    const site = { node: from, to };
    if (!this.faults.draws("drop", this.random, site)) return this.#latency() + this.#delay(site, () => what);
    this.faults.count("drop", () => what);
    return undefined;
  }

  carry(from: Incarnation, to: NodeId, bytes: Uint8Array): void {
    const { digest, faults, random } = this;
    digest.word(from.id);
    digest.word(to);
    digestBytes(digest, bytes);
    if (this.isCut(from.id, to)) {
      this.#hint(from, to);
      return;
    }
    const site = { node: from.id, to };
    if (faults.draws("drop", random, site)) {
      faults.count("drop", () => describeMessage(bytes));
      return;
    }
    const copy = bytes.slice();
    this.#post(from, site, copy);
    if (!faults.draws("duplicate", random, site)) return;
    const more = random.below(MAX_DELAY);
    faults.count("duplicate", () => `${describeMessage(bytes)}, again ${Math.round(more / MICROSECONDS)} ms later`);
    this.#post(from, site, copy, more);
  }

  /**
   * Chance seldom repeats the very request for which that matters. So with the fault `duplicate`, this delivers each
   * rare peer request again much later, even if either side has restarted by then.
   */
  repeatIfRare(from: Incarnation, to: NodeId, bytes: Uint8Array, isReachable = () => true): void {
    const { faults, queue, random } = this;
    const isRare = bytes[Header.kind] === PacketType.REQUEST && !FREQUENT_REQUESTS.includes(bytes[Header.flags]);
    if (!isRare || !faults.has("duplicate")) return;
    const copy = bytes.slice();
    queue.at(queue.now + random.below(MAX_REPEAT_DELAY), EventLabel.MESSAGE, to, () => {
      if (faults.on && !this.isCut(from.id, to) && isReachable()) this.#post(from, { node: from.id, to }, copy);
    });
  }

  #post(from: Incarnation, site: Site & { readonly to: NodeId }, bytes: Uint8Array, more = 0): void {
    const { queue } = this;
    const { to } = site;
    const crossing = this.#cross(from.id, to, bytes.length);
    if (crossing === undefined) {
      this.#hint(from, to);
      return;
    }
    const time = more + crossing + this.#delay(site, () => describeMessage(bytes));
    const arrivals = this.#arrivals.get(to) ?? new Map<NodeId, number>();
    this.#arrivals.set(to, arrivals.set(from.id, Math.max(arrivals.get(from.id) ?? 0, queue.now + time)));
    queue.at(queue.now + time, EventLabel.MESSAGE, to, () => {
      const station = this.#stations.get(to);
      if (station?.incarnation.alive !== true) this.#hint(from, to);
      else
        station.incarnation.enter(EventLabel.MESSAGE, () => {
          // The transport may have stopped while the process was suspended.
          if (this.#stations.get(to) !== station) return;
          station.met.add(from.id);
          station.events.message(bytes);
        });
    });
  }

  /** The microseconds that a message takes without a fault; undefined if its line's queue is full. */
  #cross(from: NodeId, to: NodeId, length: number): number | undefined {
    if (this.line === undefined) return this.#latency();
    const line = this.#lines.get(`${from}>${to}`) ?? new Line(this.line);
    this.#lines.set(`${from}>${to}`, line);
    const ms = line.send(this.queue.now / MICROSECONDS, length);
    return ms === undefined ? undefined : Math.ceil(ms * MICROSECONDS);
  }

  #latency(): number {
    return MIN_TIME + this.random.below(USUAL_TIME) + ((this.line?.roundTrip ?? 0) * MICROSECONDS) / 2;
  }

  #delay(site: Site, what: () => string): number {
    const { faults, random } = this;
    if (!faults.draws("delay", random, site)) return 0;
    const delay = random.below(MAX_DELAY);
    faults.count("delay", () => `${what()}, by ${Math.round(delay / MICROSECONDS)} ms`);
    return delay;
  }

  #hint(from: Incarnation, to: NodeId): void {
    const station = this.#stations.get(from.id);
    if (!from.alive || station === undefined || !this.random.oneIn(HINTS)) return;
    from.at(this.queue.now + MIN_TIME, EventLabel.HINT, () => {
      if (this.#stations.get(from.id) === station) station.events.unreachable(to, "simulated");
    });
  }
}

/** Adds bytes to a digest, four at a time. */
function digestBytes(digest: Digest, bytes: Uint8Array): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = bytes.length & ~3;
  for (let at = 0; at < end; at += 4) digest.word(view.getUint32(at, true));
  for (let at = end; at < bytes.length; at++) digest.word(view.getUint8(at));
}

/** A node's connection to the network. A first address is "sim:" and the node's id. */
export class SimTransport implements Transport {
  readonly #peers = new Map<NodeId, string>();

  constructor(
    private readonly network: Network,
    private readonly incarnation: Incarnation,
    /** Receives every message that is delivered to the node. */
    private readonly onMessage: (bytes: Uint8Array) => void,
    private readonly onSent?: (to: NodeId, bytes: Uint8Array) => void,
  ) {}

  async start(events: TransportEvents): Promise<void> {
    const message = (bytes: Uint8Array) => {
      this.onMessage(bytes);
      events.message(bytes);
    };
    this.network.attach(this.incarnation, { ...events, message });
  }

  addPeer(peer: NodeId, address: string): void {
    this.#peers.set(peer, address);
  }

  removePeer(peer: NodeId): void {
    this.#peers.delete(peer);
  }

  send(to: NodeId, bytes: Uint8Array): void {
    if (!this.incarnation.alive) return;
    const isKnown = this.#peers.get(to) === this.network.addressOf(to) || this.network.hasMet(this.incarnation, to);
    if (!isKnown) return;
    this.network.carry(this.incarnation, to, bytes);
    this.onSent?.(to, bytes);
  }

  async stop(): Promise<void> {
    this.network.detach(this.incarnation);
  }
}

export function addressOf(id: NodeId): string {
  return `sim:${id}`;
}
