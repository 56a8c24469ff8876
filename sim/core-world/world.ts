/**
 * A deterministic world of nodes in which nothing happens by itself. Every delivery, timer, durable write, lost
 * message, crash and restart is an action of a test or a driver. After each action, the rules of
 * `checkers/invariants.ts` are checked. Everything that happens is added to a digest.
 *
 * Fault model: that of the network (network.ts) and of the disks (disk.ts). Nodes crash and restart at any moment
 * between two calls, or are lost for good with their disks. Clocks stand still, jump ahead or run at different rates,
 * independently of each other, and never go back while a node runs.
 */

import { ReadKind, StatusCode, type TimerKind } from "../../host/core/abi.js";
import { toText } from "../base/bytes.js";
import { Action } from "./action.js";
import { Cluster } from "./cluster.js";
import { MessageActions } from "./message-actions.js";
import type { Envelope, Hindrance, Link } from "./network.js";
import { type FailingEffect, type SimNode, UNARMED } from "./sim-node.js";
import type { Step, Tap } from "./step.js";
import { WorldCounts } from "./world-counts.js";

export { DEFAULT_CLUSTER, type WorldOptions } from "./cluster.js";

/** A cluster, and everything that can be done to it. An action that is an input returns the core's status code. */
export class World extends Cluster {
  /** Called with every step before it is taken. */
  tap: Tap | null = null;
  readonly counts = new WorldCounts();
  readonly #messages = new MessageActions(this);

  // Messages.

  /** Delivers the message at a position of a link; if the node is down, the message is lost. */
  deliver(link: Link, position: number): number {
    return this.#messages.deliver(link, position);
  }

  /** Damages the message at a position of a link so that it must be refused, and delivers it; see damage.ts. */
  corrupt(link: Link, position: number, way: number, draw: number): number {
    return this.#messages.corrupt(link, position, way, draw);
  }

  /** Delivers a message that the test made. */
  inject(message: Uint8Array): number {
    return this.#messages.inject(message);
  }

  drop(link: Link, position: number): void {
    this.#messages.drop(link, position);
  }

  duplicate(link: Link, position: number): void {
    this.#messages.duplicate(link, position);
  }

  /** Takes a message off its link; it arrives once it is released. */
  holdUp(link: Link, position: number): Envelope {
    return this.#messages.holdUp(link, position);
  }

  /** Releases the delayed message at a position. */
  letGo(position: number): void {
    this.#messages.letGo(position);
  }

  /** Whether a message is from an earlier term than that of its receiver, which is running. */
  isOld(envelope: Envelope): boolean {
    return this.#messages.isOld(envelope);
  }

  // Time.

  /** Fires an armed timer: the node's clock moves to the deadline, unless it is already past it. */
  fire(node: SimNode, kind: TimerKind): number {
    const deadline = node.deadlines[kind] ?? UNARMED;
    if (deadline === UNARMED) throw new Error(`timer ${kind} of node ${node.id} is not armed`);
    if (this.tap !== null) this.note({ do: "TIMER", node: node.id, timer: kind });
    this.begin(Action.TIMER, node.id, kind);
    if (deadline > node.clock) this.counts.firedEarly++;
    node.clock = Math.max(node.clock, deadline);
    return this.done(node, node.timer(kind));
  }

  /** Lets time pass on a node. */
  advance(node: SimNode, ms: number): void {
    if (this.tap !== null) this.note({ do: "ADVANCE", node: node.id, ms });
    this.begin(Action.ADVANCE, node.id, ms);
    node.clock += ms;
  }

  /** Lets the same time pass on all nodes. */
  advanceAll(ms: number): void {
    if (this.tap !== null) this.note({ do: "ADVANCE", node: 0, ms });
    this.begin(Action.ADVANCE, 0, ms);
    for (const node of this.nodes) node.pass(ms);
  }

  /** Changes the rate of a node's clock, in its ms per second of true time. */
  setRate(node: SimNode, rate: number): void {
    if (this.tap !== null) this.note({ do: "RATE", node: node.id, rate });
    this.begin(Action.RATE, node.id, rate);
    if (node.rate !== rate / 1000) this.counts.ratesChanged++;
    node.rate = rate / 1000;
  }

  // Nodes and their disks.

