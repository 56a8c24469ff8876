/**
 * Repeats the steps of a trace in a new world. A step may no longer make sense, because earlier steps were removed or
 * the core is a different one. That is an error in an exact trace; in others the step is skipped.
 */

import { Role } from "../../host/core/abi.js";
import { toBytes } from "../base/bytes.js";
import { Random } from "../base/random.js";
import { CheckedActions } from "../core-world/checks/checked-actions.js";
import { type Standing, type Verdict, verdictOf } from "../core-world/checks/verdict.js";
import { DAMAGE_NAMES } from "../core-world/faults/damage.js";
import { mayAskFor, mayLoseDisk } from "../core-world/lost-disks.js";
import { type Envelope, kindOf, type Link } from "../core-world/network.js";
import { type OpenRun, openRun } from "../core-world/settings.js";
import { type SimNode, UNARMED } from "../core-world/sim-node.js";
import type { Step, StepName, Tap, TraceStep } from "../core-world/step.js";
import type { World } from "../core-world/world.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { CHANGED, TraceError } from "./json-lines.js";
import type { Trace } from "./trace.js";

type Of<Name extends StepName> = Extract<Step, { do: Name }>;
type MessageStep = Of<"DELIVER" | "DROP" | "DUPLICATE" | "HOLD_UP" | "CORRUPT">;

/** Replays a trace step by step. Steps may only name nodes and clients that the settings have. */
export class Replay {
  readonly #actions: CheckedActions;

  /** `run` is a new run by default. Pass one to continue it. */
  constructor(
    { settings }: Pick<Trace, "settings">,
    core: CoreUnderTest,
    readonly run: OpenRun = openRun(settings, core, new Random(settings.seed)),
  ) {
    this.#actions = new CheckedActions(this.run.world, this.run.clients);
  }

  get world(): World {
    return this.run.world;
  }

  /** Does a step; false if it does not apply. */
  take({ hold, step }: TraceStep): boolean {
    const { world } = this;
    world.autoFlush = !hold;
    const node = "node" in step && step.node !== 0 ? this.#node(step.node) : null;
    const taken = node === null ? this.#inWorld(step) : this.#onNode(node, step);
    if (taken && node?.isUp === true) this.#actions.checkFailure(node);
    return taken;
  }

