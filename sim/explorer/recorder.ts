/** Records the history of a run, position by position, without influencing it. */

import { Header, MemberRole, MessageKind, TimerKind } from "../../host/core/abi.js";
import { EMPTY_LOG } from "../base/log-tree.js";
import { membersOf } from "../base/messages.js";
import type { Envelope, MessageObserver } from "../core-world/network.js";
import { kindOf } from "../core-world/network.js";
import { type SimNode, UNARMED } from "../core-world/sim-node.js";
import type { Step, Tap } from "../core-world/step.js";
import type { World } from "../core-world/world.js";
import { Delivery, History, LIST_EVERY, LinkState, MessageColumn, Moment, NodeBit, NodeColumn } from "./history.js";
import { STEP_TICKS } from "./scene/scene.js";
import { Table } from "./table.js";
import { effectsAt } from "./text/effect-text.js";

/** The columns whose changes make an event noteworthy. */
const NEWS = [NodeColumn.ROLE, NodeColumn.TERM, NodeColumn.LEADER, NodeColumn.COMMIT, NodeColumn.WRITTEN] as const;

const LINK_STEPS: readonly string[] = ["BLOCK", "UNBLOCK", "HINDER", "RELIEVE"];

/** Nodes that a step may have changed. Time changes only what is known of clocks that run at other rates. */
function concernedBy(step: Step | null, nodes: readonly SimNode[]): readonly SimNode[] {
  if (step === null || step.do === "INJECT") return nodes;
  if (step.do === "DELIVER" || step.do === "CORRUPT") return nodes.filter(({ id }) => id === step.to);
  if (!("node" in step)) return [];
  return step.node === 0 ? nodes.filter(({ rate }) => rate !== 1) : nodes.filter(({ id }) => id === step.node);
}

type Routine = Extract<Step, { do: "TIMER" | "DELIVER" }>;

/** Whether a step mostly changes nothing: a timer, or a message with which leaders and followers keep in touch. */
function isRoutine(step: Step): step is Routine {
  if (step.do === "TIMER") return true;
  return step.do === "DELIVER" && (step.kind === MessageKind.APPEND || step.kind === MessageKind.APPEND_REPLY);
}

export class Recorder implements MessageObserver {
  /** The nodes that are paused. */
  readonly paused: Set<number>;
  /** Whether a step has begun and is not recorded yet. */
  #isOpen = false;
  #isCrash = false;
  #step: Step | null = null;
  #elapsed = 0;
  #message = 0;
  /** The messages that were made, and are not on their links yet. */
  #waiting: Envelope[] = [];
  readonly #row = new Int32Array(NodeColumn.size);
  readonly #moment = new Int32Array(Moment.size);
  readonly #sent = new Int32Array(MessageColumn.size);
  /** The members' roles, by configuration entry. */
  readonly #roles = new Map<number, ReadonlyMap<number, number>>();

  /** @param history the history of the world so far; a new one by default */
  constructor(
    readonly world: World,
    readonly history: History = new History(),
    paused: Iterable<number> = [],
  ) {
    this.paused = new Set(paused);
    world.tap = this.tap;
    world.network.pool.observer = this;
    if (history.moments.length > 0) this.#resume();
    else this.#begin();
  }

  /** Records the beginning of a step, which completes the previous one. */
  readonly tap: Tap = (step, hold) => {
    this.settle();
    this.history.steps.push({ step, hold });
    this.#isOpen = true;
    this.#isCrash = step.do === "CRASH" || step.do === "LOSE_DISK";
    this.#step = step;
    this.#message = 0;
    if (step.do === "ADVANCE" && step.node === 0) this.#elapsed += step.ms;
  };

  /** Records the result of the last step. */
  settle(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#leave();
    this.#holdUp();
    this.#look();
  }

  /** Stops observing the world. */
  close(): void {
    this.world.tap = null;
    this.world.network.pool.observer = null;
  }

  made(envelope: Envelope): void {
    const { bytes, from, length, serial, to, words } = envelope;
    const { messages } = this.history;
    if (messages.length !== serial - 1) throw new Error(`message ${serial} comes after ${messages.length} others`);
    const row = this.#sent;
    row[MessageColumn.MADE] = this.history.length;
    row[MessageColumn.FROM] = from;
    row[MessageColumn.TO] = to;
    row[MessageColumn.KIND] = kindOf(envelope);
    row[MessageColumn.FLAGS] = words[Header.flags >> 2] as number;
    row[MessageColumn.TERM] = words[Header.term >> 2] as number;
    row[MessageColumn.OFFSET] = this.history.keep(bytes.subarray(0, length));
    row[MessageColumn.LENGTH] = length;
    messages.push(row);
    this.#waiting.push(envelope);
  }

