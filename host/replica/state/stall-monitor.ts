/**
 * Notices an asynchronous handler that does not finish. All other work on the state waits for it.
 *
 * A handler is never interrupted. A caller that cannot wait any longer abandons it: its outcome is then dropped, so its transaction is never
 * committed, as in a crash. A rollback would be worse, because the handler's further statements would then each commit.
 */

import { isPromise } from "../../machine/machine.js";
import type { MemberRuntime } from "../../member/runtime.js";

/** A handler that has run for this many ms is stalled. */
export const STALL_MS = 10_000;

export type Handler =
  | { readonly kind: "command"; readonly name: string; readonly index: number }
  | { readonly kind: "query" | "due"; readonly name: string }
  | { readonly kind: "initial" | "migrate"; readonly version: number };

export function nameHandler(handler: Handler): string {
  if ("version" in handler) return `${handler.kind}() of version ${handler.version}`;
  if (handler.kind === "command") return `command "${handler.name}" at index ${handler.index}`;
  return handler.kind === "due" ? `due.${handler.name}` : `query "${handler.name}"`;
}

export function describeStall(handler: Handler): string {
  return `${nameHandler(handler)} has not finished after ${STALL_MS / 1000} s`;
}

export interface StallListener {
  stalled(handler: Handler): void;
  /** A stalled handler has finished after all. */
  finished?(handler: Handler, ms: number): void;
}

interface Run {
  readonly handler: Handler;
  readonly begun: number;
  state: "running" | "stalled" | "abandoned";
}

export class StallMonitor {
  /** Handlers run one at a time. */
  #run: Run | undefined;
  /** One timer serves all handlers that begin before it fires. */
  #cancelTimer: (() => void) | undefined;

  constructor(
    private readonly runtime: Pick<MemberRuntime, "after" | "now">,
    private readonly listener: StallListener,
  ) {}

  get stalled(): Handler | undefined {
    return this.#run?.state === "stalled" ? this.#run.handler : undefined;
  }

  /** @returns what the caller must use in place of the handler's result */
  watch<Result>(handler: Handler, result: Result): Result {
    if (!isPromise(result)) return result;
    const run: Run = { handler, begun: this.runtime.now(), state: "running" };
    this.#run = run;
    this.#cancelTimer ??= this.runtime.after(STALL_MS, () => this.#check());
    return new Promise((resolve, reject) => {
      Promise.resolve(result).then(
        (value) => this.#end(run) && resolve(value),
        (error) => this.#end(run) && reject(error),
      );
    }) as Result;
  }

  /** @returns the handler that was running */
  abandon(): Handler | undefined {
    if (this.#run !== undefined) this.#run.state = "abandoned";
    return this.#run?.handler;
  }

  close(): void {
    this.#cancelTimer?.();
  }

  /** @returns whether the outcome is still wanted */
  #end(run: Run): boolean {
    if (this.#run === run) this.#run = undefined;
    if (run.state === "stalled") this.listener.finished?.(run.handler, this.runtime.now() - run.begun);
    return run.state !== "abandoned";
  }

  #check(): void {
    const run = this.#run;
    this.#cancelTimer = undefined;
    if (run?.state !== "running") return;
    const rest = Math.ceil(run.begun + STALL_MS - this.runtime.now());
    if (rest > 0) this.#cancelTimer = this.runtime.after(rest, () => this.#check());
    else {
      run.state = "stalled";
      this.listener.stalled(run.handler);
    }
  }
}