  /**
   * @param step the step that this proposal is part of, for the trace
   * @param onStatus called with the response before the flush
   */
  propose(node: SimNode, command: Uint8Array, step?: Step, onStatus?: (node: SimNode, status: number) => void): number {
    if (this.tap !== null) this.note(step ?? { do: "COMMAND", node: node.id, payload: toText(command) });
    this.begin(Action.PROPOSE, node.id, command.length);
    const status = node.propose(command);
    onStatus?.(node, status);
    return this.done(node, status);
  }

  flush(node: SimNode): number {
    if (this.tap !== null) this.note({ do: "FLUSH", node: node.id });
    this.begin(Action.FLUSH, node.id, 0);
    return node.flush();
  }

  /** Makes the oldest `count` writes durable and reports it. */
  makeDurable(node: SimNode, count: number = node.disk.pending.length): void {
    if (this.tap !== null) this.note({ do: "DURABLE", node: node.id, count });
    this.begin(Action.DURABLE, node.id, count);
    node.makeDurable(count);
    this.done(node, 0);
  }

  /** Reports that the log is durable up to (index, term), whatever is on the disk. */
  reportDurable(node: SimNode, index: number, term: number): number {
    if (this.tap !== null) this.note({ do: "REPORT", node: node.id, index, term });
    this.begin(Action.REPORT, node.id, index);
    return this.done(node, node.reportDurable(index, term));
  }

  /** Crashes a node; the oldest `keep` writes in flight survive, and `torn` entries of the next. */
  crash(node: SimNode, keep = 0, torn = 0): void {
    if (this.tap !== null) this.note({ do: "CRASH", node: node.id, keep, torn });
    this.begin(Action.CRASH, node.id, keep);
    this.stop(node, keep, torn);
  }

  /**
   * Lets a node die between two effects of a flush: after the n-th from here on, or before the first of its next
   * flush if `effects` is 0. At most `keep` writes in flight survive, and `torn` entries of the next.
   */
  dieAfter(node: SimNode, effects: number, keep = 0, torn = 0): void {
    if (this.tap !== null) this.note({ do: "BOUNDARY", node: node.id, effects, keep, torn });
    this.begin(Action.BOUNDARY, node.id, effects);
    node.gate.dieAfter(effects, { keep, torn });
  }

  restart(node: SimNode): void {
    if (node.isLost) throw new Error(`node ${node.id} is lost with its disk`);
    if (this.tap !== null) this.note({ do: "RESTART", node: node.id });
    this.begin(Action.RESTART, node.id, 0);
    if (node.snapshots.found().term > node.disk.term) this.counts.restartsBehindSnapshot++;
    node.start();
    node.flush();
  }

  /**
   * The node stops and its disk is lost with it; it never returns. Its durable state still counts for the rules,
   * because no node can know otherwise.
   */
  loseDisk(node: SimNode): void {
    if (this.tap !== null) this.note({ do: "LOSE_DISK", node: node.id });
    this.begin(Action.LOSE_DISK, node.id, 0);
    if (node.isUp) this.stop(node, 0, 0);
    node.isLost = true;
    this.counts.disksLost++;
  }

  failNext(node: SimNode, effect: FailingEffect, kept = false): void {
    if (this.tap !== null) this.note({ do: "FAIL", node: node.id, effect, kept });
    this.begin(Action.FAIL, node.id, effect);
    node.failNext(effect, kept);
  }

  unreachable(node: SimNode, peer: number): number {
    if (this.tap !== null) this.note({ do: "UNREACHABLE", node: node.id, peer });
    this.begin(Action.UNREACHABLE, node.id, peer);
    return this.done(node, node.unreachable(peer));
  }

  /**
   * Requests a linearizable read.
   * @param request the client's request that it belongs to
   */
  read(node: SimNode, kind: number, request?: { readonly client: number; readonly key: number }): number {
    if (this.tap !== null) this.note({ do: "READ", node: node.id, kind, ...request });
    this.begin(Action.READ, node.id, kind);
    const isDeposed = this.#isDeposed(node);
    const status = node.askRead(kind);
    if (isDeposed && status >= 0) this.counts.readsAtDeposedLeaders++;
    if (kind === ReadKind.LEASE && status === StatusCode.READY) this.counts.readsByLease++;
    return this.done(node, status);
  }

