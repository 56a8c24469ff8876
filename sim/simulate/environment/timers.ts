/** Node's timers in virtual time, for an environment that has it. */

import timers from "node:timers";
import promises from "node:timers/promises";
import type { Environment } from "./environment.js";
import { noteTimer } from "./hangs.js";
import type { Patches } from "./patches.js";

type After = NonNullable<Environment["after"]>;

class VirtualTimer {
  #cancel = () => {};

  constructor(
    private readonly after: After,
    private readonly task: () => void,
    private readonly ms: number,
    private readonly repeats: boolean,
  ) {
    this.refresh();
  }

  refresh(): this {
    this.#cancel();
    this.#cancel = this.after(this.ms, () => {
      if (this.repeats) this.refresh();
      return this.task();
    });
    return this;
  }

  close(): void {
    this.#cancel();
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

export function patchTimers(patches: Patches): void {
  const patch = <Args extends unknown[]>(
    owner: object,
    name: string,
    start: (after: After, ...args: Args) => unknown,
  ) =>
    patches.method(owner, name, (environment, args, real) => {
      if (environment.after !== undefined) return start(environment.after.bind(environment), ...(args as Args));
      noteTimer(args.find((arg) => typeof arg === "number") ?? 0);
      return real(...args);
    });
  for (const owner of [globalThis, timers]) {
    for (const kind of ["Timeout", "Interval", "Immediate"]) {
      patch(owner, `set${kind}`, (after, task: (...args: unknown[]) => void, ...args: unknown[]) => {
        const ms = kind === "Immediate" ? 0 : Number(args.shift());
        return new VirtualTimer(after, () => task(...args), ms, kind === "Interval");
      });
      // A listener of a signal clears a timer outside the environment.
      const clear = Reflect.get(owner, `clear${kind}`);
      patches.set(owner, `clear${kind}`, (timer: unknown) =>
        timer instanceof VirtualTimer ? timer.close() : clear(timer),
      );
    }
  }
  patch(promises, "setTimeout", delay);
  patch(promises, "setImmediate", (after, value: unknown) => delay(after, 0, value));
  patch(promises, "setInterval", async function* (...args: Parameters<typeof delay>) {
    for (;;) yield await delay(...args);
  });
  patch(AbortSignal, "timeout", (after, ms: number) => {
    const controller = new AbortController();
    after(ms, () => controller.abort(new DOMException("the time is over", "TimeoutError")));
    return controller.signal;
  });
}

/** `setTimeout` of node:timers/promises. */
export function delay<Value>(
  after: After,
  ms: number,
  value: Value,
  { signal }: { readonly signal?: AbortSignal | undefined } = {},
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const cancel = after(ms, () => {
      signal?.removeEventListener("abort", abort);
      resolve(value);
    });
    const abort = () => {
      cancel();
      const error = new Error("the wait was aborted", { cause: signal?.reason });
      reject(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }));
    };
    if (signal?.aborted === true) abort();
    else signal?.addEventListener("abort", abort, { once: true });
  });
}
