/**
 * Notices a handler that does not finish. All other work on the state waits for it. A timer finds an asynchronous handler that waits, and the
 * watchdog (faulty-code/watchdog.ts) finds one that blocks the thread.
 *
 * A handler is never interrupted. A caller that cannot wait any longer abandons it: its outcome is then dropped, so its transaction is never
 * committed, as in a crash. A rollback would be worse, because the handler's further statements would then each commit.
 */

import { escapeControls } from "../../base/text.js";
import { isPromise } from "../../machine/machine.js";
import type { MemberRuntime } from "../../member/runtime.js";

/** By default, a handler that has run for this many ms is stalled. */
export const STALL_MS = 10_000;

export type Handler =
  | {
      readonly kind: "command";
      readonly name: string;
      readonly index: number;
      /** The low word of the command's seed; undefined if it has finished before, and must not be skipped. */
      readonly seed: number | undefined;
      readonly bundle: string | undefined;
    }
  | { readonly kind: "query" | "due" | "schema" | "send"; readonly name: string; readonly bundle?: string | undefined }
  | {
      readonly kind: "initial" | "migrate";
      readonly version: number;
      /**
       * The index of the entry that ties a migration to its bundle. Undefined in a rehearsal, or once it has finished.
       */
      readonly activation?: number | undefined;
    };

/** The placeholder for the running command's index in a text of the watchdog. */
export const INDEX = "\x01";
export const SEED = "\x02";
/** The placeholder for the ids of an outbox's items in flight, in a text of the watchdog. */
export const ITEMS = "\x03";

/** A replica's end of the watchdog. */
export interface Watchdog {
  /** The notes of the handler and the sends during which the last run has ended. */
  readonly lastNotes?: readonly string[] | undefined;
  /**
   * Gives the watchdog a text that it may have to print.
   * @param note for the next start, if the process ends while the text is shown
   * @returns the number of the text
   */
  register(text: string, note: string | undefined): number;
  /** Tells the watchdog which handler runs. It prints `text` unless something else is shown in time; 0 for none. */
  show(text: number, index: number, seed: number, hasAwaited?: boolean): void;
  /** Tells the watchdog of a send. It prints `text` if the event loop blocks before the returned function is called. */
  showSend?(text: number, item: string): () => void;
  close(): void;
}

/** Names a handler in a message. `index`, if given, is shown in place of a command's own. */
export function nameHandler(handler: Handler, index?: string): string {
  if ("version" in handler) return `${handler.kind}() of version ${handler.version}`;
  const name = escapeControls(handler.name);
  if (handler.kind === "command") return `command "${name}" at index ${index ?? handler.index}`;
  if (handler.kind === "schema") return `the schema of "${name}"`;
  if (handler.kind === "send") return `send() of the outbox "${name}"`;
  return handler.kind === "due" ? `due.${name}` : `query "${name}"`;
}

export interface StallSettings {
  readonly stallTimeout?: number | undefined;
  readonly watchdog?: Watchdog | undefined;
}

export interface StallListener {
  /**
   * The remedy for a handler that blocks the process, as a clause with {@link INDEX} and {@link SEED}. It must depend
   * on nothing but the handler.
   */
  advise?(handler: Handler): string;
  stalled(handler: Handler): void;
  /** Called when a stalled handler has finished after all. */
  finished?(handler: Handler, ms: number): void;
}

interface Run {
  readonly handler: Handler;
  readonly begun: number;
  state: "running" | "stalled" | "abandoned";
}

export class StallMonitor {
  /** The handler that is running. Handlers run one at a time. */
  #run: Run | undefined;
  /** Cancels the stall timer. One timer serves all handlers that begin before it fires. */
  #cancelTimer: (() => void) | undefined;
  /** The ms after which a running handler counts as stalled. */
  readonly limit: number;
  readonly #watchdog: Watchdog | undefined;
  /** By name, the handlers whose texts the watchdog has. */
  readonly #texts = new Map<string, { readonly handler: Handler; readonly text: number }[]>();

  constructor(
    private readonly runtime: Pick<MemberRuntime, "after" | "now">,
    private readonly listener: StallListener,
    { stallTimeout = STALL_MS, watchdog }: StallSettings = {},
  ) {
    this.limit = stallTimeout;
    this.#watchdog = watchdog;
  }

  describe(handler: Handler): string {
    return `${nameHandler(handler)} has not finished after ${this.limit / 1000} s`;
  }

  get stalled(): Handler | undefined {
    return this.#run?.state === "stalled" ? this.#run.handler : undefined;
  }

