/** Scripted runs of the core: each step is one line of a test, and logs, messages and roles can be read as text. */

import { expectObject, expectWhole, kindOf } from "../../host/base/checks.js";
import { warnOfUnknownOptions } from "../../host/base/warning.js";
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
import { encodeConfiguration, type MemberInfo } from "../../host/core/configuration.js";
import type { Capacity } from "../../host/core/plan.js";
import { describeMessage, type EntrySpec, encodeEntries, membersOf } from "../base/messages.js";
import type { CoreState, CoreUnderTest } from "../engines/core-under-test.js";
import { RecordingMachine } from "./machine.js";
import type { Envelope, Link } from "./network.js";
import type { NodeSetup } from "./node/setup.js";
import { TINY_CAPACITY } from "./run.js";
import { FailingEffect, type SimNode, UNARMED } from "./sim-node.js";
import { World } from "./world.js";

/** If the network is not quiet after this many deliveries, there is a bug. */
const DELIVERIES = 10_000;
/**
 * A timer must take effect after firing this many times: it is re-armed once for each leader that the node heard
 * from.
 */
const FIRINGS = 3;

/** What a node starts with; entries are written as in the papers' figures. */
export interface Start extends Omit<NodeSetup, "entries"> {
  /** Terms of the log's entries, from index 1 on; the payload of each is "index/term". */
  readonly terms?: readonly number[];
  /** Or the entries themselves. */
  readonly log?: readonly EntrySpec[];
}

export interface ScenarioOptions {
  /** The number of nodes, or what each starts with. */
  readonly nodes: number | readonly Start[];
  /** The bootstrap configuration; by default all nodes are voters. */
  readonly members?: readonly MemberInfo[];
  /** Bits of ConfigurationFlag. */
  readonly flags?: number;
  readonly capacity?: Partial<Capacity>;
  /** Writes become durable only when the scenario says so. */
  readonly slowDisks?: boolean;
}

/** Capacities for scenarios: small, but enough for every figure. */
export const CAPACITY: Capacity = { ...TINY_CAPACITY, windowBytes: 4096, uncommittedBytes: 1024, nodes: 9 };

/** Entries with these terms; the payload of each is "index/term". */
export function entriesOf(terms: readonly number[]): EntrySpec[] {
  return terms.map((term, i) => ({ term, payload: `${i + 1}/${term}` }));
}

/**
 * A cluster in which nothing happens until a step says so. Its nodes have the ids 1, 2, and so on. A step that breaks
 * one of Raft's rules throws an `InvariantViolation`.
 * @example
 * const cluster = new Scenario(new V8Core(), { nodes: 3 });
 * cluster.elect(1);
 * cluster.commit(1, "x");
 * cluster.applied(3); // "2:x"
 */
export class Scenario {
  readonly world: World;
  /** Bytes that each link carries in a ms of `live`. */
  bandwidth = Number.POSITIVE_INFINITY;
  /** How many ms of `live` each message takes. */
  latency = 0;
  /** Bytes of the first message of a link that have arrived. */
  readonly #arrived = new Map<Link, number>();
  /** When the messages in flight arrive, in ms of `live`, by their number. */
  readonly #arrivals = new Map<number, number>();
  #lived = 0;
  #lines: string[] = [];

  constructor(core: CoreUnderTest, options: ScenarioOptions) {
    if (typeof core?.create !== "function")
      throw new TypeError("a scenario needs a core: write new Scenario(new V8Core(), { nodes: 3 })");
    expectObject("options", options);
    warnOfUnknownOptions("Scenario", options, ["nodes", "members", "flags", "capacity", "slowDisks"]);
    const count = Array.isArray(options.nodes) ? options.nodes.length : options.nodes;
    expectWhole("the number of nodes", count, 1, PlanLimit.NODES);
    const starts = typeof options.nodes === "number" ? new Array<Start>(options.nodes).fill({}) : options.nodes;
    const members = options.members ?? starts.map((_, i) => ({ id: i + 1 }));
    this.world = new World({
      core,
      configuration: encodeConfiguration(members, options.flags ?? 0),
      capacity: { ...CAPACITY, nodes: Math.max(CAPACITY.nodes, members.length), ...options.capacity },
      nodes: starts.map((start) => setupOf(start, options.slowDisks !== true)),
      onEvent: (node, kind, first, second) => this.#note(node, kind, first, second),
    });
  }