  #node(id: number): SimNode | null {
    return id <= this.world.nodes.length ? this.world.node(id) : null;
  }

  #link(from: number, to: number): Link | null {
    const { length } = this.world.nodes;
    return from !== to && from <= length && to <= length ? this.world.network.link(from, to) : null;
  }

  #inWorld(step: Step): boolean {
    const { clients } = this.run;
    switch (step.do) {
      case "DELIVER":
      case "DROP":
      case "DUPLICATE":
      case "HOLD_UP":
      case "CORRUPT":
        return this.#onMessage(step);
      case "LET_GO":
        return this.#letGo(step);
      case "ADVANCE":
        if (step.node !== 0) return false;
        this.world.advanceAll(step.ms);
        return true;
      case "BLOCK":
      case "UNBLOCK":
        return this.#onLink(step);
      case "HINDER":
      case "RELIEVE":
        return this.#hinder(step);
      case "INJECT":
        this.world.inject(toBytes(step.message));
        return true;
      case "ABANDON":
        return this.#actions.abandon(step.client, step.sequence);
      case "GIVE_UP":
        if (clients.isIdle(step.client)) return false;
        this.#actions.giveUp(step.client);
        return true;
      default:
        return false;
    }
  }

  #onMessage(step: MessageStep): boolean {
    const link = this.#link(step.from, step.to);
    const position = link === null ? -1 : positionOf(link.messages, step);
    if (link === null || position < 0) return false;
    if (step.do === "DELIVER") this.#actions.deliver(link, position);
    else if (step.do === "DROP") this.world.drop(link, position);
    else if (step.do === "DUPLICATE") this.world.duplicate(link, position);
    else if (step.do === "HOLD_UP") this.world.holdUp(link, position);
    else if (step.way < DAMAGE_NAMES.length) this.world.corrupt(link, position, step.way, step.draw);
    else return false;
    return true;
  }

  #letGo(step: Of<"LET_GO">): boolean {
    const { heldUp } = this.world.network;
    const alike = heldUp.filter(({ from, to }) => from === step.from && to === step.to);
    const envelope = alike[positionOf(alike, step)];
    if (envelope === undefined) return false;
    this.world.letGo(heldUp.indexOf(envelope));
    return true;
  }

  #hinder(step: Of<"HINDER" | "RELIEVE">): boolean {
    const link = this.#link(step.from, step.to);
    if (link === null || (step.do === "RELIEVE" && link.hindrance === null)) return false;
    if (step.do === "RELIEVE") this.world.hinder(link, null);
    else {
      const { kinds, losesOldest, losses, otherVersion, room } = step;
      this.world.hinder(link, { losses, kinds, room, losesOldest, otherVersion });
    }
    return true;
  }

  #onLink(step: Of<"BLOCK" | "UNBLOCK">): boolean {
    const link = this.#link(step.from, step.to);
    const blocks = step.do === "BLOCK";
    if (link === null || link.blocked === blocks) return false;
    if (blocks) this.world.block(link);
    else this.world.unblock(link);
    return true;
  }

  #onNode(node: SimNode, step: Step): boolean {
    if (step.do === "RESTART") {
      if (node.isUp || node.isLost) return false;
      this.world.restart(node);
      return true;
    }
    if (step.do === "RATE" || step.do === "LOSE_DISK") return this.#befall(node, step);
    if (step.do === "DEFER_READS" || step.do === "REFUSE_CHUNKS") return this.#hamper(node, step);
    // The flush of a restart can also be interrupted.
    if (step.do === "BOUNDARY") {
      this.world.dieAfter(node, step.effects, step.keep, step.torn);
      return true;
    }
    return node.isUp && (this.#input(node, step) || this.#operate(node, step));
  }

  /** Does a step that is a node's fault, whether it runs or not. Clocks stay within the run's bound, if it has one. */
  #befall(node: SimNode, step: Of<"RATE" | "LOSE_DISK">): boolean {
    const { world } = this;
    if (step.do === "LOSE_DISK") {
      if (!mayLoseDisk(world, node)) return false;
      world.loseDisk(node);
    } else {
      if (world.leasesHold) return false;
      world.setRate(node, step.rate);
    }
    return true;
  }

  /** Does a step that changes how a node's host behaves from now on, whether the node runs or not. */
  #hamper(node: SimNode, step: Of<"DEFER_READS" | "REFUSE_CHUNKS">): boolean {
    if (step.do === "DEFER_READS") this.world.deferReads(node, step.on);
    else this.world.refuseChunks(node, step.on);
    return true;
  }

  /** Does a step that is an input to a running node; false if it does not apply. */
  #input(node: SimNode, step: Step): boolean {
    const { world } = this;
    switch (step.do) {
      case "TIMER":
        return this.#fire(node, step);
      case "ADVANCE":
        return this.#advance(node, step);
      case "PROPOSE":
        if (!this.run.clients.isIdle(step.client)) return false;
        this.#actions.propose(node, step);
        return true;
      case "REGISTER":
      case "BEGIN":
      case "RETRY":
      case "KEEP_ALIVE":
      case "CLOSE":
      case "ECHO":
        return this.#actions.session(node, step);
      case "COMMAND":
        world.propose(node, toBytes(step.payload));
        return true;
      case "READ":
        return this.#read(node, step);
      case "FLUSH":
        world.flush(node);
        return true;
      case "DURABLE":
        if (node.disk.pending.length === 0) return false;
        world.makeDurable(node, Math.min(step.count, node.disk.pending.length));
        return true;
      case "REPORT":
        world.reportDurable(node, step.index, step.term);
        return true;
      case "CRASH":
        world.crash(node, Math.min(step.keep, node.disk.pending.length), step.torn);
        return true;
      case "UNREACHABLE":
        world.unreachable(node, step.peer);
        return true;
      default:
        return false;
    }
  }

  /** Does a step that is an action of an operator, a disk or a host on a running node. */
  #operate(node: SimNode, step: Step): boolean {
    const { world } = this;
    const { snapshots } = node;
    const works = node.core.state.failure === 0;
    switch (step.do) {
      case "FAIL":
        if (works) world.failNext(node, step.effect as Parameters<World["failNext"]>[1], step.kept);
        return works;
      case "RECONFIGURE":
        return this.#reconfigure(node, toBytes(step.configuration));
      case "END_TERM":
        world.endTerm(node);
        return true;
      case "TRANSFER":
        world.transfer(node, step.target);
        return true;
      case "SNAPSHOT":
        return works && !snapshots.isComplete && !snapshots.isUntold && this.#snapshot(node);
      case "TELL":
        if (works && snapshots.isUntold) world.tellSnapshot(node);
        else return false;
        return true;
      case "INSTALL":
        if (works && snapshots.isComplete) world.keepSnapshot(node);
        else return false;
        return true;
      case "LOSE":
        if (works) world.loseSnapshot(node);
        return works;
      default:
        return false;
    }
  }

  #reconfigure(node: SimNode, configuration: Uint8Array): boolean {
    if (!mayAskFor(this.world, configuration)) return false;
    this.world.reconfigure(node, configuration);
    return true;
  }

  #snapshot(node: SimNode): boolean {
    this.world.takeSnapshot(node);
    return true;
  }

  /** Fires a node's timer. It fires early only if clocks may drift without a bound, as leases rely on the bound. */
  #fire(node: SimNode, { timer }: Of<"TIMER">): boolean {
    const deadline = node.deadlines[timer] ?? UNARMED;
    if (deadline === UNARMED || (node.plan.leaseDrift > 0 && deadline > node.clock)) return false;
    this.world.fire(node, timer as 0 | 1);
    return true;
  }

  /** Advances one node's clock, unless a lease relies on it. A leader's may jump: its lease ends with that clock. */
  #advance(node: SimNode, { ms }: Of<"ADVANCE">): boolean {
    const isReliedOn = node.plan.leaseDrift > 0 && this.world.leasesHold;
    if (isReliedOn && node.core.state.role !== Role.LEADER) return false;
    this.world.advance(node, ms);
    return true;
  }

  #read(node: SimNode, { client, key, kind }: Of<"READ">): boolean {
    if (client === undefined || key === undefined) {
      this.world.read(node, kind);
      return true;
    }
    if (node.isWitness || node.core.state.failure !== 0 || !this.run.clients.isIdle(client)) return false;
    this.#actions.query(node, { client, key }, kind);
    return true;
  }
}

