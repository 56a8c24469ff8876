/**
 * A world in virtual time. Links have latency and bandwidth, disks take time, and timers fire when they are due. So a run can
 * measure rates, which a random order of actions cannot. All rules of the world are checked as well.
 */

import { EventKind, MemberRole, MessageKind, TimerKind } from "../../../host/core/abi.js";
import { encodeConfiguration, type MemberInfo } from "../../../host/core/configuration.js";
import { type Envelope, kindOf, type Link } from "../network.js";
import type { NodeSetup } from "../node/setup.js";
import { type SimNode, UNARMED } from "../sim-node.js";
import { World, type WorldOptions } from "../world.js";

/** The rule that a node keeps its role while its links and its disk work, however slow they are. */
export const HEARTBEATS = "heartbeats get through";
/** The rule that a leader reports lost entries only of a follower that has lost some. */
export const REGRESSION = "only lost entries are reported";
/** The rule that a majority whose members can talk to each other commits. */
export const PROGRESS = "a healthy majority makes progress";

export function isChunk(envelope: Envelope): boolean {
  return kindOf(envelope) === MessageKind.INSTALL_SNAPSHOT;
}

/** Transmits one message after the other. Several links may share one. */
export class Transmitter {
  /** When the last byte that it has accepted leaves, in ms. */
  busyUntil = 0;
  /** @param bandwidth in bytes per ms */
  constructor(readonly bandwidth = Number.POSITIVE_INFINITY) {}
}

/** One direction between two nodes. Messages arrive in order. */
interface TimedLink {
  readonly link: Link;
  latency: number;
  transmitter: Transmitter;
  /** When each message on the link arrives, in ms. */
  readonly arrivals: number[];
}

/** A disk that syncs all pending writes together. Writes that come meanwhile wait for the next sync. */
interface Syncer {
  /** The duration of a sync, in ms, and what each entry adds to it. */
  duration: number;
  perEntry: number;
  /** The writes that the running sync covers, and when it ends. */
  covers: number;
  ends: number;
}

export interface TimelineOptions extends Pick<WorldOptions, "capacity" | "core" | "machine" | "nodes" | "seed"> {
  /** Whether nodes flush once per ms, and not after each input. */
  readonly batches: boolean;
}

function memberOf({ isWitness }: NodeSetup, i: number): MemberInfo {
  return { id: i + 1, roles: MemberRole.VOTER | (isWitness ? MemberRole.WITNESS : 0) };
}

export class Timeline {
  readonly world: World;
  /** True time, in ms. */
  now = 0;
  /** The nodes that must keep their roles, or else the run fails. */
  readonly steady = new Set<SimNode>();
  /** Called in every ms before the nodes flush, so that clients can act. */
  onTick: () => void = () => undefined;
  /** Whether a node's process has a processor in this ms. Its messages, syncs and timers wait until it has. */
  isRunning: (node: SimNode) => boolean = () => true;
  /** Whether election timers are held back, as a host does while votes wait for slow disks. */
  holdsElectionTimers = false;
  readonly #stalled = new Set<SimNode>();
  readonly #batches: boolean;
  readonly #timedLinks = new Map<Link, TimedLink>();
  readonly #syncers = new Map<SimNode, Syncer>();
  readonly #rolledBack = new Set<number>();

  constructor({ batches, ...options }: TimelineOptions) {
    this.#batches = batches;
    this.world = new World({
      ...options,
      configuration: encodeConfiguration(options.nodes.map(memberOf)),
      // The core's own check visits the whole window, which is long here.
      askInvariants: false,
      onEvent: (node, kind, first) => this.#checkEvent(node, kind, first),
    });
    for (const link of this.world.network.links) {
      this.#timedLinks.set(link, { link, latency: 1, transmitter: new Transmitter(), arrivals: [] });
    }
    for (const node of this.world.nodes) this.#syncers.set(node, { duration: 0, perEntry: 0, covers: 0, ends: 0 });
  }

  /** The election timeout, in ms. */
  get timeout(): number {
    return this.world.node(1).plan.electionTimeout;
  }

  /** Changes one direction, for the messages that are sent from now on. */
  setLink(from: SimNode, to: SimNode, latency: number, transmitter?: Transmitter): void {
    const timed = this.#timedLinks.get(this.world.network.link(from.id, to.id)) as TimedLink;
    timed.latency = latency;
    timed.transmitter = transmitter ?? timed.transmitter;
  }

  /** Sets the round trip between two nodes, and their bandwidth in both directions if one is given. */
  connect(one: SimNode, other: SimNode, roundTrip: number, bandwidth?: number): void {
    const transmitter = () => (bandwidth === undefined ? undefined : new Transmitter(bandwidth));
    this.setLink(one, other, roundTrip / 2, transmitter());
    this.setLink(other, one, roundTrip / 2, transmitter());
  }

