/**
 * The base of every world: virtual time, randomness, faults, the network, and the first violation. Nothing waits for
 * real events. An event of virtual time happens, then all promises that it settled run to their end (the process's next
 * tick comes only when no microtask is left), and then the rules are checked. The same settings give the same run.
 */

import { isError } from "../../../host/base/realms.js";
import { Digest } from "../../base/digest.js";
import { Chaos, type ChaosOperator, type ChaosTarget, type ChaosWorld } from "./chaos.js";
import { EventLabel, EventQueue, type SimEvent } from "./event-queue.js";
import { Faults, type HostFaultMix } from "./faults.js";
import type { LineSettings } from "./line.js";
import { Network } from "./network.js";
import { Rng } from "./rng.js";
import type { Script } from "./script.js";

const MICROSECONDS = 1000;
/** The number of last events that a violation's report lists. */
const RECENT_EVENTS = 30;
/** More disk calls than this within one event indicate an endless loop. */
const MAX_DISK_CALLS = 200_000;

export interface WorldSettings {
  readonly seed: number;
  readonly faults: HostFaultMix;
  /** The average time between two faults that are injected at random moments, in ms. */
  readonly chaos: number;
  /** The limits of each link. By default, a link has none. */
  readonly line?: LineSettings | undefined;
}

/** The report of a rule that a run of the host world has broken. */
export interface HostViolation {
  readonly rule: string;
  readonly detail: string;
  /** The last events, oldest first. */
  readonly events: readonly string[];
}

/** The outcome of a request with a time limit. */
export type Within<T> =
  | { readonly kind: "ok"; readonly value: T }
  | { readonly kind: "error"; readonly error: unknown }
  | { readonly kind: "late" };

/** The totals of a run. */
export interface WorldTotals {
  /** The highest log index that was applied. */
  readonly commits: number;
  /** The number of operations that clients have begun. */
  readonly operations: number;
  readonly answered: number;
}

export abstract class World implements ChaosWorld {
  readonly queue = new EventQueue();
  readonly random: Rng;
  readonly faults: Faults;
  readonly network: Network;
  readonly digest = new Digest();
  readonly probes = new Map<string, number>();
  abstract readonly hosts: readonly ChaosTarget[];
  abstract readonly operator: ChaosOperator;
  violation: HostViolation | undefined;
  /** The number of events so far. */
  steps = 0;
  /** The number of leaders that were elected. */
  elections = 0;
  /** Whether clients send new requests. */
  isServing = true;
  /** Whether clients wait for responses without a time limit. */
  isPatient = false;
  /** Whether the run continues. */
  isRunning = true;
  /** Called before each event. */
  beforeStep: (event: SimEvent) => void = () => undefined;
  afterStep: () => void = () => undefined;
  protected readonly chaos: Chaos;
  readonly #recent: SimEvent[] = [];

  constructor({ chaos, faults, line, seed }: WorldSettings, script: Script | undefined) {
    // Logs derive identities from what is forked from it.
    this.random = new Rng(seed, false);
    this.faults = new Faults(faults, this.fork(), this.queue, script);
    this.network = new Network(this.queue, this.fork(), this.faults, this.digest, line);
    this.chaos = new Chaos(this, chaos);
  }

  /** Starts processes, clients and chaos. */
  abstract begin(): void;

  /**
   * Stops the faults, lets the cluster recover, and does the final checks.
   * @returns the election timeouts that the recovery took; undefined if a rule was broken before
   */
  abstract finish(): Promise<number | undefined>;

  /** Releases the real files of a world that has some. */
  close?(): Promise<void>;

  abstract totals(): WorldTotals;

  abstract leaderId(): number | undefined;

  abstract mayDamage(host: ChaosTarget): boolean;

  /** Damages a file of which copies remain. By default it does nothing, as a world must know those copies. */
  scatterRot(_host: ChaosTarget): string | undefined {
    return undefined;
  }

  /** Checks the rules after an event. */
  protected abstract check(): void;

  get milliseconds(): number {
    return Math.floor(this.queue.now / MICROSECONDS);
  }