/**
 * The position of a step's message among those of its link: by its number, otherwise by its position among those of its
 * kind.
 */
function positionOf(messages: readonly Envelope[], { at, kind, nth }: MessageStep | Of<"LET_GO">): number {
  const exact = messages.findIndex((message) => message.nth === nth && kindOf(message) === kind);
  if (exact >= 0) return exact;
  let left = at;
  return messages.findIndex((message: Envelope) => kindOf(message) === kind && left-- === 0);
}

/** The result of a replay. */
export interface Replayed extends Standing {
  readonly verdict: Verdict;
  /** The number of steps that did not apply, and were skipped. */
  readonly skipped: number;
  readonly world: World;
}

export interface ReplayOptions {
  /** Receives the world before the first step. */
  readonly onOpen?: (world: World) => void;
  /** Called before each step. */
  readonly tap?: Tap;
  /** Called after each step. */
  readonly onTaken?: (world: World) => void;
  /** Called before each step of the recovery that follows the trace. */
  readonly recoveryTap?: Tap;
}

/**
 * Replays a trace and checks all rules.
 * @throws {TraceError} if a step of an exact trace does not apply
 */
export function replayTrace(trace: Trace, core: CoreUnderTest, options: ReplayOptions = {}): Replayed {
  const { onOpen, onTaken, recoveryTap, tap } = options;
  const replay = new Replay(trace, core);
  const { world } = replay;
  if (tap !== undefined) world.tap = tap;
  onOpen?.(world);
  let skipped = 0;
  const act = () => {
    for (const [i, step] of trace.steps.entries()) {
      if (replay.take(step)) onTaken?.(world);
      else if (trace.exact) throw doesNotApply(trace, core, step, i);
      else skipped++;
    }
  };
  const { before, verdict } = verdictOf(replay.run, trace.settings, act, recoveryTap);
  return { ...before, verdict, skipped, world };
}

function doesNotApply(trace: Trace, core: CoreUnderTest, { step }: TraceStep, at: number): TraceError {
  const why =
    trace.core === core.sha256
      ? CHANGED
      : `the trace was made with the core ${trace.core.slice(0, 12)}, but this is ${core.sha256.slice(0, 12)}: --against finds where they differ`;
  return new TraceError(`line ${at + 2} does not apply (${JSON.stringify(step)}): ${why}`);
}
