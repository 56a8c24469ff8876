/** The limits of commands and queries: their deadlines, their signals, and how many may be pending. */

import { expectObject, expectTime, kindOf } from "../../base/checks.js";
import { expectKnownFields } from "../../machine/machine.js";
import type { MemberRuntime } from "../../member/runtime.js";
import { RaftError } from "../../node/errors.js";
import { Deadlines, type Timed } from "./deadlines.js";

/** The most bytes that the inputs of all pending calls may have together. */
const MAX_PENDING_BYTES = 64 << 20;

/** The limits on how long a command or a query waits. */
export interface CallOptions {
  /** The timeout in ms. Default: the replica's `timeout`. May be Infinity. */
  readonly timeout?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface CallerOption<Caller = unknown> {
  /** The caller, as the application has identified it. The machine's schema `caller` checks it. */
  readonly caller?: Caller | undefined;
}

/** The call timed out or was aborted before anything had happened, and it will never take effect. */
export class NotAppliedError extends RaftError {
  override readonly name = "NotAppliedError";
  readonly definite = true;
}

const slowChecks = new WeakSet<object>();

/** Marks the error of a call that has ended while the application was still checking it. */
export function markSlowCheck(error: NotAppliedError): NotAppliedError {
  slowChecks.add(error);
  return error;
}

export function isSlowCheck(error: unknown): boolean {
  return slowChecks.has(error as object);
}

/** Too many calls are pending on this replica. This one had no effect. */
export class OverloadedError extends RaftError {
  override readonly name = "OverloadedError";
  readonly definite = true;
}

/** A pending call, as far as its limits go. */
export interface Admission extends Timed {
  readonly bytes: number;
  readonly signal: AbortSignal | undefined;
}

/** The pending calls with the same abort signal, which share one listener. */
interface Subscription {
  readonly calls: Set<Admission>;
  readonly abort: () => void;
}

export class CallLimits {
  readonly #deadlines: Deadlines;
  readonly #signals = new Map<AbortSignal, Subscription>();
  readonly #runtime: MemberRuntime;
  readonly #timeout: number;
  readonly #maxPending: number;
  #pending = 0;
  #pendingBytes = 0;

  constructor(runtime: MemberRuntime, timeout: number, maxPending: number) {
    this.#deadlines = new Deadlines(runtime);
    this.#runtime = runtime;
    this.#timeout = timeout;
    this.#maxPending = maxPending;
  }

  /**
   * Counts a call until {@link release}.
   * @throws {OverloadedError | NotAppliedError}
   */
  admit(options: CallOptions | undefined, bytes: number, expire: Admission["expire"]): Admission {
    const call: Admission = { bytes, signal: options?.signal, timer: undefined, slot: 0, expire };
    this.enter(call, options?.timeout);
    return call;
  }

  /** Like {@link admit}, for a caller that has an object for the call anyway. */
  enter(call: Admission, timeout = this.#timeout): void {
    const { bytes, signal } = call;
    if (signal?.aborted === true)
      throw new NotAppliedError("the signal was aborted before the call", { cause: signal.reason });
    if (this.#pending >= this.#maxPending || this.#pendingBytes + bytes > MAX_PENDING_BYTES) {
      const pending = `${this.#pending} calls with ${this.#pendingBytes} bytes are pending on this replica`;
      throw new OverloadedError(`${pending}: wait for some of them, then try again`);
    }
    this.#pending++;
    this.#pendingBytes += bytes;
    if (timeout !== Number.POSITIVE_INFINITY) this.#deadlines.add(call, timeout);
    if (signal !== undefined) this.#subscribe(signal).calls.add(call);
    // The deadline, which a pending call still has, would never come.
    this.#runtime.checkTimers?.()?.catch(({ message }: Error) => call.timer && call.expire(message));
  }

  /**
   * Counts a call while it waits for a step before its real work.
   * @param effect the end of the message if the call expires meanwhile
   * @returns the step's result, and the ms that are left for the call
   */
  async wait<T>(
    step: Promise<T>,
    options: CallOptions | undefined,
    bytes: number,
    effect: string,
    mark = (error: NotAppliedError) => error,
  ): Promise<[T, number]> {
    let admission: Admission | undefined;
    const begun = this.#runtime.now();
    try {
      const result = await new Promise<T>((resolve, reject) => {
        step.then(resolve, reject);
        checkTimeout(options?.timeout);
        checkSignal(options?.signal);
        admission = this.admit(options, bytes, (reason, cause) =>
          reject(mark(new NotAppliedError(`${reason}, and ${effect}`, cause))),
        );
      });
      return [result, Math.max(0, Math.ceil(begun + (options?.timeout ?? this.#timeout) - this.#runtime.now()))];
    } finally {
      if (admission !== undefined) this.release(admission);
    }
  }

  release(call: Admission): void {
    const { bytes, signal } = call;
    this.#pending--;
    this.#pendingBytes -= bytes;
    this.#deadlines.remove(call);
    if (signal === undefined) return;
    const { abort, calls } = this.#subscribe(signal);
    calls.delete(call);
    if (calls.size > 0) return;
    this.#signals.delete(signal);
    signal.removeEventListener("abort", abort);
  }

  #subscribe(signal: AbortSignal): Subscription {
    const known = this.#signals.get(signal);
    if (known !== undefined) return known;
    const calls = new Set<Admission>();
    const abort = () => {
      for (const call of calls) call.expire("the signal was aborted", { cause: signal.reason });
    };
    signal.addEventListener("abort", abort);
    this.#signals.set(signal, { calls, abort });
    return { calls, abort };
  }
}

/** Checks the options of a call. Throws a TypeError or RangeError for a bad one. */
export function checkCallOptions(subject: string, options: CallOptions, fields: readonly string[]): void {
  expectObject(`${subject} takes one input and then options, but its second argument`, options);
  if ("caller" in options)
    throw new TypeError(`${subject} takes no caller here: only a replica does, if its machine declares caller`);
  expectKnownFields(`the options object of ${subject}`, options, fields);
  checkTimeout(options.timeout);
  checkSignal(options.signal);
}

export function checkTimeout(timeout: unknown): void {
  if (timeout !== Number.POSITIVE_INFINITY) expectTime("timeout", timeout);
}

export function checkSignal(signal: AbortSignal | undefined): void {
  if (signal === undefined || typeof signal?.addEventListener === "function") return;
  throw new TypeError(`signal is ${kindOf(signal)}: give an AbortSignal`);
}
