/** Scripted runs of the core: each step is one line of a test, and logs, messages and roles can be read as text. */

import { expectWhole, kindOf } from "../../host/base/checks.js";
import { isInstance } from "../../host/base/realms.js";
import {
  EventKind,
  MemberRole,
  PlanLimit,
  ReadKind,
  Role,
  RoleName,
  StatusCodeName,
  TimerKind,
} from "../../host/core/abi.js";
import type { MemberInfo } from "../../host/core/configuration.js";
import { describeMessage, describeRound, membersOf } from "../base/messages.js";
import { InvariantViolation } from "../base/violation.js";
import type { CoreState, CoreUnderTest } from "../engines/core-under-test.js";
import { type DiagramPart, Drawing } from "./drawing.js";
import { RecordingMachine } from "./machine.js";
import type { Envelope, Link } from "./network.js";
import {
  checkPart,
  checkWhole,
  configurationOf,
  refuseExtraArguments,
  type ScenarioOptions,
  setUp,
} from "./scenario-arguments.js";
import { Assumptions } from "./scenario-assumptions.js";
import { FailingEffect, type SimNode, UNARMED } from "./sim-node.js";
import { World } from "./world.js";

export { CAPACITY, entriesOf, type ScenarioOptions, type Start } from "./scenario-arguments.js";

/** If the network is not quiet after this many deliveries, there is a bug. */
const DELIVERIES = 10_000;
/** The firings within which a timer must take effect: it is re-armed once for each leader that the node heard from. */
const FIRINGS = 3;
/** The diagram keeps so many of its latest lines, which take a few MB. */
const DIAGRAM_LINES = 20_000;
const HINT = "To see the run, catch this error and print the scenario's diagram().";
const encoder = new TextEncoder();

/**
 * A cluster in which nothing happens until a step says so. Its nodes have the ids 1, 2, and so on. A step that breaks
 * one of Raft's rules throws an `InvariantViolation`. A wrong argument throws too.
 * @example
 * const cluster = new Scenario(new V8Core(), { nodes: 3 });
 * cluster.elect(1);
 * cluster.commit(1, "x");
 * cluster.applied(3); // "2:x"
 */
export class Scenario {
  static {
    refuseExtraArguments(Scenario.prototype, ["commit", "deliverAmong", "isolate", "live", "mute"]);
  }

  /** The simulated world, for faults that have no step here. The diagram needs its `tap`, so do not replace that. */
  readonly world: World;
  /** Bytes that each link carries in a ms of `live`. */
  bandwidth = Number.POSITIVE_INFINITY;
  /** How many ms of `live` each message takes. */
  latency = 0;
  /** Bytes of the first message of a link that have arrived. */
  readonly #arrived = new Map<Link, number>();
  /** When the messages in flight arrive, in ms of `live`, by their number. */
  #arrivals = new Map<number, number>();
  #lived = 0;
  #lines: string[] = [];
  readonly #heldLinks = new Set<Link>();
  readonly #drawing = new Drawing(true, DIAGRAM_LINES);
  /** The tracker of the assumptions that the script breaks; undefined while the nodes start. */
  readonly #assumptions: Assumptions | undefined;

  /** Starts the nodes on an engine, such as `new V8Core()`. */
  constructor(core: CoreUnderTest, options: ScenarioOptions) {
    if (typeof core?.create !== "function")
      throw new TypeError("a scenario needs a core: write new Scenario(new V8Core(), { nodes: 3 })");
    const { members, ...setup } = setUp(options);
    this.world = new World({
      ...setup,
      core,
      onEvent: (node, kind, first, second) => this.#note(node, kind, first, second),
      explain: (violation) => this.#explain(violation),
    });
    this.#assumptions = new Assumptions(this.world, setup.nodes);
    this.#assumptions.configures(members);
    this.#drawing.begin(this.world);
    this.world.tap = (step) => {
      this.#assumptions?.step(step);
      this.#drawing.step(step);
    };
  }

