/**
 * The user's program in one process. It gets the real replica behind a facade, and virtual clocks and timers. Whenever it waits, it goes on
 * in an event of its process. So it pauses and dies with that process, and a fault can be aimed between any two of its steps.
 */

import { describeError } from "../../../host/base/fs-errors.js";
import type { MemberRuntime } from "../../../host/member/runtime.js";
import { OutcomeUnknownError, RaftError } from "../../../host/node/errors.js";
import type { LeaderWork } from "../../../host/replica/cluster/leadership.js";
import type { ChangeEvent, ReplicaEvents } from "../../../host/replica/events.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import type { Random } from "../../base/random.js";
import type { MemberProcess } from "../../host-world/replicas/context.js";
import type { ReplicaWorld } from "../../host-world/replicas/replica-world.js";
import type { ProgramContext, SimulateOptions } from "../api.js";
import { type Call, copyValue, subjectOf } from "../calls.js";
import { type Environment, withinAsync } from "../environment/environment.js";
import { framesOf } from "../environment/frames.js";
import { delay } from "../environment/timers.js";
import { settle } from "../maybe-async.js";
import { unseal } from "./envelope.js";

export type AwaitPoint = "call" | "response" | "sleep";

export interface ProgramCall extends Pick<Call, "kind" | "name" | "input" | "caller"> {
  readonly at: number;
  readonly member: number;
  /** The call's outcome, as the program got it. */
  outcome?: Outcome;
}

/** The simulated cluster run, as the process of a program sees it. */
export interface ProgramWorld {
  readonly world: ReplicaWorld;
  readonly outside: unknown;
  readonly calls: ProgramCall[];
  readonly isHeld: boolean;
  /**
   * Gives the aimed faults a chance.
   * @returns whether the outcome of the command must stay unknown
   */
  strike(replica: RunningReplica, point: AwaitPoint, isCommand: boolean): boolean;
  kill(id: number): void;
  usesKey(name: string, key: string): void;
}

interface Parts {
  readonly member: MemberProcess;
  readonly replica: RunningReplica;
  readonly runtime: MemberRuntime;
  readonly random: Random;
}

interface Sleep {
  readonly isLong: boolean;
  /** When the sleep ends, in ms of the cluster's time. */
  end: number;
  readonly wake: () => void;
  cancel: () => void;
}

type Listener = (event: unknown) => unknown;

/** The errors that faults cause. If a program lets one through, its process is restarted, as a real one would be. */
const ERRORS_OF_FAULTS = ["OutcomeUnknownError", "NotAppliedError", "StoppedError"];
/** The ms that each call adds to the run's later responses. That bounds the calls of a program that never sleeps. */
const SLOWDOWN = 0.02;
/** The most calls that a held program may make before it sleeps. */
const MAX_HELD_CALLS = 20;
const LONG_SLEEP = 500;

export class ProgramProcess implements Environment {
  readonly id: number;
  /** The number of long sleeps that have ended since the start, or since the last `resume`. */
  longSleeps = 0;
  readonly #sleeps = new Set<Sleep>();
  readonly #held: (() => void)[] = [];
  readonly #listeners = new WeakMap<Listener, Listener>();
  #sleepsAtResume: readonly Sleep[] = [];
  #skippedMs = 0;
  #heldCalls = 0;
  /** The number of calls without a response, and of tasks that are about to run. */
  #pending = 0;

  constructor(
    private readonly programs: ProgramWorld,
    private readonly parts: Parts,
  ) {
    this.id = parts.member.id;
  }

  get isAlive(): boolean {
    return this.parts.member.isAlive();
  }

  get isBusy(): boolean {
    return this.#pending > 0 && this.isAlive;
  }