  /** Proposes a configuration. Random runs never force one, so a trace does not need to say it. */
  reconfigure(node: SimNode, configuration: Uint8Array, force = false): number {
    if (this.tap !== null) this.note({ do: "RECONFIGURE", node: node.id, configuration: toText(configuration) });
    this.begin(Action.RECONFIGURE, node.id, configuration.length);
    const status = node.reconfigure(configuration, force);
    if (status >= 0) {
      this.counts.changesTaken++;
      this.operations.reconfigured(node);
    }
    return this.done(node, status);
  }

  /** Lets a leader transfer its leadership; to the best member if `target` is 0. */
  transfer(node: SimNode, target: number): number {
    if (this.tap !== null) this.note({ do: "TRANSFER", node: node.id, target });
    this.begin(Action.TRANSFER, node.id, target);
    const status = node.transfer(target);
    if (status >= 0) this.counts.transfersTaken++;
    return this.done(node, status);
  }

  /** Ends a leader's term, as a host does after it has replaced a snapshot that it was sending. */
  endTerm(node: SimNode): number {
    if (this.tap !== null) this.note({ do: "END_TERM", node: node.id });
    this.begin(Action.END_TERM, node.id, 0);
    const status = node.endTerm();
    if (status >= 0) this.counts.termsEnded++;
    return this.done(node, status);
  }

  // Snapshots.

  /** Saves the state machine durably; the core does not know of it yet. False if that is not possible now. */
  takeSnapshot(node: SimNode): boolean {
    if (this.tap !== null) this.note({ do: "SNAPSHOT", node: node.id });
    this.begin(Action.SNAPSHOT, node.id, 0);
    return node.snapshots.save();
  }

  /** Tells the core of the durable snapshot. */
  tellSnapshot(node: SimNode): number {
    if (this.tap !== null) this.note({ do: "TELL", node: node.id });
    this.begin(Action.TELL, node.id, 0);
    return this.done(node, node.tellSnapshot());
  }

  /** Makes the received snapshot durable; the core does not know of it yet. */
  keepSnapshot(node: SimNode): void {
    if (this.tap !== null) this.note({ do: "INSTALL", node: node.id });
    this.begin(Action.INSTALL, node.id, 0);
    node.snapshots.keepIncoming();
  }

  /** Loses the snapshot that is being received. */
  loseSnapshot(node: SimNode): number {
    if (this.tap !== null) this.note({ do: "LOSE", node: node.id });
    this.begin(Action.LOSE, node.id, 0);
    return this.done(node, node.snapshotFailed());
  }

  // Links.

  block(link: Link): void {
    if (this.tap !== null) this.note({ do: "BLOCK", from: link.from, to: link.to });
    this.begin(Action.BLOCK, link.from, link.to);
    link.blocked = true;
  }

  unblock(link: Link): void {
    if (this.tap !== null) this.note({ do: "UNBLOCK", from: link.from, to: link.to });
    this.begin(Action.UNBLOCK, link.from, link.to);
    link.blocked = false;
  }

  /** Hinders a link; null ends that. */
  hinder(link: Link, hindrance: Hindrance | null): void {
    const { from, to } = link;
    if (this.tap !== null)
      this.note(hindrance === null ? { do: "RELIEVE", from, to } : { do: "HINDER", from, to, ...hindrance });
    this.begin(hindrance === null ? Action.RELIEVE : Action.HINDER, from, to);
    link.hindrance = hindrance;
  }

  // Not actions: nothing happens now.

  /** Lets a node's storage answer reads later, or at once again. */
  deferReads(node: SimNode, on: boolean): void {
    if (this.tap !== null && node.readsDeferred !== on) this.note({ do: "DEFER_READS", node: node.id, on });
    node.readsDeferred = on;
  }

  /** Lets a node's host refuse chunks of snapshots, or accept them again. */
  refuseChunks(node: SimNode, on: boolean): void {
    if (this.tap !== null && node.snapshots.busy !== on) this.note({ do: "REFUSE_CHUNKS", node: node.id, on });
    node.snapshots.busy = on;
  }

  /** Reports a step to the listener. */
  note(step: Step): void {
    this.tap?.(step, !this.autoFlush);
  }

  /** Whether the node leads although another one leads in a later term. */
  #isDeposed(node: SimNode): boolean {
    if (!node.leads) return false;
    const { term } = node.core.state;
    return this.nodes.some((other) => other.leads && other.core.state.term > term);
  }
}
