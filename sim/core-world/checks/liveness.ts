/**
 * Liveness, which no single step shows: once faults stop, the cluster recovers. Links heal, nodes restart, disks and
 * operators complete what is pending, every message arrives, and time passes. Then, within a bounded number of
 * election timeouts, there is a leader, it commits what clients request, every open request is answered or can be
 * refused, repeated requests of clients with sessions are answered, and all members have equal logs and state
 * machines. Then every member answers or refuses any request. During all this, there are no more messages in flight
 * than the windows allow.
 *
 * Nodes that are no longer members must only refuse reads, because nobody sends them anything. Nodes that were lost
 * with their disks must do nothing.
 */

import { Role, RoleName } from "../../../host/core/abi.js";
import { equalBytes } from "../../base/bytes.js";
import { describeConfiguration, membersOf } from "../../base/messages.js";
import { RegisterMachine } from "../clients/clients.js";
import type { OpenRun } from "../settings.js";
import { type SimNode, TIMER_KINDS, UNARMED } from "../sim-node.js";
import { CheckedActions } from "./checked-actions.js";
import { someCanBeElected } from "./electability.js";
import { type GivenUp, LAST_REQUEST, LastRequests } from "./last-requests.js";

/**
 * Number of election timeouts, each with its longest jitter, within which a cluster must recover. Split votes,
 * members that wait because of their priority, and joint changes in flight each need some.
 */
const MAX_TIMEOUTS = 40;
/** The limit on actions while no time passes. Beyond it, messages are causing ever more messages. */
const MAX_AT_ONCE = 200_000;
/** The allowance for messages on a link beyond those with entries: votes, heartbeats, and answers to both. */
const BESIDE_WINDOW = 16;
/**
 * How many messages one early message may lead to while no time passes: its response, what the response releases, and
 * reads that followers repeat with every response until they have caught up.
 */
const RESPONSES = 16;
/** The rate of an exact clock, in its ms per second. */
const TRUE_RATE = 1000;
const RULE = "liveness";
/** The rule that some node can be elected as long as no node is lost. */
export const ELECTABILITY = "electability";

/** How a cluster recovered. */
export interface Recovery {
  /** Number of election timeouts, each with its longest jitter, until everything was settled. */
  readonly timeouts: number;
  /** The number of actions until everything was settled. */
  readonly actions: number;
  /** Number of earlier requests that clients gave up in the end. */
  readonly givenUp: GivenUp;
}

/** Stops all faults, and checks that the cluster recovers. */
export function recover(run: OpenRun): Recovery {
  return new Recovering(run).run();
}

class Recovering {
  readonly #actions: CheckedActions;
  readonly #requests: LastRequests;
  readonly #timeout: number;
  /** How much true time has passed, in ms. */
  #elapsed = 0;

  constructor(readonly open: OpenRun) {
    this.#actions = new CheckedActions(open.world, open.clients);
    this.#requests = new LastRequests(open, this.#actions);
    const { electionJitter, electionTimeout } = (open.world.nodes[0] as SimNode).plan;
    this.#timeout = electionTimeout + electionJitter;
  }