  wakesBefore(ms: number): boolean {
    return this.isAlive && [...this.#sleeps].some(({ end, isLong }) => isLong && end < ms);
  }

  /** Whether a sleep that has lasted since the last `resume` ends before this time. */
  endsOldSleepBefore(ms: number): boolean {
    return this.isAlive && this.#sleepsAtResume.some((sleep) => this.#sleeps.has(sleep) && sleep.end < ms);
  }

  /** The time for which the program only sleeps: 0 during a call or a short sleep, and infinite if it has no timer. */
  get idleMs(): number {
    const now = this.programs.world.milliseconds;
    return this.isBusy ? 0 : Math.min(...[...this.#sleeps].map(({ end, isLong }) => (isLong ? end - now : 0)));
  }

  /** Advances the program's monotonic clock and its timers. These keep their order. */
  skip(ms: number): void {
    this.#skippedMs += ms;
    for (const sleep of [...this.#sleeps].sort((one, other) => one.end - other.end)) {
      sleep.cancel();
      sleep.end -= ms;
      sleep.cancel = this.parts.runtime.after(Math.max(0, sleep.end - this.programs.world.milliseconds), sleep.wake);
    }
  }

  run(program: NonNullable<SimulateOptions["program"]>): void {
    const context: ProgramContext = {
      outside: this.programs.outside,
      random: this.parts.random,
      sleep: (ms, options) => delay(this.after.bind(this), ms, undefined, options),
    };
    this.#soon(() => this.#enter(() => program(this.#facade() as never, context)));
  }

  resume(): void {
    this.#heldCalls = 0;
    this.longSleeps = 0;
    this.#sleepsAtResume = [...this.#sleeps];
    for (const task of this.#held.splice(0)) this.#soon(task);
  }

  // Environment

  timeOfDay(): number {
    return this.parts.runtime.timeOfDay();
  }

  monotonicTime(): number {
    return this.parts.runtime.now() + this.#skippedMs;
  }

  random<Value>(_: string, convert: (fraction: number, more: Random) => Value): Value {
    return convert(this.parts.random.float(), this.parts.random);
  }

  identity<Value>(_: string, convert: (member: number) => Value): Value {
    return convert(this.id);
  }

  setting(): undefined {}

  after(ms: number, task: () => void): () => void {
    const { programs } = this;
    const length = Math.max(1, ms || 0);
    let isOn = true;
    const run = () => {
      if (isOn) this.#enter(task);
    };
    const wake = () => {
      if (!this.#sleeps.delete(sleep)) return;
      if (sleep.isLong) this.longSleeps++;
      // After a pause here, the program goes on before its replica has heard any news.
      programs.strike(this.parts.replica, "sleep", false);
      if (programs.isHeld) this.#held.push(run);
      else this.#soon(run);
    };
    const sleep: Sleep = {
      isLong: length >= LONG_SLEEP,
      end: programs.world.milliseconds + length,
      wake,
      cancel: this.parts.runtime.after(length, wake),
    };
    this.#sleeps.add(sleep);
    return () => {
      isOn = false;
      this.#sleeps.delete(sleep);
      sleep.cancel();
    };
  }

  /** Runs a task in the next event of the process. The run does not end before. */
  #soon(task: () => unknown): void {
    this.#pending++;
    this.parts.runtime.after(0, () => {
      this.#pending--;
      task();
    });
  }

  /** Runs code of the program whose error nothing else would catch. */
  #enter(code: () => unknown): void {
    if (!this.isAlive) return;
    void settle(
      () => withinAsync(this, code),
      (outcome) => "error" in outcome && this.#fail(outcome.error),
    );
  }

  #fail(error: unknown): void {
    const { programs } = this;
    if (!this.isAlive) return;
    if (error instanceof RaftError && ERRORS_OF_FAULTS.includes(error.name)) programs.kill(this.id);
    else
      programs.world.violate(
        "program",
        `the program of member ${this.id} throws: ${describeError(error)}${framesOf(error)}`,
      );
  }

  #facade(): object {
    const { member, replica } = this.parts;
    const callers = (kind: Call["kind"], real: object) =>
      Object.fromEntries(
        Object.entries(real).map(([name, submit]) => [
          name,
          (input: unknown, options?: { readonly key?: unknown; readonly caller?: unknown }) => {
            if (typeof options?.key === "string") this.programs.usesKey(name, options.key);
            return this.#call({ kind, name, input, caller: options?.caller }, (copy) => submit(copy, options));
          },
        ]),
      );
    const refuse = (name: string) => () => {
      throw new TypeError(`a simulated program cannot call ${name}(): the simulator operates the members`);
    };
    const own = {
      commands: callers("command", replica.commands),
      queries: callers("query", replica.queries),
      on: (name: keyof ReplicaEvents, listener: Listener) => replica.on(name, this.#listenerFor(listener)),
      off: (name: keyof ReplicaEvents, listener: Listener) => replica.off(name, this.#listenerFor(listener)),
      whileLeader: (work: LeaderWork, options?: { readonly signal?: AbortSignal }) =>
        this.#watched(
          replica.whileLeader((...args) => member.isAlive() && withinAsync(this, () => work(...args)), options),
        ),
      outbox: (options: object): void => {
        const { commands, queries, whileLeader } = own;
        const now = () => this.monotonicTime();
        replica.outboxes.open(options, { commands, queries, whileLeader, now, after: this.after.bind(this) });
      },
      stop: refuse("stop"),
      leave: refuse("leave"),
      backup: refuse("backup"),
    };
    return new Proxy(own, {
      get(_, key) {
        const value: unknown = Reflect.get(Object.hasOwn(own, key) ? own : replica, key);
        return typeof value === "function" ? value.bind(replica) : value;
      },
    });
  }

  #listenerFor(listener: Listener): Listener {
    const unsealed = (event: ChangeEvent) =>
      event.command === undefined ? event : { ...event, input: unseal(event.input).input };
    const wrapped =
      this.#listeners.get(listener) ?? ((event) => this.#enter(() => listener(unsealed(event as ChangeEvent))));
    this.#listeners.set(listener, wrapped);
    return wrapped;
  }

  /** Wraps a promise, so that an unhandled rejection ends the simulated process, and not the test's. */
  #watched(promise: Promise<unknown>): Promise<unknown> {
    const watched = new WatchedPromise<unknown>((resolve) => resolve(promise));
    watched.catch((error) => this.#soon(() => watched.isAwaited || this.#fail(error)));
    watched.isAwaited = false;
    return watched;
  }

  #call(made: Omit<ProgramCall, "at" | "member">, submit: (input: unknown) => Promise<unknown>): Promise<unknown> {
    const { programs } = this;
    const { replica, runtime } = this.parts;
    const wait = (ms: number) => new Promise<void>((resolve) => runtime.after(ms, resolve));
    /** Gives the aimed faults a chance to strike, and says whether the outcome must stay unknown. */
    const isUnknownAfter = async (point: AwaitPoint) => {
      const isUnknown = programs.strike(replica, point, made.kind === "command");
      await wait(0);
      return isUnknown;
    };
    const unknown = () => ({ error: new OutcomeUnknownError(`${subjectOf(made)} may or may not take effect`) });
    const exchange = async () => {
      const input = copyValue(made.input, subjectOf(made));
      if (programs.isHeld && ++this.#heldCalls > MAX_HELD_CALLS)
        await new Promise<void>((wake) => this.#held.push(wake));
      const call: ProgramCall = { ...made, input, at: programs.world.milliseconds, member: this.id };
      programs.calls.push(call);
      this.#pending++;
      // The program's synchronous code ends before a fault can strike.
      await wait(0);
      const outcome = (await isUnknownAfter("call"))
        ? unknown()
        : await settle(
            () => submit(input),
            (settled) => settled,
          );
      await wait(programs.calls.length * SLOWDOWN);
      call.outcome = "result" in outcome && (await isUnknownAfter("response")) ? unknown() : outcome;
      this.#pending--;
      if ("error" in call.outcome) throw call.outcome.error;
      return copyValue(call.outcome.result);
    };
    // The replica and its store must not inherit the program's timers.
    return withinAsync(undefined, () => this.#watched(exchange()));
  }
}

/** A promise that knows whether any code waits for it, because `await` calls the `then` of a subclass. */
class WatchedPromise<Value> extends Promise<Value> {
  isAwaited = false;

  override then<Next = Value, Caught = never>(
    onValue?: ((value: Value) => Next | PromiseLike<Next>) | null,
    onError?: ((error: unknown) => Caught | PromiseLike<Caught>) | null,
  ): Promise<Next | Caught> {
    this.isAwaited = true;
    return super.then(onValue, onError);
  }
}
