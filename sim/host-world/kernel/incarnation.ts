/**
 * One run of a node's process. Its events happen in virtual time, wait while the process is suspended, and have no
 * effect once it is dead.
 */

import type { Runtime } from "../../../host/node/runtime.js";
import type { Timers } from "../../../host/traits/timer.js";
import { EventLabel, type EventQueue, type SimEvent } from "./event-queue.js";
import type { Process } from "./process.js";
import type { Rng } from "./rng.js";

/** Longest time between requesting a tick and that tick, in microseconds. */
const TICK_TIME = 60;
/** Longest delay of a timer, in microseconds. */
const LATENESS = 500;
const MICROSECONDS = 1000;
/** The time of day at which every run begins, in ms since 1970. */
const EPOCH = Date.UTC(2030, 0, 1);

export interface IncarnationOptions {
  readonly id: number;
  readonly queue: EventQueue;
  readonly random: Rng;
  /** The rate of the process's clock, relative to virtual time. */
  readonly rate: number;
  /** The present error of the machine's time of day, in ms; 0 by default. */
  readonly skew?: () => number;
  /** Longest time between requesting a tick and that tick, in microseconds; that of an idle process by default. */
  readonly tickTime?: number;
  /** Whether the process's disk has an unsynced write that is long enough to tear. */
  readonly isTearable: () => boolean;
  /** Called before each event of the process. */
  readonly onEvent: (incarnation: Incarnation) => void;
  /** Ends the process, when its planned number of disk calls is over. */
  readonly onEnd: (incarnation: Incarnation) => void;
}

export class Incarnation implements Process, Runtime {
  readonly id: number;
  alive = true;
  /** The virtual time until which the process is suspended, in microseconds. */
  pausedUntil = 0;
  /** Whether it then fires its overdue timers before it reads its messages, as Node does. */
  readsLast = false;
  readonly timers: Timers;
  readonly #options: IncarnationOptions;
  /** The virtual time at which the process began, in microseconds. */
  readonly #begun: number;
  #lastTick = 0;
  /** The number of disk calls until the process ends; Infinity if no end is planned. */
  #callsLeft = Number.POSITIVE_INFINITY;
  /** Whether `#callsLeft` counts only calls that are made while a long write is unsynced. */
  #countsTearable = false;

  constructor(options: IncarnationOptions) {
    this.#options = options;
    this.id = options.id;
    this.#begun = options.queue.now;
    this.timers = new SimTimers(this, options);
  }

  /** Schedules an event for a time, or for later if the process is suspended then. */
  at(time: number, label: EventLabel, task: () => void): SimEvent {
    return this.#options.queue.at(time, label, this.id, () => this.enter(label, task));
  }

  /** Lets an event happen now, or later if the process is suspended. */
  enter(label: EventLabel, task: () => void): void {
    if (!this.alive) return;
    if (this.#options.queue.now < this.pausedUntil) {
      this.at(this.pausedUntil + Number(this.readsLast && label === EventLabel.MESSAGE), label, task);
      return;
    }
    this.#options.onEvent(this);
    task();
  }

  /** Ends the process after this many disk calls. If negative, only calls during a long unsynced write count. */
  endAfter(calls: number): void {
    this.#callsLeft = Math.abs(calls);
    this.#countsTearable = calls < 0;
  }

  // Process

  later(microseconds: number, task: () => void): void {
    this.at(this.#options.queue.now + microseconds, EventLabel.DISK, task);
  }

  onCall(): void {
    if (!this.alive) return;
    if (this.#countsTearable && !this.#options.isTearable()) return;
    this.#callsLeft--;
    if (this.#callsLeft <= 0) this.#options.onEnd(this);
  }

  // Runtime

  nextTurn(task: () => void): void {
    const { queue, random, tickTime = TICK_TIME } = this.#options;
    this.#lastTick = Math.max(this.#lastTick, queue.now + 1 + random.below(tickTime));
    this.at(this.#lastTick, EventLabel.TURN, task);
  }

  after(ms: number, task: () => void): () => void {
    const { queue, rate } = this.#options;
    let isOn = true;
    const event = this.at(queue.now + Math.ceil((Math.max(0, ms) * MICROSECONDS) / rate), EventLabel.ALARM, () => {
      if (isOn) task();
    });
    return () => {
      // A suspended process has the alarm as another event.
      isOn = false;
      event.task = undefined;
    };
  }

  /** The monotonic clock, in ms. It begins with the process, and runs at the rate of its machine. */
  now(): number {
    const { queue, rate } = this.#options;
    return ((queue.now - this.#begun) * rate) / MICROSECONDS;
  }

  /** The time of day, in ms since 1970. */
  timeOfDay(): number {
    const { queue, skew } = this.#options;
    return EPOCH + Math.floor(queue.now / MICROSECONDS) + (skew?.() ?? 0);
  }

  random(): number {
    return this.#options.random.next() / 2 ** 32;
  }
}

/** Timers on a clock with its own rate and origin. */
class SimTimers implements Timers {
  readonly #origin: number;
  readonly #armed = new Map<number, SimEvent>();
  #fired: ((kind: number, late?: number) => void) | undefined;

  constructor(
    private readonly incarnation: Incarnation,
    private readonly options: IncarnationOptions,
  ) {
    this.#origin = options.random.below(1_000_000);
  }

  now(): number {
    return Math.floor(this.#origin + (this.options.queue.now * this.options.rate) / MICROSECONDS);
  }

  start(fired: (kind: number, late?: number) => void): void {
    this.#fired = fired;
  }

  arm(kind: number, delay: number, jitter: number): void {
    this.cancel(kind);
    if (this.#fired === undefined) return;
    const { queue, random, rate } = this.options;
    const wait = ((delay + random.below(jitter + 1)) * MICROSECONDS) / rate;
    const due = queue.now + Math.ceil(wait);
    const event = this.incarnation.at(due + random.below(LATENESS), EventLabel.TIMER, () => {
      if (this.#armed.get(kind) !== event) return;
      this.#armed.delete(kind);
      this.#fired?.(kind, Math.floor(((queue.now - due) * rate) / MICROSECONDS));
    });
    this.#armed.set(kind, event);
  }

  cancel(kind: number): void {
    const event = this.#armed.get(kind);
    if (event !== undefined) event.task = undefined;
    this.#armed.delete(kind);
  }

  stop(): void {
    this.#fired = undefined;
    for (const kind of [...this.#armed.keys()]) this.cancel(kind);
  }
}
