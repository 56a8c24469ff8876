/**
 * Plays a situation on a steered cluster. Messages, disks and heartbeats follow the scheduler, but an election begins only
 * when the script says so. The same script runs on the shipped core, and on one that lacks a rule.
 */

import { TimerKind } from "../../../host/core/abi.js";
import type { SimNode } from "../../core-world/sim-node.js";
import type { Step } from "../../core-world/step.js";
import { type Action, stepsOf } from "../actions.js";
import type { Branch } from "../branch.js";
import { Scheduler } from "../scenario/scheduler.js";

/** A part of a situation: a sentence, the actions that it describes, and what the rule has done in it. */
export type Beat = readonly [caption: string, play: (director: Director) => void, explanation?: string];

export interface Situation {
  readonly title: string;
  readonly nodes: number;
  /** The mutant of the core that lacks the situation's rule. */
  readonly mutant: string;
  /** The checks that would stop the mutant core before its harm shows. */
  readonly warnings: readonly string[];
  readonly beats: readonly Beat[];
}

/** A situation that has been played, with the position at which each beat ends. */
export interface Outline {
  readonly title: string;
  readonly steps: readonly {
    readonly caption: string;
    readonly explanation: string | undefined;
    readonly end: number;
  }[];
}

/** The time for a few round trips, in ms. It is below the election timeout. */
const SETTLE_MS = 1400;
/** The longest wait for a condition, in ms. Under one of the two cores, it may never come true. */
const MAX_WAIT_MS = 5000;

export class Director {
  /** The steps for which this returns true do not happen by themselves. */
  withholds: (step: Step) => boolean = () => false;
  readonly #scheduler: Scheduler;

  constructor(readonly branch: Branch) {
    const isElection = (step: Step) => step.do === "TIMER" && step.timer === TimerKind.ELECTION;
    this.#scheduler = new Scheduler(branch, (step) => !isElection(step) && !this.withholds(step));
  }

  play([caption, play, explanation]: Beat): Outline["steps"][number] {
    play(this);
    return { caption, explanation, end: this.branch.history.length };
  }

  node(id: number): SimNode {
    return this.branch.world.node(id);
  }

  act(...actions: readonly Exclude<Action, { do: "pause" | "members" | "recover" }>[]): void {
    for (const action of actions) for (const step of stepsOf(this.branch, action)) this.branch.do(step);
  }

  wait(ms = SETTLE_MS): void {
    const end = this.#scheduler.now + ms;
    this.#scheduler.run(end, Number.POSITIVE_INFINITY);
    if (!this.branch.isOver) this.#scheduler.pass(end);
  }

  until(isDone: () => boolean): void {
    const end = this.#scheduler.now + MAX_WAIT_MS;
    while (!this.branch.isOver && !isDone() && this.#scheduler.now < end && this.#scheduler.step());
  }

  /** Lets the election timeouts of these nodes pass, and fires their timers at the same moment. */
  timeOut(...ids: readonly number[]): void {
    const { electionJitter, electionTimeout } = this.branch.settings.capacity;
    this.wait(electionTimeout + electionJitter);
    this.act(...ids.map((node) => ({ do: "fire timer", node }) as const));
  }

  /** Lets a node campaign, up to the moment at which it leads. */
  campaign(id: number): void {
    this.timeOut(id);
    this.until(() => this.node(id).leads);
  }

  /** Lets a node campaign, and then commit its first entry. */
  elect(id: number): void {
    this.campaign(id);
    this.wait();
  }

  write(node: number): void {
    this.act({ do: "write", node });
    this.wait();
  }
}