  /** Another source of randomness, derived from the seed. */
  fork(): Rng {
    return new Rng(this.random.next());
  }

  /** Lets the next event happen, and checks the result. False if there are no more events, or a rule is broken. */
  async step(): Promise<boolean> {
    const event = this.queue.next();
    if (event?.task === undefined) return false;
    this.steps++;
    this.#record(event);
    this.beforeStep(event);
    const calls = this.#diskCalls();
    event.task();
    await settled();
    if (this.#diskCalls() - calls > MAX_DISK_CALLS) {
      this.violate("progress", `more than ${MAX_DISK_CALLS} calls of the disk at once`);
    }
    this.check();
    this.afterStep();
    return this.violation === undefined;
  }

  /** Stops the faults, heals the network, and has clients send no new requests. */
  calm(): void {
    this.faults.on = false;
    this.isPatient = true;
    this.isServing = false;
    this.network.heal();
  }

  /**
   * Lets events happen until there is no problem left. Taking too long is a violation of liveness.
   * @param deadline in microseconds of virtual time
   * @param describe words the violation
   * @returns false if a rule was broken first
   */
  async stepUntil(
    problem: () => string | undefined,
    deadline: number,
    describe: (problem: string) => string,
  ): Promise<boolean> {
    // Work that the caller has just begun schedules its events before time advances.
    await settled();
    for (let found = problem(); found !== undefined; found = problem()) {
      if (this.queue.now > deadline) this.violate("liveness", describe(found));
      if (!(await this.step())) return false;
    }
    return true;
  }

  /** Reports a broken rule. The first one is the result of the run. */
  violate(rule: string, detail: string): void {
    this.violation ??= { rule, detail, events: this.recentEvents() };
  }

  /** Runs a client or an operator in the background. An error in it is a violation. */
  spawn(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.violate("client", isError(error) ? `${error.stack}` : `${error}`));
  }

  /** Counts that a rare path was reached. */
  probe(name: string): void {
    this.probes.set(name, (this.probes.get(name) ?? 0) + 1);
  }

  /** How often each rare path was reached. */
  reached(): Record<string, number> {
    return Object.fromEntries(this.probes);
  }

  /** Resolves after this many ms. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.queue.at(this.queue.now + ms * MICROSECONDS, EventLabel.CLIENT, 0, resolve);
    });
  }

  /** Sends a request and waits this many ms for the result; never rejects. */
  within<T>(ms: number, ask: () => Promise<T>): Promise<Within<T>> {
    return new Promise((resolve) => {
      const alarm = this.queue.at(this.queue.now + ms * MICROSECONDS, EventLabel.CLIENT, 0, () =>
        resolve({ kind: "late" }),
      );
      const end = (outcome: Within<T>) => {
        alarm.task = undefined;
        resolve(outcome);
      };
      // An immediate exception is a result too.
      Promise.resolve()
        .then(ask)
        .then(
          (value) => end({ kind: "ok", value }),
          (error: unknown) => end({ kind: "error", error }),
        );
    });
  }

  /** The last events, oldest first, as the context of a violation. */
  protected recentEvents(): readonly string[] {
    return this.#recent.map(describeEvent);
  }

  #diskCalls(): number {
    return this.hosts.reduce((sum, { volume }) => sum + volume.calls, 0);
  }

  #record(event: SimEvent): void {
    this.digest.number(event.time);
    this.digest.word(event.label);
    this.digest.word(event.node);
    this.#recent.push(event);
    if (this.#recent.length > RECENT_EVENTS) this.#recent.shift();
  }
}

/** Resolves when no microtask is left, because a tick comes after all of them. Call it from a microtask. */
function settled(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}

const NAMES = Object.entries(EventLabel);

export function describeEvent({ label, node, time }: Pick<SimEvent, "label" | "node" | "time">): string {
  const name = NAMES.find(([, number]) => number === label)?.[0] ?? `${label}`;
  return `${(time / MICROSECONDS).toFixed(3)} ms: ${name}${node === 0 ? "" : ` of node ${node}`}`;
}
