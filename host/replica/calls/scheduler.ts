/**
 * Runs the commands of `due` during one term of a leader.
 *
 * An entry in flight may move or cancel a timer. So the leader holds other commands back, applies its whole log, reads the timer again, and only
 * then appends the command. It is an ordinary entry in a session of its own, and is never sent again: `due` plays no part in a replay.
 */

import { sleep } from "../../base/runtime.js";
import { TimeSlicer } from "../../base/time-slicer.js";
import { encodeData } from "../../machine/codec.js";
import { dueTime } from "../../machine/due.js";
import { type Footprint, footprintOf } from "../../machine/footprint.js";
import { isPromise, type MaybePromise, type StateStore } from "../../machine/machine.js";
import type { MemberRuntime } from "../../member/runtime.js";
import { RaftError } from "../../node/errors.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { Notices } from "../notices.js";
import { EntryKind, encodeEntry, setSession } from "../state/entry.js";
import type { Interpreter } from "../state/interpreter.js";
import { decodeOutcome, type Outcome } from "../state/outcome.js";
import type { QueuedMachine } from "../state/queued-machine.js";
import { Backlog } from "./backlog.js";
import type { Forwarding } from "./forwarding.js";
import { framesOf, type HandlerMonitor, textOf } from "./handler-monitor.js";
import { Throttle } from "./throttle.js";

/** The time of day can jump, so it is read at least this often. */
const CLOCK_CHECK_MS = 1000;
/** The pause while the leader cannot append. */
const RETRY_MS = 20;
/** The first pause after a timer's failure. It doubles up to `MAX_BACKOFF_MS`. */
const MIN_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 30_000;
/** The runs in a row that leave a timer due before a notice. One or two are no fault, as with a `<` on times. */
const RUNS_BEFORE_NOTICE = 3;
/** A stuck timer is measured again once in this many runs, because another command may have removed its obstacle. */
const STAYS_PER_MEASUREMENT = 4;
/** A timer is overdue this many ms after its time. */
const OVERDUE_MS = 1000;

/** The counts of timers' runs and errors since this member's start, by command. */
export interface TimerCounts {
  readonly timerRuns: Map<string, number>;
  /** By command, how often it threw, or its function in `due` failed. */
  readonly timerErrors: Map<string, number>;
}

export interface SchedulerOptions {
  readonly handlers: HandlerMonitor;
  readonly counts: TimerCounts;
  readonly node: RaftNode<void>;
  readonly forwarding: Forwarding;
  readonly queue: QueuedMachine;
  readonly interpreter: Interpreter;
  readonly store: StateStore;
  readonly runtime: MemberRuntime;
  readonly notices: Notices;
}

interface Backoff {
  readonly failures: number;
  /** The runs in a row that have left the timer due without throwing. */
  readonly stays: number;
  /** The time at which the timer was due after its last run. */
  readonly time: number | undefined;
  /** When the pause ends, on the monotonic clock. */
  readonly until: number;
}

export class Scheduler {
  readonly #options: SchedulerOptions;
  readonly #signal: AbortSignal;
  readonly #term: number;
  /** The value by which this scheduler recognizes the entry that opens its session. */
  readonly #nonce: string;
  readonly #throttle: Throttle;
  /** By the name of the command that a timer runs, the cluster's time at which it is due, in ms since 1970. */
  readonly #times = new Map<string, number>();
  readonly #backoffs = new Map<string, Backoff>();
  readonly #backlogs = new Map<string, Backlog>();
  /** The commands whose function in `due` failed the last time. */
  readonly #unreadable = new Set<string>();
  #hasChanged = true;
  #wake: (() => void) | undefined;
  #session = 0;
  #sequence = 0;

