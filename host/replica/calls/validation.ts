/** Checks inputs and callers with their schemas before a call goes on. Commands keep their order, also if a schema is asynchronous. */

import { checkData, copyData, encodeData } from "../../machine/codec.js";
import { InputError, SchemaError, validateCaller, validateInput } from "../../machine/inputs.js";
import { isPromise, type Machine, type MaybePromise } from "../../machine/machine.js";
import type { Outcome } from "../state/outcome.js";
import type { StallMonitor } from "../state/stall-monitor.js";
import type { CommandOptions } from "./command-options.js";
import type { HandlerMonitor } from "./handler-monitor.js";
import { type CallerOption, type CallLimits, markSlowCheck, NotAppliedError } from "./limits.js";

export type CallFunction<Options> = (input?: unknown, options?: Options) => Promise<unknown>;
/**
 * The function that continues a call after its schemas have accepted it.
 * @param input the schema's output
 * @param given for a call with a key, the input before the schema
 * @param caller in CBOR. The options no longer have it
 */
export type CheckedCall<Options> = (
  input: unknown,
  options: Options | undefined,
  given?: unknown,
  caller?: Uint8Array,
) => Promise<unknown>;

/** Finds the outcome of an earlier call with the same key, input and caller. */
export type Recall<Options> = (given: unknown, options: Options, caller: Uint8Array | undefined) => Outcome | undefined;

export interface ValidationOptions {
  readonly machine: Machine;
  readonly limits: CallLimits;
  readonly handlers: HandlerMonitor;
  readonly stalls: StallMonitor;
}

export class Validation {
  /** Resolves when all earlier commands have gone on or failed; undefined if they have. */
  #earlier: Promise<unknown> | undefined;

  constructor(private readonly options: ValidationOptions) {}

  wrap<Options extends CommandOptions>(
    kind: "command" | "query",
    name: string,
    next: CheckedCall<Options>,
    recall?: Recall<Options>,
  ): CallFunction<Options & CallerOption> {
    const { handlers, limits, machine, stalls } = this.options;
    if (machine.inputs === undefined && machine.caller === undefined)
      return (given, options) => {
        if (kind === "command") handlers.sending(name);
        return next(given, options, given);
      };
    const subject = `${kind} "${name}"`;
    const schema = { kind: "schema", name } as const;
    const onBug = handlers.schemaFailed.bind(handlers);
    const fail = (error: unknown) => {
      if (!(error instanceof SchemaError)) return Promise.reject(error);
      const { cause, message } = error;
      handlers.schemaFailed(message, cause);
      return Promise.reject(new NotAppliedError(`${message}, so ${subject} did not run: try again`, { cause }));
    };
    // A schema may refuse a retry whose first attempt it has passed, as after a release or because of a lookup.
    const recallOrFail = async (
      error: unknown,
      options: Options | undefined,
      given: unknown,
      caller: MaybePromise<Uint8Array | undefined>,
    ) => {
      const isRefusedInput = error instanceof InputError && error.path.startsWith("input");
      if (!isRefusedInput || options?.key === undefined) return fail(error);
      const [encoded] = await limits.wait(Promise.resolve(caller), options, 0, subject).catch(() => fail(error));
      const outcome = recall?.(given, options, encoded) ?? { error };
      return "error" in outcome ? Promise.reject(outcome.error) : outcome.result;
    };
    const nextWhenReady = async (
      input: unknown,
      options: Options | undefined,
      given: unknown,
      caller: MaybePromise<Uint8Array | undefined>,
      earlier: Promise<unknown> | undefined,
    ) => {
      // The caller may change its object while the call waits. A key is bound to the input as it was given.
      const copy = async (value: unknown) => copyData(value, subject, "input");
      const ready = Promise.all([
        isPromise(input) ? input : copy(input),
        options?.key === undefined ? undefined : copy(given),
        caller,
        earlier,
      ]).catch(fail);
      const effect = `${subject} did not run: an asynchronous schema has not finished`;
      const waiting = limits.wait(ready, options, 0, effect, markSlowCheck);
      const passed = waiting.then(([[checked, original, encoded], timeout]) => ({
        outcome: next(checked, { ...options, timeout } as Options, original, encoded),
      }));
      if (kind === "command") this.#precede(Promise.allSettled([earlier, passed]));
      return passed.then(
        ({ outcome }) => outcome,
        (error: unknown) => recallOrFail(error, options, given, caller),
      );
    };
    // Not async, which would cost each call another promise and two microtasks.
    return (given, all) => {
      if (kind === "command") handlers.sending(name);
      let caller: MaybePromise<Uint8Array | undefined>;
      try {
        const begun = handlers.now();
        caller =
          machine.caller &&
          encodeCaller(
            stalls.run(schema, () => validateCaller(machine, all?.caller, onBug), false),
            subject,
          );
        const options = machine.caller === undefined ? all : withoutCaller(all);
        const input = stalls.run(schema, () => validateInput(machine, name, given, onBug), false);
        handlers.took("schema", name, handlers.now() - begun);
        const earlier = kind === "command" ? this.#earlier : undefined;
        if (earlier === undefined && !isPromise(input) && !isPromise(caller))
          return next(input, options, given, caller);
        return nextWhenReady(input, options, given, caller, earlier);
      } catch (error) {
        return recallOrFail(error, all, given, caller);
      }
    };
  }

  #precede(commands: Promise<unknown>): void {
    const earlier = commands.then(() => {
      if (this.#earlier === earlier) this.#earlier = undefined;
    });
    this.#earlier = earlier;
  }
}

function encodeCaller(caller: unknown, subject: string): MaybePromise<Uint8Array | undefined> {
  if (caller === undefined) return undefined;
  if (!isPromise(caller)) {
    checkData(caller, subject, "caller");
    return encodeData(caller);
  }
  const encoding = caller.then((checked) => encodeCaller(checked, subject));
  // Nothing waits for it if the input is refused first.
  encoding.catch(() => undefined);
  return encoding;
}

/** A call's options without `caller`. Anything but an object is left for the check of the options. */
function withoutCaller<Options>(options: (Options & CallerOption) | undefined): Options | undefined {
  if (typeof options !== "object" || options === null || !("caller" in options)) return options;
  const { caller: _, ...rest } = options;
  return rest as Options;
}