  /** Blames the script for a broken rule if it has broken one of Raft's assumptions, and otherwise the core. */
  #explain(violation: InvariantViolation): Error {
    const { circumstances, detail, rule } = violation;
    if (this.#assumptions === undefined && rule !== "log matching") return violation;
    if (this.#assumptions === undefined) return new Error(`no run of Raft leads to the given logs: ${detail}`);
    this.#drawing.note(`broken: ${rule}: ${detail}`);
    const mistake = this.#assumptions.mistakeBehind(rule);
    if (mistake === undefined) return new InvariantViolation(rule, detail, circumstances, HINT);
    // A script may provoke a stale read on purpose, and expect the violation.
    if (rule === "linearizable reads") return new InvariantViolation(rule, detail, circumstances, HINT, `${mistake}\n`);
    return new Error(`${mistake}\nAs a result, ${detail}.\n${HINT}`);
  }

  /** A simulated node, with its `clock`, its `disk` and its `plan`. */
  node(id: number): SimNode {
    expectWhole("the node's id", id, 1, this.world.nodes.length);
    return this.world.node(id);
  }
  /** The fields of a running node's core, such as `role`, `term` and `commit`. */
  state(id: number): CoreState {
    return this.node(id).core.state;
  }

  /** Checks a step's node ids. Otherwise a step with a wrong id would do nothing, and its test would pass. */
  #expectNodes(step: string, ids: readonly (number | undefined)[], min = 0): void {
    for (const id of ids) if (id !== undefined) this.node(id);
    if (ids.length < min || ids.some((id, i) => id === undefined || ids.indexOf(id) < i))
      throw new TypeError(`${step} got the ids [${ids.map(kindOf)}]: give ${Math.max(min, 1)} or more different nodes`);
  }