  /** `signal` is aborted at the end of the term. */
  constructor(options: SchedulerOptions, signal: AbortSignal, term: number) {
    this.#options = options;
    this.#signal = signal;
    this.#term = term;
    this.#nonce = `due/${term}`;
    this.#throttle = new Throttle(options.runtime);
    signal.addEventListener("abort", () => this.#wake?.());
  }

  get overdue(): number {
    if (this.#signal.aborted) return 0;
    const now = this.#now() ?? this.#options.runtime.timeOfDay();
    return [...this.#times.values()].filter((time) => time < now - OVERDUE_MS).length;
  }

  registered(nonce: unknown, session: number): void {
    if (nonce !== this.#nonce) return;
    this.#session = session;
    this.#sequence = 0;
  }

  changed(): void {
    const hasTimers = this.#times.size + this.#unreadable.size > 0;
    if (!hasTimers && this.#options.interpreter.versions.machine.due === undefined) return;
    this.#hasChanged = true;
    this.#wake?.();
  }

  async run(): Promise<void> {
    const { runtime } = this.#options;
    while (!this.#signal.aborted) {
      if (this.#hasChanged || this.#unreadable.size > 0) await this.#readAll();
      for (const name of [...this.#times.keys()].sort((one, other) => this.#delayOf(one) - this.#delayOf(other))) {
        if (this.#delayOf(name) <= 0 && !(await this.#fire(name))) await sleep(runtime, RETRY_MS, this.#signal);
      }
      await this.#idle();
    }
  }

  /** Waits for a change, or for the next time. */
  async #idle(): Promise<void> {
    const { runtime } = this.#options;
    const delay = Math.min(CLOCK_CHECK_MS, ...[...this.#times.keys()].map((name) => this.#delayOf(name)));
    if (delay > 0 && !this.#hasChanged && !this.#signal.aborted) {
      await new Promise<void>((resolve) => {
        const cancel =
          this.#times.size + this.#unreadable.size === 0 ? undefined : runtime.after(Math.ceil(delay), resolve);
        this.#wake = () => {
          this.#wake = undefined;
          cancel?.();
          resolve();
        };
      });
    }
    if (this.#throttle.delay > 0) await sleep(runtime, this.#throttle.delay, this.#signal);
  }

  /** The `context.now` of a command that is appended now; undefined while the leader takes none. */
  #now(): number | undefined {
    const { forwarding, interpreter } = this.#options;
    const time = forwarding.stampTime();
    return time === undefined ? undefined : Math.max(time, interpreter.time);
  }

  /** The ms until a command may run. */
  #delayOf(name: string): number {
    const { interpreter, runtime } = this.#options;
    const [time, now] = [this.#times.get(name), this.#now()];
    if (time === undefined || !interpreter.versions.hasCommand(name)) return CLOCK_CHECK_MS;
    if (now === undefined) return RETRY_MS;
    return Math.max(time - now, (this.#backoffs.get(name)?.until ?? Number.NEGATIVE_INFINITY) - runtime.now());
  }

  async #readAll(): Promise<void> {
    this.#hasChanged = false;
    this.#times.clear();
    for (const name of Object.keys(this.#options.interpreter.versions.machine.due ?? {})) {
      const [time, backoff] = [await this.#read(name), this.#backoffs.get(name)];
      // Another command has cleared the timer, or has moved it ahead.
      if (backoff && time !== backoff.time && (time === undefined || time > (this.#now() ?? time)))
        this.#backoffs.delete(name);
    }
  }

  /** Reads a timer after all entries that the node has passed on. */
  async #read(name: string): Promise<number | undefined> {
    const { counts, handlers, notices, queue, runtime, store } = this.#options;
    const read = () => {
      const begun = runtime.now();
      try {
        return this.#dueTime(name, store.state);
      } finally {
        handlers.took("due", name, runtime.now() - begun);
      }
    };
    this.#times.delete(name);
    queue.run(async () => {
      const begun = runtime.now();
      try {
        const isolation = store.durability?.isolation;
        const reading = isolation === undefined ? read() : isolation.read(read);
        const time = (isPromise(reading) ? await reading : reading) as number | undefined;
        if (time !== undefined) this.#times.set(name, time);
        this.#unreadable.delete(name);
      } catch (error) {
        const message = `command "${name}" is not scheduled, because due.${name} failed: ${textOf(error)}`;
        if (!this.#unreadable.has(name)) notices.emit({ kind: "due-failed", message, frames: framesOf(error) });
        this.#unreadable.add(name);
        increment(counts.timerErrors, name);
      }
      this.#throttle.charge(runtime.now() - begun);
    });
    await queue.drained();
    return this.#times.get(name);
  }

  #dueTime(name: string, state: unknown): MaybePromise<number | undefined> {
    const { rules, versions } = this.#options.interpreter;
    const bundle = versions.runningBundle;
    if (rules.isCommandOff(name, bundle) || rules.isReaderOff("due", name, bundle)) return undefined;
    const reader = (view: unknown) => dueTime(versions.machine, name, view);
    return versions.read({ kind: "due", name, bundle }, state, reader, () => this.#options.handlers.wrote("due", name));
  }

  /** Holds other commands back, applies the log, and runs a timer if due. False if the leader cannot append now. */
  async #fire(name: string): Promise<boolean> {
    const { forwarding, node } = this.#options;
    if (!this.#leads()) return false;
    const release = forwarding.hold();
    try {
      if (!this.#hasSession) await this.#register();
      // A copied state may have covered the entry that opens the session.
      if (!this.#hasSession) return false;
      const { lastIndex } = node.status;
      while (this.#leads() && node.status.applied < lastIndex) await this.#commitRound();
      return await this.#runIfDue(name, lastIndex, release);
    } catch (error) {
      if (error instanceof RaftError) return false;
      throw error;
    } finally {
      release();
    }
  }

  /** Runs a timer's command if it is due. The log is applied up to `lastIndex`; other commands wait for `release`. */
  async #runIfDue(name: string, lastIndex: number, release: () => void): Promise<boolean> {
    const backlog = this.#backlogs.get(name) ?? new Backlog();
    this.#backlogs.set(name, backlog);
    const isMeasured = (this.#backoffs.get(name)?.stays ?? 0) % STAYS_PER_MEASUREMENT === 1;
    const before = isMeasured ? await this.#footprint(name) : undefined;
    const [time, now] = [await this.#read(name), this.#now()];
    if (now === undefined || !this.#leads() || this.#options.node.status.lastIndex !== lastIndex) return false;
    if (time === undefined || time > now) return true;
    const running = this.#propose(name, now);
    // After a failure, the timer is read before other commands can set it again.
    if (!this.#backoffs.has(name)) release();
    const outcome = await running;
    const next = await this.#read(name);
    if (outcome === undefined) return false;
    if (before !== undefined) backlog.measured(before, await this.#footprint(name));
    // A time that has moved shows progress, unless it only follows the clock.
    const staysDue = next !== undefined && (next <= time || next === now);
    this.#account(name, outcome, !backlog.ran(staysDue));
    return true;
  }

  /** Hashes the part of the state that a timer reads; undefined if the timer fails, which the next reading reports. */
  async #footprint(name: string): Promise<Footprint | undefined> {
    const { queue, runtime, store } = this.#options;
    const read = (state: unknown) => this.#dueTime(name, state);
    const slicer = runtime.turns ?? new TimeSlicer((task) => runtime.nextTurn(task));
    let footprint: Footprint | undefined;
    await queue.exclusively(async () => {
      footprint = await footprintOf(store, read, slicer).catch(() => undefined);
    });
    return footprint;
  }

  #leads(): boolean {
    const { node } = this.#options;
    return !this.#signal.aborted && node.isLeader && node.term === this.#term && !node.isCorrupt;
  }

  /** Waits for a round of commits. A lone member confirms a read at once, while its disk may still be busy. */
  async #commitRound(): Promise<void> {
    const { node, runtime } = this.#options;
    await node.read("index");
    if (node.status.applied < node.status.lastIndex) await sleep(runtime, 1, this.#signal);
  }

  get #hasSession(): boolean {
    return this.#options.interpreter.sessionOf(this.#session) !== undefined;
  }

  async #register(): Promise<void> {
    const { forwarding, queue } = this.#options;
    await forwarding.propose(encodeEntry(EntryKind.REGISTER, encodeData(this.#nonce)));
    await queue.drained();
  }

  async #propose(name: string, now: number): Promise<Outcome | undefined> {
    const { forwarding, interpreter, queue } = this.#options;
    const sequence = ++this.#sequence;
    const entry = encodeEntry(EntryKind.COMMAND, encodeData(undefined), new TextEncoder().encode(name));
    setSession(entry, this.#session, sequence, sequence);
    await forwarding.propose(entry, now);
    await queue.drained();
    const response = interpreter.sessionOf(this.#session)?.get(sequence);
    return response ? decodeOutcome(response) : undefined;
  }

  #account(name: string, outcome: Outcome, isStuck: boolean): void {
    const { counts, notices, runtime } = this.#options;
    increment(counts.timerRuns, name);
    if ("error" in outcome) increment(counts.timerErrors, name);
    const failures = (this.#backoffs.get(name)?.failures ?? 0) + 1;
    const stays = "error" in outcome ? 0 : (this.#backoffs.get(name)?.stays ?? 0) + 1;
    this.#backoffs.delete(name);
    if (!isStuck && !("error" in outcome)) return;
    const ms = Math.min(MIN_BACKOFF_MS * 2 ** (failures - 1), MAX_BACKOFF_MS);
    this.#backoffs.set(name, { failures, stays, time: this.#times.get(name), until: runtime.now() + ms });
    const pauses = `the leader pauses up to ${MAX_BACKOFF_MS / 1000} s between runs`;
    if ("error" in outcome) {
      const message = `the due command "${name}" threw, so ${pauses}: ${textOf(outcome.error)}`;
      if (failures === 1 || ms === MAX_BACKOFF_MS) notices.emit({ kind: "due-failed", message });
    } else if (stays === RUNS_BEFORE_NOTICE || ms === MAX_BACKOFF_MS) {
      const message = `command "${name}" is still due after ${failures} runs, so ${pauses}: let it handle everything up to context.now`;
      notices.emit({ kind: "due-stuck", message });
    }
  }
}

function increment(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}