  run(): Recovery {
    const { world } = this.open;
    const before = world.steps;
    this.#heal();
    this.#until(() => this.#isSettled());
    this.#until(() => this.#isWritten());
    this.#until(() => this.#isSettled());
    this.#until(() => this.#haveSessionsResponses());
    const givenUp = this.#requests.giveUp(this.#members());
    this.#requests.ask(this.#members());
    this.#until(() => this.#leader() !== null && this.#requests.areEnded(this.#members()));
    return { timeouts: Math.ceil(this.#elapsed / this.#timeout), actions: world.steps - before, givenUp };
  }

  #heal(): void {
    const { world } = this.open;
    world.autoFlush = true;
    for (const link of world.network.links) {
      if (link.blocked) world.unblock(link);
      if (link.hindrance !== null) world.hinder(link, null);
    }
    while (world.network.heldUp.length > 0) world.letGo(0);
    const lost = world.nodes.filter(({ isLost }) => isLost);
    for (const node of world.nodes) {
      if (!world.leasesHold) world.setRate(node, TRUE_RATE);
      world.deferReads(node, false);
      world.refuseChunks(node, false);
      node.gate.open();
      if (!node.isUp) continue;
      // Hosts flush after they have handed over their inputs.
      world.flush(node);
      // Hosts notice when other nodes are gone. A quiescent group would not notice, and would never elect another
      // leader.
      for (const { id } of lost) world.unreachable(node, id);
    }
  }

  /** Lets everything happen that can, and then time pass, until a condition is met. */
  #until(isReached: () => boolean): void {
    for (;;) {
      this.#exhaust();
      if (isReached()) return;
      if (this.#elapsed > MAX_TIMEOUTS * this.#timeout || !this.#time()) this.#report();
    }
  }

  /** Acts until nothing is left to do without time passing. */
  #exhaust(): void {
    const { network, nodes, steps } = this.open.world;
    const window = (nodes[0] as SimNode).plan.inflightMessages + BESIDE_WINDOW;
    // Messages that waited for a disk leave now.
    const begun = nodes.reduce((sum, node) => sum + node.held.length, network.count);
    const max = begun * RESPONSES + network.links.length * window;
    while (this.#serve() || this.#deliver()) {
      if (network.count > max) {
        this.open.world.report("bounded memory", `${network.count} messages are under way, where ${max} may be`);
      }
      if (this.open.world.steps - steps > MAX_AT_ONCE) {
        this.open.world.report(RULE, `messages go on although no time passes: ${MAX_AT_ONCE} actions`);
      }
    }
  }