  node(id: number): SimNode {
    expectWhole("the node's id", id, 1, this.world.nodes.length);
    return this.world.node(id);
  }
  /** The fields of a running node's core, such as `role`, `term` and `commit`. */
  state(id: number): CoreState {
    return this.node(id).core.state;
  }

  /** Without this check, a step with a wrong id would do nothing, and its test would pass. */
  #expectNodes(...ids: readonly (number | undefined)[]): void {
    for (const id of ids) if (id !== undefined) this.node(id);
  }

  #fire(id: number, timer: keyof typeof TimerKind): void {
    const node = this.node(id);
    if (node.deadlines[TimerKind[timer]] === UNARMED)
      throw new Error(`node ${id} has no ${timer.toLowerCase()} timer running: it is ${this.describe(id)}`);
    this.world.fire(node, TimerKind[timer]);
  }

  // What happens.

  /** Lets the election timer of a node fire until it takes effect: the node requests pre-votes, or what follows. */
  expire(id: number): void {
    const node = this.node(id);
    for (let i = 0; i < FIRINGS; i++) {
      const lines = this.#lines.length;
      this.#fire(id, "ELECTION");
      if (node.core.state.role !== Role.FOLLOWER || this.#lines.length > lines) return;
    }
  }

  /** Time passes on all nodes, so that none sticks to a leader any more. Then the node campaigns and wins. */
  elect(id: number): void {
    this.forgetLeaders();
    this.expire(id);
    this.deliverAll();
    if (!this.node(id).leads) throw new Error(`node ${id} was not elected: ${this.describe(id)}`);
  }

  /** Two election timeouts pass on all nodes; no timer fires. */
  forgetLeaders(): void {
    this.world.advanceAll(2 * Math.max(...this.world.nodes.map(({ plan }) => plan.electionTimeout)));
  }

  /** Time passes on one node; no timer fires. */
  advance(id: number, ms: number): void {
    expectWhole("ms", ms, 0, PlanLimit.NUMBER);
    this.world.advance(this.node(id), ms);
  }

  /** The heartbeat timer of a leader fires. */
  heartbeat(id: number): void {
    this.#fire(id, "HEARTBEAT");
  }

  /** Proposes a text; returns the name of the status code. */
  propose(id: number, text: string): string {
    if (typeof text !== "string") throw new TypeError(`the command is ${kindOf(text)}: give a string`);
    return statusOf(this.world.propose(this.node(id), new TextEncoder().encode(text)));
  }

  /** Delivers the oldest message on a link; returns the name of the status code. */
  deliver(from: number, to: number): string {
    return this.deliverAt(from, to, 0);
  }

  /** Delivers the message at a position of a link. */
  deliverAt(from: number, to: number, position: number): string {
    const link = this.world.network.link(from, to);
    const envelope = link.messages[position];
    if (envelope === undefined) throw new Error(`nothing is in flight from ${from} to ${to}`);
    this.#lines.push(describe(envelope));
    return statusOf(this.world.deliver(link, position));
  }

  /**
   * Makes everything durable, including received snapshots, and delivers everything, in the order of sending, until
   * nothing is left.
   */
  deliverAll(): void {
    for (let i = 0; i < DELIVERIES; i++) {
      this.#finishWrites();
      const [oldest] = this.world.network.inFlight();
      if (oldest === undefined) return;
      this.deliver(oldest.from, oldest.to);
    }
    throw new Error("the network does not become quiet");
  }

  #finishWrites(): void {
    for (const node of this.world.nodes) if (node.isUp && node.disk.pending.length > 0) this.world.makeDurable(node);
    for (const node of this.world.nodes) if (node.isUp && node.snapshots.isComplete) this.install(node.id);
  }

  /** Loses all messages in flight, or those on one link. */
  drop(from?: number, to?: number): void {
    this.#expectNodes(from, to);
    for (const link of this.world.network.links) {
      if ((from !== undefined && link.from !== from) || (to !== undefined && link.to !== to)) continue;
      while (link.messages.length > 0) this.world.drop(link, 0);
    }
  }

  /** Cuts nodes off from all others, in both directions. Messages that are already in flight still arrive. */
  isolate(...ids: readonly number[]): void {
    this.#expectNodes(...ids);
    for (const link of this.world.network.links) {
      if (ids.includes(link.from) !== ids.includes(link.to)) this.world.block(link);
    }
  }

  /** Cuts the links from one node to the others, or to some of them. */
  mute(from: number, ...to: readonly number[]): void {
    this.#expectNodes(from, ...to);
    for (const link of this.world.network.links) {
      if (link.from === from && (to.length === 0 || to.includes(link.to))) this.world.block(link);
    }
  }

  /** Every link works again. */
  heal(): void {
    for (const link of this.world.network.links) if (link.blocked) this.world.unblock(link);
  }

  /** Makes the oldest writes of a node durable; by default, all of them. */
  durable(id: number, count?: number): void {
    this.world.makeDurable(this.node(id), count);
  }
  /** Stops a node at once. Of its writes that are not durable yet, the oldest `keep` survive. */
  crash(id: number, keep = 0): void {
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
  /** Proposes a configuration; returns the name of the status code. */
  reconfigure(id: number, members: readonly MemberInfo[], flags = 0): string {
    return statusOf(this.world.reconfigure(this.node(id), encodeConfiguration(members, flags)));
  }
  /** The same, even if the remaining members are not a majority that the leader is in contact with. */
  forceReconfigure(id: number, members: readonly MemberInfo[], flags = 0): string {
    return statusOf(this.world.reconfigure(this.node(id), encodeConfiguration(members, flags), true));
  }
  /** Asks a leader to transfer its leadership, to the best member if `target` is 0. */
  transfer(id: number, target = 0): string {
    return statusOf(this.world.transfer(this.node(id), target));
  }
  /** Requests a read, by default by a round of heartbeats. The `state` of the result says what became of it. */
  read(id: number, kind: ReadKind = ReadKind.INDEX): Read {
    const node = this.node(id);
    const read: Read = { state: "waiting", status: "" };
    node.pendingReads.onNext = (answered) => {
      read.state = answered ? "answered" : "refused";
    };
    read.status = statusOf(this.world.read(node, kind));
    return read;
  }

  /** Delivers a message that the test made for `node(id).plan.cluster`; returns the name of the status code. */
  inject(message: Uint8Array): string {
    this.#lines.push(describeMessage(message));
    return statusOf(this.world.inject(message));
  }

  // What can be observed.

  /** "1:1 2:1 3:2": index and term of each entry that a node has written. */
  log(id: number): string {
    const { written } = this.node(id).disk;
    return Array.from({ length: written.last }, (_, i) => `${i + 1}:${this.world.tree.term(written.at(i + 1))}`).join(
      " ",
    );
  }

  /** "2:x 4:y": index and payload of each entry applied since the start. */
  applied(id: number): string {
    const { machine } = this.node(id);
    if (!(machine instanceof RecordingMachine)) throw new Error("scenarios record what is applied");
    return machine.applied.map(({ index, payload }) => `${index}:${payload}`).join(" ");
  }

  /**
   * "1 2 3L 4W 5O": the members of the configuration in force. O votes in the outgoing set, B in both; L is a
   * learner, W a witness; P is to be promoted.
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

  /** "LEADER t2 commit=3", or "DOWN". */
  describe(id: number): string {
    if (!this.node(id).isUp) return "DOWN";
    const { role, term, commit, failure } = this.state(id);
    const stopped = failure === 0 ? "" : ` stopped by ${statusOf(failure)}`;
    return `${RoleName[role] ?? role} t${term} commit=${commit}${stopped}`;
  }

  /** The messages in flight, in the order of sending; optionally those on one link. */
  inFlight(from?: number, to?: number): string[] {
    this.#expectNodes(from, to);
    return this.world.network
      .inFlight()
      .filter((envelope) => (from ?? envelope.from) === envelope.from && (to ?? envelope.to) === envelope.to)
      .map(describe);
  }

  /** The messages that a node holds back until its disk is done. */
  held(id: number): string[] {
    return this.node(id).held.map(describe);
  }

  /** What was delivered since the last call, and what that led to. */
  transcript(): string {
    const text = this.#lines.join("\n");
    this.#lines = [];
    return text;
  }

  // Steps that combine several others.

  /** Proposes commands one after the other, and delivers each to all reachable nodes. */
  commit(id: number, ...commands: readonly string[]): void {
    for (const command of commands) {
      const status = this.propose(id, command);
      if (status !== "OK") throw new Error(`node ${id} answers ${command} with ${status}`);
      this.deliverAll();
    }
  }

  /** Heartbeats of a leader, each with everything that follows. */
  rounds(id: number, count = 1): void {
    for (let i = 0; i < count && this.node(id).leads; i++) {
      this.heartbeat(id);
      this.deliverAll();
    }
  }

  /** Delivers the oldest message until a condition is met. Meanwhile, no snapshot is installed. */
  deliverUntil(holds: () => boolean): void {
    for (let i = 0; i < DELIVERIES && !holds(); i++) {
      const [oldest] = this.world.network.inFlight();
      if (oldest === undefined) break;
      this.deliver(oldest.from, oldest.to);
    }
    if (!holds()) throw new Error("everything is delivered, and the condition does not hold");
  }

  /** Several inputs of one node before one flush. */
  batch(id: number, inputs: () => void): void {
    this.world.autoFlush = false;
    try {
      inputs();
    } finally {
      this.world.autoFlush = true;
    }
    this.world.flush(this.node(id));
  }

  /** The position of the oldest message on a link whose line contains a text. */
  #find(from: number, to: number, part: string): number {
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
    this.#expectNodes(...ids);
    for (let i = 0; i < DELIVERIES; i++) {
      const next = this.world.network.inFlight().find(({ from, to }) => ids.includes(from) && ids.includes(to));
      if (next === undefined) return;
      this.deliver(next.from, next.to);
    }
    throw new Error(`what is between ${ids} does not become quiet`);
  }

  /** Sends the oldest message on a link whose line contains a text once more. */
  duplicate(from: number, to: number, part: string): void {
    this.world.duplicate(this.world.network.link(from, to), this.#find(from, to, part));
  }

  /** A node's host reports that a member cannot be reached; returns the name of the status code. */
  unreachable(id: number, peer: number): string {
    return statusOf(this.world.unreachable(this.node(id), peer));
  }

  /**
   * Time passes, ms by ms: timers fire when they are due. Messages arrive at once, unless `bandwidth` or `latency` is
   * set. Timers of paused nodes do not fire.
   */
  live(ms: number, ...paused: readonly number[]): void {
    expectWhole("ms", ms, 0, PlanLimit.NUMBER);
    this.#expectNodes(...paused);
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

  /** A ms passes on every link. Messages arrive in order, each with its last byte, and not before its time. */
  #transmit(): void {
    this.#lived++;
    for (const link of this.world.network.links) {
      for (const { serial } of link.messages) {
        if (!this.#arrivals.has(serial)) this.#arrivals.set(serial, this.#lived + this.latency);
      }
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
    if (kind === EventKind.ROLE) this.#lines.push(`   ${node.id}: ${RoleName[first] ?? first} t${second}`);
    else if (kind === EventKind.COMMIT) this.#lines.push(`   ${node.id}: commit ${first}`);
    else if (kind === EventKind.TRUNCATED) this.#lines.push(`   ${node.id}: truncate ${first}..${second}`);
    else if (kind === EventKind.STOPPED) this.#lines.push(`   ${node.id}: stopped by ${statusOf(first | 0)}`);
  }
}

/** The state of a read. */
export interface Read {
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

function setupOf(start: Start, synchronous: boolean): NodeSetup {
  const { terms, log, ...setup } = start;
  const entries = log ?? entriesOf(terms ?? []);
  const term = start.term ?? entries.reduce((highest, entry) => Math.max(highest, entry.term), 0);
  return { synchronous, ...setup, term, entries: encodeEntries(entries) };
}

function describe(envelope: Envelope): string {
  return describeMessage(envelope.bytes.subarray(0, envelope.length));
}

/** The name of a status code. */
function statusOf(status: number): string {
  return StatusCodeName[status] ?? `${status}`;
}