  /**
   * Runs a handler.
   * @param isAwaited whether the state waits for a promise that it returns
   * @returns what the caller must use in place of the handler's result
   */
  run<Result>(handler: Handler, call: () => Result, isAwaited: boolean): Result {
    this.#show(handler);
    try {
      const result = call();
      return isAwaited && isPromise(result) ? this.#await(handler, result) : result;
    } finally {
      // An asynchronous handler may block the thread after an `await`.
      this.#show(this.#run?.state === "running" ? this.#run.handler : undefined, true);
    }
  }

  /** Makes an outbox's `send` a suspect until the returned function is called. Unlike handlers, sends overlap. */
  watchSend(name: string, bundle: string | undefined, item: string): (() => void) | undefined {
    return this.#watchdog?.showSend?.(this.#textOf({ kind: "send", name, bundle }, this.#watchdog), item);
  }

  #await<Result>(handler: Handler, result: Result): Result {
    const run: Run = { handler, begun: this.runtime.now(), state: "running" };
    this.#run = run;
    this.#cancelTimer ??= this.runtime.after(this.limit, () => this.#check());
    return new Promise((resolve, reject) => {
      Promise.resolve(result).then(
        (value) => this.#end(run) && resolve(value),
        (error) => this.#end(run) && reject(error),
      );
    }) as Result;
  }

  /** Gives up the running handler, so that its outcome is dropped, and returns that handler. */
  abandon(): Handler | undefined {
    if (this.#run !== undefined) this.#run.state = "abandoned";
    return this.#run?.handler;
  }

  close(): void {
    this.#cancelTimer?.();
    this.#show(undefined);
  }

  /** Ends the watch over a handler's run. Returns whether its outcome is still wanted. */
  #end(run: Run): boolean {
    if (this.#run === run) {
      this.#run = undefined;
      this.#show(undefined);
    }
    if (run.state === "abandoned") return false;
    const ms = this.runtime.now() - run.begun;
    if (run.state === "stalled" || ms >= this.limit) this.listener.finished?.(run.handler, ms);
    return true;
  }

  #check(): void {
    const run = this.#run;
    this.#cancelTimer = undefined;
    if (run?.state !== "running") return;
    const rest = Math.ceil(run.begun + this.limit - this.runtime.now());
    if (rest > 0) this.#cancelTimer = this.runtime.after(rest, () => this.#check());
    else {
      run.state = "stalled";
      this.#show(undefined);
      this.listener.stalled(run.handler);
    }
  }

  #show(handler: Handler | undefined, hasAwaited = false): void {
    const watchdog = this.#watchdog;
    if (watchdog === undefined) return;
    const text = handler === undefined ? 0 : this.#textOf(handler, watchdog);
    if (handler?.kind === "command") watchdog.show(text, handler.index, handler.seed ?? 0, hasAwaited);
    else watchdog.show(text, 0, 0, hasAwaited);
  }

  #textOf(handler: Handler, watchdog: Watchdog): number {
    const name = "name" in handler ? handler.name : "";
    const known = this.#texts.get(name) ?? [];
    for (const each of known) if (hasSameText(each.handler, handler)) return each.text;
    const advice = this.listener.advise?.(handler) ?? "correct it, and kill this process";
    const named = nameHandler(handler, INDEX);
    const blocked = `has blocked this process for ${this.limit / 1000} s, unless a debugger has paused it`;
    const doubt = "But other code may be the cause, while send() only waits";
    const suspect = `The suspect is ${named}, with these items in flight: ${ITEMS}. ${doubt}`;
    const [report, ending] =
      handler.kind === "send"
        ? [`something ${blocked}. ${suspect}`, `while it was blocked or short of memory. ${suspect}`]
        : [`${named} ${blocked}`, `during ${named}, which may loop or exhaust the heap`];
    const text = watchdog.register(
      `metalraft: ${report}.\nIf it does not finish, ${advice}\n`,
      // faulty-code/replay-tracer.ts finds commands, and knows whether they may be skipped.
      handler.kind === "command"
        ? undefined
        : `the last run ended ${ending}. An ordinary kill can also cause this notice. If it comes again, ${advice}`,
    );
    this.#texts.set(name, [{ handler, text }, ...known]);
    return text;
  }
}

/** Whether the watchdog would print the same text for two handlers of the same name. */
function hasSameText(one: Handler, other: Handler): boolean {
  if (one.kind !== other.kind) return false;
  if ("version" in one || "version" in other) return JSON.stringify(one) === JSON.stringify(other);
  return one.bundle === other.bundle && maySkip(one) === maySkip(other);
}

function maySkip(handler: Handler): boolean {
  return handler.kind !== "command" || handler.seed !== undefined;
}