  setSyncDuration(node: SimNode, duration: number, perEntry = 0): void {
    Object.assign(this.#syncerOf(node), { duration, perEntry });
  }

  /** Loses the message at a position of a link. */
  lose(link: Link, position: number): void {
    this.world.drop(link, position);
    this.#timedLinks.get(link)?.arrivals.splice(position, 1);
  }

  crash(node: SimNode): void {
    this.world.crash(node);
    this.#syncerOf(node).covers = 0;
  }

  /** Returns a stopped node's disk to an older state: it loses its entries from an index on. */
  rollBack(node: SimNode, from: number): void {
    node.disk.rollBack(from);
    this.#rolledBack.add(node.id);
  }

  /** Lets time pass. */
  pass(ms: number): void {
    for (const end = this.now + ms; this.now < end; ) this.#tick();
  }

  /** Lets time pass until a condition holds. If that takes more election timeouts than given, there is no progress. */
  until(what: string, timeouts: number, holds: () => boolean): void {
    const end = this.now + timeouts * this.timeout;
    while (!holds()) {
      if (this.now >= end) this.world.report(PROGRESS, `waited ${timeouts} election timeouts in vain until ${what}`);
      this.#tick();
    }
  }

  /** Waits for a leader that every node follows, and returns it with its followers. */
  elect(): { readonly leader: SimNode; readonly followers: SimNode[] } {
    const { nodes } = this.world;
    const isFollowed = (leader: SimNode) =>
      leader.leads && nodes.every(({ core }) => core.state.leader === leader.id && core.state.commit > 0);
    this.until("a leader is elected", ELECTION_TIMEOUTS, () => nodes.some(isFollowed));
    const leader = nodes.find(isFollowed) as SimNode;
    return { leader, followers: nodes.filter((node) => node !== leader) };
  }

  #tick(): void {
    const { world } = this;
    this.#schedule();
    this.now++;
    world.advanceAll(1);
    world.autoFlush = !this.#batches;
    for (const node of world.nodes) {
      if (!this.isRunning(node)) this.#stalled.add(node);
      // After a stall, a process fires its timers before it reads its messages.
      else if (this.#stalled.delete(node) && node.isUp) this.#serve(node);
    }
    for (const timed of this.#timedLinks.values()) this.#deliver(timed);
    for (const node of world.nodes) if (node.isUp && !this.#stalled.has(node)) this.#serve(node);
    world.autoFlush = false;
    this.onTick();
    for (const node of world.nodes) if (node.isUp && node.unflushed > 0) world.flush(node);
  }

  /** Gives each new message its time of arrival, and starts the syncs of new writes. */
  #schedule(): void {
    for (const { arrivals, latency, link, transmitter } of this.#timedLinks.values()) {
      while (arrivals.length < link.messages.length) {
        const bytes = link.messages[arrivals.length]?.length ?? 0;
        transmitter.busyUntil = Math.max(transmitter.busyUntil, this.now) + bytes / transmitter.bandwidth;
        arrivals.push(transmitter.busyUntil + latency);
      }
    }
    for (const [{ disk }, syncer] of this.#syncers) {
      if (syncer.covers > 0) continue;
      syncer.covers = disk.pending.length;
      const entries = Math.max(0, disk.written.last - disk.durable.last);
      syncer.ends = this.now + syncer.duration + entries * syncer.perEntry;
    }
  }

  #deliver({ arrivals, link }: TimedLink): void {
    for (let [next] = link.messages; next !== undefined; [next] = link.messages) {
      if ((arrivals[0] ?? Number.POSITIVE_INFINITY) > this.now) return;
      const node = this.world.node(link.to);
      if (this.#stalled.has(node)) return;
      arrivals.shift();
      // Like other hosts: the core holds one chunk between two flushes.
      if (isChunk(next) && node.isUp && node.unflushed > 0) this.world.flush(node);
      this.world.deliver(link, 0);
    }
  }

  /** Does a host's part: syncs that end, snapshots that have arrived, and timers. */
  #serve(node: SimNode): void {
    const { world } = this;
    const syncer = this.#syncerOf(node);
    if (syncer.covers > 0 && syncer.ends <= this.now) {
      world.makeDurable(node, syncer.covers);
      syncer.covers = 0;
    }
    if (node.snapshots.isComplete) world.keepSnapshot(node);
    if (node.snapshots.isUntold) world.tellSnapshot(node);
    for (const kind of TIMERS) {
      if (kind === TimerKind.ELECTION && this.holdsElectionTimers) continue;
      const deadline = node.deadlines[kind] ?? UNARMED;
      if (deadline !== UNARMED && deadline <= node.clock) world.fire(node, kind);
    }
  }

  #checkEvent(node: SimNode, kind: number, first: number): void {
    if (kind === EventKind.ROLE && this.steady.has(node)) {
      this.world.report(HEARTBEATS, `node ${node.id} changes its role at ${this.now} ms, although its lines work`);
    }
    if (kind === EventKind.REGRESSED && !this.#rolledBack.has(first)) {
      this.world.report(
        REGRESSION,
        `node ${node.id} reports that node ${first} has lost entries, and it has lost none`,
      );
    }
  }

  #syncerOf(node: SimNode): Syncer {
    return this.#syncers.get(node) as Syncer;
  }
}

const TIMERS = [TimerKind.ELECTION, TimerKind.HEARTBEAT] as const;

/** Election timeouts within which a majority must have elected a leader. Each split vote takes up to two. */
export const ELECTION_TIMEOUTS = 60;