  /** A filter for links and messages; an end that is left out matches any node. */
  #between(step: string, from?: number, to?: number): (link: Link | Envelope) => boolean {
    const ends = [from, to].filter((id) => id !== undefined);
    this.#expectNodes(step, ends);
    return (link) => (from ?? link.from) === link.from && (to ?? link.to) === link.to;
  }

  #link(from: number, to: number): Link {
    if (this.node(from) === this.node(to)) throw new RangeError(`node ${from} has no link to itself: give two nodes`);
    return this.world.network.link(from, to);
  }

  /** The name of a request's status code. The diagram shows it if it is an error. */
  #outcome(status: number): string {
    if (status < 0) this.#drawing.effect(`refused: ${statusOf(status)}`);
    return statusOf(status);
  }

  #fire(id: number, timer: keyof typeof TimerKind): void {
    const node = this.node(id);
    if (node.deadlines[TimerKind[timer]] === UNARMED)
      throw new Error(`node ${id} has no ${timer.toLowerCase()} timer running: it is ${this.describe(id)}`);
    this.world.fire(node, TimerKind[timer]);
  }

  // What happens.

  /** Fires a node's election timer until it takes effect, usually with pre-votes. Only this node's clock moves. */
  expire(id: number): void {
    const node = this.node(id);
    for (let i = 0; i < FIRINGS; i++) {
      const lines = this.#lines.length;
      this.#fire(id, "ELECTION");
      if (node.core.state.role !== Role.FOLLOWER || this.#lines.length > lines) return;
    }
  }

  /** Elects a node: time passes on all nodes, so that none sticks to a leader, and then it campaigns and wins. */
  elect(id: number): void {
    this.forgetLeaders();
    this.expire(id);
    this.deliverAll();
    if (!this.node(id).leads) throw new Error(`node ${id} was not elected: ${this.describe(id)}`);
  }

  /** Lets two election timeouts pass on all nodes, without firing any timer. */
  forgetLeaders(): void {
    this.world.advanceAll(2 * Math.max(...this.world.nodes.map(({ plan }) => plan.electionTimeout)));
  }

  /** Lets time pass on one node, without firing any timer. */
  advance(id: number, ms: number): void {
    expectWhole("ms", ms, 0, PlanLimit.NUMBER);
    this.world.advance(this.node(id), ms);
  }

  /** Fires a leader's heartbeat timer. Only this node's clock moves. The leader steps down once the heartbeats of a
   * whole election timeout have gone unanswered. */
  heartbeat(id: number): void {
    this.#fire(id, "HEARTBEAT");
  }

  /** Proposes a text; returns the name of the status code. */
  propose(id: number, text: string): string {
    if (typeof text !== "string") throw new TypeError(`the command is ${kindOf(text)}: give a string`);
    return this.#outcome(this.world.propose(this.node(id), encoder.encode(text)));
  }

  /** Delivers the oldest message on a link; returns the name of the status code. */
  deliver(from: number, to: number): string {
    return this.deliverAt(from, to, 0);
  }

  /** Delivers the message at a position of a link, where 0 is the oldest; returns the name of the status code. */
  deliverAt(from: number, to: number, position: number): string {
    const link = this.world.network.link(from, to);
    const envelope = link.messages[position];
    if (envelope === undefined) throw new Error(`nothing is in flight from ${from} to ${to}`);
    this.#lines.push(this.#drawing.describe(envelope));
    return statusOf(this.world.deliver(link, position));
  }

  /**
   * Makes everything durable, including received snapshots, and delivers everything, in the order of sending, until
   * nothing is left except on held links.
   */
  deliverAll(): void {
    for (let i = 0, max = DELIVERIES + this.world.network.count; i < max; i++) {
      this.#finishWrites();
      if (!this.#deliverOldest()) return;
    }
    throw new Error("the network does not become quiet");
  }

  /** Delivers on the link with the oldest message, passing over held links; false if there is no message. */
  #deliverOldest(links = this.world.network.links): boolean {
    let oldest: Envelope | undefined;
    for (const link of links) {
      if (link.messages.length === 0 || this.#heldLinks.has(link)) continue;
      for (const envelope of link.messages)
        if (oldest === undefined || envelope.serial < oldest.serial) oldest = envelope;
    }
    if (oldest !== undefined) this.deliver(oldest.from, oldest.to);
    return oldest !== undefined;
  }

  #finishWrites(): void {
    for (const node of this.world.nodes) if (node.isUp && node.disk.pending.length > 0) this.world.makeDurable(node);
    for (const node of this.world.nodes) if (node.isUp && node.snapshots.isComplete) this.install(node.id);
  }

  /** Loses all messages in flight, or those from one node, or those on one link. */
  drop(from?: number, to?: number): void {
    for (const link of this.world.network.links.filter(this.#between("drop", from, to))) {
      while (link.messages.length > 0) this.world.drop(link, 0);
    }
  }

  /** Cuts a group of nodes off from all others, in both directions. Messages already in flight still arrive. */
  isolate(...ids: readonly number[]): void {
    this.#expectNodes("isolate", ids, 1);
    if (ids.length === this.world.nodes.length)
      throw new TypeError("isolate got all nodes: give one side of the partition");
    for (const link of this.world.network.links) {
      if (ids.includes(link.from) !== ids.includes(link.to)) this.world.block(link);
    }
  }

  /** Cuts the links from one node to the others, or to some of them. */
  mute(from: number, ...to: readonly number[]): void {
    this.#expectNodes("mute", [from, ...to]);
    for (const link of this.world.network.links) {
      if (link.from === from && (to.length === 0 || to.includes(link.to))) this.world.block(link);
    }
  }

  /**
   * Makes the messages from one node to another wait, including those in flight, while time passes and others are
   * delivered. Only `deliver`, `deliverAt` and `deliverOnly` still deliver them.
   * @example
   * cluster.holdLink(1, 2);
   * cluster.live(500);
   * cluster.releaseLink(1, 2);
   */
  holdLink(from: number, to: number): void {
    this.#heldLinks.add(this.#link(from, to));
    this.#drawing.note(`hold ${from} -> ${to}`);
  }

  /** Ends `holdLink`. The waiting messages arrive, in order, with the next step that delivers messages. */
  releaseLink(from: number, to: number): void {
    if (this.#heldLinks.delete(this.#link(from, to))) this.#drawing.note(`release ${from} -> ${to}`);
    else throw new Error(`the link from ${from} to ${to} is not held: give releaseLink the arguments of holdLink`);
  }

  /** Ends all cuts of `isolate` and `mute`. Held links stay held. */
  heal(): void {
    for (const link of this.world.network.links) if (link.blocked) this.world.unblock(link);
  }

  /** Makes the oldest writes of a node durable; by default, all of them. */
  durable(id: number, count?: number): void {
    checkWhole("the count of durable", count);
    this.world.makeDurable(this.node(id), count);
  }
  /** Stops a node at once. Of its writes that are not durable yet, the oldest `keep` survive; by default, none. */
  crash(id: number, keep?: number): void {
    checkWhole("the number of writes that crash keeps", keep);
    if (!this.node(id).isUp) throw new Error(`node ${id} is already down`);
    this.world.crash(this.node(id), keep);
  }
  /** Starts a crashed node from its disk. */
  restart(id: number): void {
    if (this.node(id).isUp) throw new Error(`node ${id} is running: crash it first`);
    this.world.restart(this.node(id));
  }
  /** Lets the next effect of this kind fail on a node. */
  fail(id: number, effect: FailingEffect): void {
    if (!Object.values(FailingEffect).includes(effect))
      throw new TypeError(`the effect is ${kindOf(effect)}: give one such as FailingEffect.APPEND`);
    this.world.failNext(this.node(id), effect);
  }

  // Snapshots, members, reads, transfers.

  /** Takes a snapshot of what is applied, and reports it to the core. */
  snapshot(id: number): string {
    if (!this.world.takeSnapshot(this.node(id))) throw new Error(`node ${id} cannot take a snapshot`);
    return this.tell(id);
  }
  /** Reports the newest durable snapshot to the core; returns the name of the status code. */
  tell(id: number): string {
    return statusOf(this.world.tellSnapshot(this.node(id)));
  }
  /** Makes the received snapshot durable, and reports it to the core. */
  install(id: number): string {
    this.world.keepSnapshot(this.node(id));
    return this.tell(id);
  }
  /** Proposes a configuration, with bits of ConfigurationFlag; returns the name of the status code. */
  reconfigure(id: number, members: readonly MemberInfo[], flags?: number): string {
    return this.#reconfigure(id, members, flags, false);
  }
  /** Like `reconfigure`, even if the remaining members are not a majority that the leader is in contact with. */
  forceReconfigure(id: number, members: readonly MemberInfo[], flags?: number): string {
    return this.#reconfigure(id, members, flags, true);
  }
  #reconfigure(id: number, members: readonly MemberInfo[], flags: number | undefined, force: boolean): string {
    const status = this.world.reconfigure(this.node(id), configurationOf(members, flags), force);
    if (status >= 0) this.#assumptions?.configures(members);
    return this.#outcome(status);
  }
  /** Asks a leader to transfer its leadership, by default (0) to the best member; returns the status code's name. */
  transfer(id: number, target?: number): string {
    checkWhole("the target of transfer", target);
    return this.#outcome(this.world.transfer(this.node(id), target ?? 0));
  }
  /**
   * Requests a read, by default by a round of heartbeats. A read by `"lease"` falls back to such a round if there is no
   * lease, as is always so without `capacity.leaseDrift`. The `state` of the result says what became of the read.
   */
  read(id: number, kind?: ReadKind | "index" | "lease"): Read {
    const node = this.node(id);
    const code = kind === "lease" ? ReadKind.LEASE : kind === "index" || kind === undefined ? ReadKind.INDEX : kind;
    if (!Object.values(ReadKind).includes(code))
      throw new TypeError(`a read of kind ${kindOf(kind)}: give "index" or "lease"`);
    const read: Read = { state: "waiting", status: "" };
    node.pendingReads.onNext = (answered) => {
      read.state = answered ? "answered" : "refused";
      this.#drawing.effect(`a read on ${id} is ${read.state}`);
    };
    if (code === ReadKind.LEASE && node.isUp) this.#assumptions?.readsByLease(read);
    read.status = this.#outcome(this.world.read(node, code));
    return read;
  }

  /**
   * Delivers a message that the test made for `node(id).plan.cluster`; returns the name of the status code. Raft trusts
   * its members, so a message that no correct node would send can make a correct core break a rule.
   */
  inject(message: Uint8Array): string {
    this.#lines.push(describeMessage(message));
    this.#drawing.note(`inject ${describeMessage(message)}${describeRound(message)}`);
    return statusOf(this.world.inject(message));
  }

  // What can be observed.

  /** The index and term of each entry that a node has written, as in "1:1 2:1 3:2". */
  log(id: number): string {
    const { written } = this.node(id).disk;
    return Array.from({ length: written.last }, (_, i) => `${i + 1}:${this.world.tree.term(written.at(i + 1))}`).join(
      " ",
    );
  }

  /** The index and payload of each entry that a node has applied since its start, as in "2:x 4:y". */
  applied(id: number): string {
    const { machine } = this.node(id);
    if (!(machine instanceof RecordingMachine)) throw new Error("scenarios record what is applied");
    return machine.applied.map(({ index, payload }) => `${index}:${payload}`).join(" ");
  }

  /**
   * The members of a node's configuration in force, as in "1 2 3L 4W 5O". O votes in the outgoing set, B in both; L is
   * a learner, W a witness; P is to be promoted.
   */
  members(id: number): string {
    return membersOf(this.node(id).core.configuration())
      .map(({ id: member, roles }) => `${member}${rolesText(roles)}`)
      .join(" ");
  }

  /** Whether a node is quiescent, which means that no timer runs. */
  isQuiescent(id: number): boolean {
    return this.state(id).quiescence !== 0;
  }

  /** A node's state as text, such as "LEADER t2 commit=3", or "DOWN". */
  describe(id: number): string {
    if (!this.node(id).isUp) return "DOWN";
    const { role, term, commit, failure } = this.state(id);
    const stopped = failure === 0 ? "" : ` stopped by ${statusOf(failure)}`;
    return `${RoleName[role] ?? role} t${term} commit=${commit}${stopped}`;
  }

  /** The messages in flight, in the order of sending; optionally those on one link. */
  inFlight(from?: number, to?: number): string[] {
    return this.world.network
      .inFlight()
      .filter(this.#between("inFlight", from, to))
      .map(describe);
  }

  /** The messages that a node holds back until its disk is done. */
  held(id: number): string[] {
    return this.node(id).held.map(describe);
  }

  /** The messages that were delivered since the last call, and their consequences, as text. */
  transcript(): string {
    const text = this.#lines.join("\n");
    this.#lines = [];
    return text;
  }

  /**
   * The run so far as a space-time diagram, with a column for each node. It changes nothing, and also works after a
   * violation. Only the last 20,000 lines are kept.
   * @example
   * console.log(cluster.diagram());
   * console.log(cluster.diagram({ from: 120, to: 150 })); // these steps
   * console.log(cluster.diagram({ last: 40 })); // the last 40 lines
   */
  diagram(part?: DiagramPart): string {
    checkPart(part);
    return this.#drawing.lines(part).join("\n");
  }

  // Steps that combine several others.

  /** Proposes commands one after the other, and delivers each to all reachable nodes. */
  commit(id: number, ...commands: readonly string[]): void {
    if (commands.length === 0) throw new TypeError("commit got no command: write commit(id, command)");
    for (const command of commands) {
      const status = this.propose(id, command);
      if (status !== "OK") throw new Error(`node ${id} answers ${command} with ${status}`);
      this.deliverAll();
    }
  }

  /** Fires `count` heartbeats, by default one, and delivers everything after each. Stops if the leader steps down. */
  rounds(id: number, count?: number): void {
    checkWhole("the count of rounds", count);
    if (count !== 0 && !this.node(id).leads)
      throw new Error(`rounds needs a leader, and node ${id} is ${this.describe(id)}`);
    for (let i = 0; i < (count ?? 1) && this.node(id).leads; i++) {
      this.heartbeat(id);
      this.deliverAll();
    }
  }

  /** Delivers the oldest message until a condition is met. Meanwhile, no snapshot is installed. */
  deliverUntil(holds: () => boolean): void {
    for (let i = 0, max = DELIVERIES + this.world.network.count; i < max && !holds(); i++) {
      if (!this.#deliverOldest()) break;
    }
    const result: unknown = holds();
    if (isInstance(result, Promise)) throw new TypeError("deliverUntil does not await: give a synchronous function");
    if (!result) throw new Error("everything is delivered, and the condition does not hold");
  }

  /** Gives one node several inputs, such as proposals and messages, before it writes or sends anything. */
  batch(id: number, inputs: () => void): void {
    this.world.autoFlush = false;
    try {
      if (isInstance(inputs(), Promise)) throw new TypeError("batch does not await: give a synchronous function");
    } finally {
      this.world.autoFlush = true;
    }
    this.world.flush(this.node(id));
    const other = this.world.nodes.find(({ unflushed }) => unflushed > 0);
    if (other !== undefined)
      throw new Error(`batch flushes only node ${id}: give node ${other.id} its inputs outside it`);
  }

  /** The position of the oldest message on a link whose line contains a text. */
  #find(from: number, to: number, part: string): number {
    if (typeof part !== "string")
      throw new TypeError(`the text to look for is ${kindOf(part)}: give one such as "APPEND"`);
    const position = this.inFlight(from, to).findIndex((line) => line.includes(part));
    if (position < 0) throw new Error(`no ${part} is in flight from ${from} to ${to}: ${this.inFlight(from, to)}`);
    return position;
  }

  /** Delivers the oldest message on a link whose line contains a text; others may be overtaken. */
  deliverOnly(from: number, to: number, part: string): string {
    return this.deliverAt(from, to, this.#find(from, to, part));
  }

  /** Delivers everything between some nodes until nothing is left there. */
  deliverAmong(...ids: readonly number[]): void {
    this.#expectNodes("deliverAmong", ids, 2);
    const links = this.world.network.links.filter(({ from, to }) => ids.includes(from) && ids.includes(to));
    for (let i = 0, max = DELIVERIES + this.world.network.count; i < max; i++) {
      if (!this.#deliverOldest(links)) return;
    }
    throw new Error(`what is between ${ids} does not become quiet`);
  }

  /** Sends the oldest message on a link whose line contains a text once more. */
  duplicate(from: number, to: number, part: string): void {
    this.world.duplicate(this.world.network.link(from, to), this.#find(from, to, part));
  }

  /** A node's host reports that a member cannot be reached; returns the name of the status code. */
  unreachable(id: number, peer: number): string {
    checkWhole("the peer of unreachable", peer ?? null);
    return statusOf(this.world.unreachable(this.node(id), peer));
  }

  /**
   * Lets time pass, ms by ms, and fires the timers when they are due. Messages arrive at once, unless `bandwidth` or
   * `latency` is set. Timers of paused nodes do not fire.
   */
  live(ms: number, ...paused: readonly number[]): void {
    expectWhole("ms", ms, 0, PlanLimit.NUMBER);
    this.#expectNodes("live", paused);
    for (const name of ["bandwidth", "latency"] as const) {
      if (typeof this[name] !== "number" || !(this[name] >= 0))
        throw new TypeError(`${name} is ${kindOf(this[name])}: give a number from 0 up`);
    }
    for (let i = 0; i < ms; i++) {
      this.world.advanceAll(1);
      for (const node of this.world.nodes) {
        for (const kind of [TimerKind.ELECTION, TimerKind.HEARTBEAT]) {
          const deadline = node.deadlines[kind] ?? UNARMED;
          const due = deadline !== UNARMED && deadline <= node.clock;
          if (due && node.isUp && !paused.includes(node.id)) this.world.fire(node, kind);
        }
      }
      if (this.bandwidth === Number.POSITIVE_INFINITY && this.latency === 0) this.deliverAll();
      else this.#transmit();
    }
  }

  /** Lets one ms pass on every link. Messages arrive in order, each with its last byte, and not before its time. */
  #transmit(): void {
    this.#lived++;
    // A new map forgets the messages that have arrived or were lost.
    const known = this.#arrivals;
    this.#arrivals = new Map();
    for (const link of this.world.network.links) {
      for (const { serial } of link.messages)
        this.#arrivals.set(serial, known.get(serial) ?? this.#lived + this.latency);
      if (this.#heldLinks.has(link)) continue;
      let arrived = (this.#arrived.get(link) ?? 0) + this.bandwidth;
      for (let [next] = link.messages; next !== undefined && next.length <= arrived; [next] = link.messages) {
        if ((this.#arrivals.get(next.serial) ?? 0) > this.#lived) break;
        arrived -= next.length;
        this.deliver(link.from, link.to);
      }
      this.#arrived.set(link, link.messages.length === 0 ? 0 : arrived);
    }
    this.#finishWrites();
  }

  #note(node: SimNode, kind: number, first: number, second: number): void {
    if (kind === EventKind.ROLE && first === Role.LEADER) this.#assumptions?.leads(node.id, second);
    if (kind === EventKind.ROLE) this.#lines.push(`   ${node.id}: ${RoleName[first] ?? first} t${second}`);
    else if (kind === EventKind.COMMIT) this.#lines.push(`   ${node.id}: commit ${first}`);
    else if (kind === EventKind.TRUNCATED) this.#lines.push(`   ${node.id}: truncate ${first}..${second}`);
    else if (kind === EventKind.STOPPED) this.#lines.push(`   ${node.id}: stopped by ${statusOf(first | 0)}`);
  }
}

/** The state of a read. */
export interface Read {
  /** The read's state, which changes when a later step answers or refuses it. */
  state: "waiting" | "answered" | "refused";
  /** The name of the status code that the core returned. */
  status: string;
}

function rolesText(roles: number): string {
  const { VOTER, OUTGOING, LEARNER, WITNESS, PROMOTE } = MemberRole;
  const both = (roles & (VOTER | OUTGOING)) === (VOTER | OUTGOING);
  const outgoing = (roles & OUTGOING) !== 0 ? "O" : "";
  const learner = (roles & LEARNER) !== 0 ? "L" : "";
  return `${both ? "B" : outgoing}${learner}${(roles & PROMOTE) !== 0 ? "P" : ""}${(roles & WITNESS) !== 0 ? "W" : ""}`;
}

function describe(envelope: Envelope): string {
  return describeMessage(envelope.bytes.subarray(0, envelope.length));
}

/** The name of a status code. */
function statusOf(status: number): string {
  return StatusCodeName[status] ?? `${status}`;
}