  /** Restarts nodes, makes writes durable, and completes snapshots. Returns whether there was anything to do. */
  #serve(): boolean {
    const { world } = this.open;
    let served = false;
    for (const node of world.nodes) {
      const { disk, snapshots } = node;
      if (node.isLost) continue;
      if (node.isUp && node.core.state.failure !== 0) {
        this.#actions.checkFailure(node);
        world.crash(node, disk.pending.length);
      }
      if (!node.isUp) world.restart(node);
      else if (disk.pending.length > 0) world.makeDurable(node);
      else if (snapshots.isComplete) world.keepSnapshot(node);
      else if (snapshots.isUntold) world.tellSnapshot(node);
      else continue;
      served = true;
    }
    return served;
  }

  /** Delivers the oldest message of every link. */
  #deliver(): boolean {
    let delivered = false;
    for (const link of this.open.world.network.links) {
      if (link.messages.length === 0) continue;
      this.#actions.deliver(link, 0);
      delivered = true;
    }
    return delivered;
  }

  /** Lets time pass until the next timer fires; false if none is armed. */
  #time(): boolean {
    const { world } = this.open;
    let next: SimNode | null = null;
    let kind = 0;
    let wait = Number.POSITIVE_INFINITY;
    for (const node of world.nodes) {
      for (let timer = 0; timer < TIMER_KINDS; timer++) {
        const deadline = node.deadlines[timer] ?? UNARMED;
        if (deadline === UNARMED || deadline - node.clock >= wait) continue;
        wait = Math.max(0, deadline - node.clock);
        kind = timer;
        next = node;
      }
    }
    if (next === null) return false;
    this.#elapsed += wait;
    if (wait > 0) world.advanceAll(wait);
    world.fire(next, kind as 0 | 1);
    this.#wakeLeaderOf(next);
    return true;
  }

  /** A member that may not campaign sends nothing when its timer fires. Hosts then wake a quiescent leader for it. */
  #wakeLeaderOf({ core, id }: SimNode): void {
    if (core.state.role !== Role.FOLLOWER || core.state.leader !== 0) return;
    const leader = this.#leader();
    if (leader?.core.state.quiescence) this.open.world.unreachable(leader, id);
  }

  #leader(): SimNode | null {
    const leaders = this.open.world.nodes.filter((node) => node.leads);
    return leaders.sort((a, b) => b.core.state.term - a.core.state.term)[0] ?? null;
  }

  /** Members that are not lost, according to the leader; none without a leader. */
  #members(): SimNode[] {
    const leader = this.#leader();
    return leader === null ? [] : this.#membersOf(leader);
  }

  #membersOf(leader: SimNode): SimNode[] {
    const { world } = this.open;
    const members = membersOf(leader.core.configuration()).map(({ id }) => world.node(id));
    return members.filter((node) => !node.isLost);
  }

  #isSettled(): boolean {
    const leader = this.#leader();
    if (leader === null || leader.core.state.commit !== leader.core.state.last) return false;
    const members = this.#membersOf(leader);
    const behind = members.some(
      ({ core, disk, pendingReads }) =>
        disk.written.tip !== leader.disk.written.tip ||
        core.state.commit !== leader.core.state.commit ||
        core.state.applied !== core.state.commit ||
        pendingReads.count > 0,
    );
    if (behind || this.#requests.isWriteAwaited(members)) return false;
    this.#checkMachines(members);
    return true;
  }

  #checkMachines(members: readonly SimNode[]): void {
    const [first, ...others] = members.filter((node) => !node.isWitness);
    if (first === undefined) return;
    const state = first.machine.save();
    const other = others.find((node) => !equalBytes(node.machine.save(), state));
    if (other === undefined) return;
    this.open.world.report(
      "state machines converge",
      `nodes ${first.id} and ${other.id} applied the same log up to ${first.core.state.applied} and differ`,
    );
  }

  /** Requests one more write; returns whether the leader accepted it. */
  #isWritten(): boolean {
    const { clients } = this.open;
    const leader = this.#leader();
    if (leader === null || !(leader.machine instanceof RegisterMachine)) return false;
    const { last } = leader.core.state;
    if (!clients.isIdle(LAST_REQUEST.client)) this.#actions.giveUp(LAST_REQUEST.client);
    this.#actions.propose(leader, LAST_REQUEST);
    return leader.core.state.last > last;
  }

  /** Clients with sessions repeat their requests to the leader; returns whether all of them are answered. */
  #haveSessionsResponses(): boolean {
    const { sessions } = this.open.clients;
    const leader = this.#leader();
    if (sessions === null) return true;
    if (leader !== null) for (const step of [...sessions.unasked(leader)]) this.#actions.session(leader, step);
    return sessions.open === 0;
  }

  #report(): never {
    const { clients, world } = this.open;
    const timeouts = Math.ceil(this.#elapsed / this.#timeout);
    const waiting = [...clients.waiting()].length + (clients.sessions?.open ?? 0);
    const nodes = world.nodes.map(describeNode).join("\n  ");
    return world.report(
      this.#leader() === null && !someCanBeElected(world.nodes) ? ELECTABILITY : RULE,
      `not recovered ${timeouts} election timeouts after faults stopped, ${waiting} clients wait\n  ${nodes}`,
    );
  }
}

function describeNode(node: SimNode): string {
  if (node.isLost) return `node ${node.id} is lost with its disk`;
  const { core, disk, id, pendingReads } = node;
  const { applied, commit, configurationIndex, last, leader, role, snapshotIndex, term } = core.state;
  const log = `log ${last}, commit ${commit}, applied ${applied}, snapshot ${snapshotIndex}`;
  const waits = `${disk.pending.length} writes and ${pendingReads.count} reads wait`;
  const configuration = `configuration ${configurationIndex} is ${describeConfiguration(core.configuration())}`;
  return `node ${id}: ${RoleName[role] ?? role} of term ${term}, leader ${leader}, ${log}, ${waits}, ${configuration}`;
}
