/** Checks inputs with their schemas before a call goes on. Commands keep their order, also if a schema is asynchronous. */

import { copyData } from "../../machine/codec.js";
import { validateInput } from "../../machine/inputs.js";
import { isPromise, type Machine } from "../../machine/machine.js";
import type { CommandOptions } from "./command-options.js";
import { type CallLimits, type CallOptions, checkSignal, checkTimeout, NotAppliedError } from "./limits.js";

export type Caller<Options> = (input?: unknown, options?: Options) => Promise<unknown>;
/** Takes the schema's output and, for a call with a key, the input as the caller gave it. */
export type CheckedCaller<Options> = (input: unknown, options: Options | undefined, given: unknown) => Promise<unknown>;

export class Validation {
  /** Resolves when all earlier commands have gone on or failed; undefined if they have. */
  #earlier: Promise<unknown> | undefined;

  /** @param timeout the default time limit of calls, in ms */
  constructor(
    private readonly machine: Machine,
    private readonly limits: CallLimits,
    private readonly timeout: number,
    private readonly clock: { now(): number },
  ) {}

  wrap<Options extends CommandOptions>(
    kind: "command" | "query",
    name: string,
    next: CheckedCaller<Options>,
  ): Caller<Options> {
    if (this.machine.inputs === undefined) return (given, options) => next(given, options, given);
    const subject = `${kind} "${name}"`;
    const nextWhenReady = async (
      input: unknown,
      options: Options | undefined,
      given: unknown,
      earlier: Promise<unknown> | undefined,
    ) => {
      const deadline = this.clock.now() + (options?.timeout ?? this.timeout);
      // The caller may change its object while the call waits. A key is bound to the input as it was given.
      const copy = async (value: unknown) => copyData(value, subject, "input");
      const ready = Promise.all([
        isPromise(input) ? input : copy(input),
        options?.key === undefined ? undefined : copy(given),
        earlier,
      ]);
      const passed = this.#withinLimits(subject, ready, options).then(([checked, original]) => {
        const timeout = Math.max(0, Math.ceil(deadline - this.clock.now()));
        return { outcome: next(checked, { ...options, timeout } as Options, original) };
      });
      if (kind === "command") this.#precede(Promise.allSettled([earlier, passed]));
      return (await passed).outcome;
    };
    // Not async, which would cost each call another promise and two microtasks.
    return (given, options) => {
      try {
        const input = validateInput(this.machine, name, given);
        const earlier = kind === "command" ? this.#earlier : undefined;
        if (earlier === undefined && !isPromise(input)) return next(input, options, given);
        return nextWhenReady(input, options, given, earlier);
      } catch (error) {
        return Promise.reject(error);
      }
    };
  }

  #precede(commands: Promise<unknown>): void {
    const earlier = commands.then(() => {
      if (this.#earlier === earlier) this.#earlier = undefined;
    });
    this.#earlier = earlier;
  }

  #withinLimits<T>(subject: string, waiting: Promise<T>, options: CallOptions | undefined): Promise<T> {
    let release = () => {};
    return new Promise<T>((resolve, reject) => {
      waiting.then(resolve, reject);
      checkTimeout(options?.timeout);
      checkSignal(options?.signal);
      const admission = this.limits.admit(options, 0, (reason, cause) =>
        reject(
          new NotAppliedError(`${reason}, and ${subject} did not run: an asynchronous schema has not finished`, cause),
        ),
      );
      release = () => this.limits.release(admission);
    }).finally(() => release());
  }
}