  gone(envelope: Envelope): void {
    const { messages } = this.history;
    const row = envelope.serial - 1;
    const delivery = this.#deliveryOf(envelope);
    // One that arrives at once, as the step that made it ends it, has left, too.
    if (delivery === Delivery.DELIVERED && messages.at(row, MessageColumn.LEFT) === 0) this.#left(envelope);
    messages.set(row, MessageColumn.ENDED, this.history.length);
    messages.set(row, MessageColumn.DELIVERY, delivery);
    const at = this.#waiting.indexOf(envelope);
    if (at >= 0) this.#waiting.splice(at, 1);
  }

  #deliveryOf(envelope: Envelope): number {
    const step = this.#step;
    const isAbout = step !== null && "to" in step && step.from === envelope.from && step.to === envelope.to;
    if (isAbout && (step.do === "DELIVER" || step.do === "CORRUPT" || step.do === "DROP")) {
      this.#message = envelope.serial;
      if (step.do === "DROP") return Delivery.DROPPED;
      return this.world.node(step.to).isUp ? Delivery.DELIVERED : Delivery.UNHEARD;
    }
    if (step?.do === "INJECT") return Delivery.DELIVERED;
    return envelope.nth === 0 && this.#isCrash ? Delivery.NEVER_LEFT : Delivery.CUT;
  }

  // Records a message that has left its node.

  #left(envelope: Envelope): void {
    this.history.messages.set(envelope.serial - 1, MessageColumn.LEFT, this.history.length);
    this.history.messages.set(envelope.serial - 1, MessageColumn.NTH, envelope.nth);
  }

  #leave(): void {
    if (this.#waiting.length === 0) return;
    for (const envelope of this.#waiting) if (envelope.nth > 0) this.#left(envelope);
    this.#waiting = this.#waiting.filter(({ nth }) => nth === 0);
  }

  /** Records a step that delays or releases a message. A released message counts as sent again. */
  #holdUp(): void {
    const step = this.#step;
    if (step?.do !== "HOLD_UP" && step?.do !== "LET_GO") return;
    const { network } = this.world;
    const envelope = step.do === "HOLD_UP" ? network.heldUp.at(-1) : network.link(step.from, step.to).messages.at(-1);
    if (envelope === undefined) return;
    const { length, messages } = this.history;
    this.#message = envelope.serial;
    messages.set(envelope.serial - 1, step.do === "HOLD_UP" ? MessageColumn.HELD : MessageColumn.FREED, length);
  }

  #look(): void {
    const { history, world } = this;
    const step = this.#step;
    for (const node of concernedBy(step, world.nodes)) this.#writeNode(node);
    this.#writeMoment(history.length, this.#tick());
    if (step !== null && LINK_STEPS.includes(step.do) && "to" in step) {
      const { blocked, hindrance } = world.network.link(step.from, step.to);
      const state = blocked ? LinkState.CUT : hindrance === null ? LinkState.WELL : LinkState.HINDERED;
      history.links.push([history.length, step.from, step.to, state]);
    }
    this.#tell();
    if (history.length % LIST_EVERY === 0) history.lists[history.length / LIST_EVERY] = this.#inFlight();
  }

  /** Records the step as an event, unless it is the passing of time, or a timer that finds the leader in contact. */
  #tell(): void {
    const step = this.#step;
    if (step === null || (step.do === "ADVANCE" && step.node === 0)) return;
    const { history } = this;
    const isNews =
      !isRoutine(step) ||
      NEWS.some((column) => this.#hasChanged(step.do === "DELIVER" ? step.to : step.node, column)) ||
      effectsAt(history, history.length).length > 0;
    if (isNews) history.news.push([history.length]);
    if (isNews || step.do !== "TIMER" || step.timer !== TimerKind.ELECTION) history.told.push([history.length]);
  }

  #hasChanged(node: number, column: number): boolean {
    const { history } = this;
    return history.node(node, history.length, column) !== history.node(node, history.length - 1, column);
  }

  #inFlight(): number[] {
    const serials = this.world.network.inFlight().map(({ serial }) => serial);
    return [...serials, ...this.#waiting.map(({ serial }) => serial)].sort((a, b) => a - b);
  }

  #tick(): number {
    const { length, moments, steeredFrom } = this.history;
    if (length === 0) return 0;
    const before = moments.at(length - 1, Moment.TICK);
    if (length <= steeredFrom) return before + STEP_TICKS;
    return before + this.#elapsed - moments.at(length - 1, Moment.ELAPSED);
  }

  #writeMoment(position: number, tick: number): void {
    const row = this.#moment;
    const step = this.#step;
    row[Moment.TICK] = tick;
    row[Moment.ELAPSED] = this.#elapsed;
    this.world.digest.store(row, Moment.DIGEST);
    row[Moment.MESSAGE] = this.#message;
    row[Moment.COMMITTED] = this.world.committed;
    row[Moment.MESSAGES] = this.history.messages.length;
    row[Moment.ENTRIES] = this.history.terms.length;
    row[Moment.NODE] = step === null ? 0 : "node" in step ? step.node : step.do === "DELIVER" ? step.to : 0;
    if (this.history.moments.length !== position) throw new Error(`position ${position} is not the next one`);
    this.history.moments.push(row);
  }

  #writeNode(node: SimNode): void {
    const row = this.#row;
    const { disk } = node;
    row[NodeColumn.SINCE] = this.history.length;
    row[NodeColumn.WRITTEN] = disk.written.tip;
    row[NodeColumn.DURABLE] = disk.durable.tip;
    row[NodeColumn.COMPACTED] = disk.compacted;
    row[NodeColumn.SNAPSHOT] = disk.snapshot?.index ?? 0;
    row[NodeColumn.WRITES] = disk.pending.length;
    row[NodeColumn.READS] = node.pendingReads.count;
    row[NodeColumn.READS_ANSWERED] = node.counts.readsAnswered;
    row[NodeColumn.TRUNCATIONS] = node.counts.truncations;
    row[NodeColumn.ELECTION] = this.#deadline(node, 0);
    row[NodeColumn.HEARTBEAT] = this.#deadline(node, 1);
    row[NodeColumn.HEARD] = node.isUp ? Math.max(0, node.core.state.lastHeard - node.clock + this.#elapsed) : 0;
    this.#writeCore(node, row);
    const table = this.history.nodes[node.id] as Table;
    if (!table.endsWith(row)) table.push(row);
    this.#nameTerms(disk.written.tip);
  }

  #writeCore(node: SimNode, row: Int32Array): void {
    const { disk } = node;
    let bits = (node.isLost ? NodeBit.LOST : 0) | (node.isWitness ? NodeBit.WITNESS : 0);
    if (this.paused.has(node.id)) bits |= NodeBit.PAUSED;
    if (!node.isUp) {
      row.fill(0, NodeColumn.ROLE, NodeColumn.WRITTEN);
      row[NodeColumn.TERM] = disk.term;
      row[NodeColumn.VOTE] = disk.vote;
      row[NodeColumn.CONFIGURATION] = this.world.tree.configuration(disk.written.tip);
      row[NodeColumn.TRANSFER] = 0;
      row[NodeColumn.FAILURE] = 0;
    } else {
      const { state } = node.core;
      // The current configuration may not have reached the disk yet.
      const offset = disk.written.at(Math.min(state.configurationIndex, disk.written.last));
      bits |= NodeBit.UP | (state.quiescence !== 0 ? NodeBit.QUIET : 0);
      row[NodeColumn.ROLE] = state.role;
      row[NodeColumn.TERM] = state.term;
      row[NodeColumn.VOTE] = state.vote;
      row[NodeColumn.LEADER] = state.leader;
      row[NodeColumn.COMMIT] = state.commit;
      row[NodeColumn.APPLIED] = state.applied;
      row[NodeColumn.CONFIGURATION] = this.world.tree.configuration(offset);
      row[NodeColumn.TRANSFER] = state.transferTarget;
      row[NodeColumn.FAILURE] = state.failure;
    }
    row[NodeColumn.BITS] = bits | this.#membership(node, row[NodeColumn.CONFIGURATION] as number);
  }

  #membership(node: SimNode, configuration: number): number {
    // One that was never added knows no configuration, not even the first.
    if (configuration === EMPTY_LOG && node.bootstrap.length === 0) return 0;
    let roles = this.#roles.get(configuration);
    if (roles === undefined) {
      const members = membersOf(this.world.configurationBytes(configuration));
      roles = new Map(members.map((member) => [member.id, member.roles]));
      this.#roles.set(configuration, roles);
    }
    const own = roles.get(node.id);
    if (own === undefined) return 0;
    return NodeBit.MEMBER | ((own & MemberRole.LEARNER) !== 0 ? NodeBit.LEARNER : 0);
  }

  /** When a timer fires in the world's time, if the node's clock goes on as true time does. */
  #deadline(node: SimNode, kind: number): number {
    const deadline = node.deadlines[kind] ?? UNARMED;
    return deadline === UNARMED ? UNARMED : Math.max(0, deadline - node.clock + this.#elapsed);
  }

  /** Records the terms of new entries. The tree forgets them if a crash undoes an entry that no other node has seen. */
  #nameTerms(tip: number): void {
    const { terms } = this.history;
    const { tree } = this.world;
    for (let id = tip; id !== EMPTY_LOG && terms[id] === undefined; id = tree.parent(id)) terms[id] = tree.term(id);
  }

  // How it begins.

  #begin(): void {
    this.history.nodes = [new Table(NodeColumn.size), ...this.world.nodes.map(() => new Table(NodeColumn.size))];
    this.#look();
  }

  /** Continues an existing history. The world must be in the state in which that ends. */
  #resume(): void {
    const { history, world } = this;
    this.#elapsed = history.moment(history.length, Moment.ELAPSED);
    this.#waiting = world.nodes.flatMap((node) => [...node.held]);
  }
}
