/** A member whose handler is stalled says so, is not ready, and can still stop. */

import { sleep } from "../../base/runtime.js";
import type { Machine } from "../../machine/machine.js";
import type { ProgramContext } from "../context.js";
import type { ReplicaParts } from "../parts.js";
import { type Handler, INDEX, nameHandler, SEED, type StallListener, StallMonitor } from "../state/stall-monitor.js";
import type { ProgressFile } from "./progress-file.js";
import { type RemedyOptions, remedyFor } from "./remedies.js";

const CAUSE = "It may wait for itself, as when it uses an ORM's outer object inside a transaction";

/** Watches a run of `initial` for stalls, before there is a replica: in a scratch database, or for a placeholder. */
export async function watchInitial<Result>(
  { version }: Machine,
  { events, runtime, ...settings }: Pick<ReplicaParts, "events" | "runtime" | "stallTimeout" | "watchdog">,
  run: () => Result,
  isAwaited = true,
): Promise<Awaited<Result>> {
  const stalled = (handler: Handler) =>
    events?.notice({
      kind: "handler-stalled",
      message: `${stalls.describe(handler)}, and the start waits for it. ${CAUSE}`,
    });
  const stalls: StallMonitor = new StallMonitor(runtime, { stalled }, settings);
  try {
    return await stalls.run({ kind: "initial", version }, run, isAwaited);
  } finally {
    stalls.close();
  }
}

export class StuckHandlers implements StallListener {
  #phase: "running" | "stopping" | "abandoned" = "running";

  /** `file` is undefined without a data directory. */
  constructor(
    private readonly context: ProgramContext,
    private readonly stalls: StallMonitor,
    private readonly file: ProgressFile | undefined,
  ) {}

  /** Why this member is not ready; undefined if no handler is stalled. */
  get fault(): string | undefined {
    const { stalled } = this.stalls;
    return stalled && `on member ${this.context.id}, ${this.stalls.describe(stalled)}`;
  }

  /** Begins the stop: from now on, the machine's queue does not wait for a handler that is stalled. */
  beginStop(): void {
    this.#phase = "stopping";
    if (this.stalls.stalled !== undefined) this.#abandon();
  }

  /** Closes the store, after the queue. Its `close` may wait for the transaction of an abandoned handler. */
  async closeStore(): Promise<void> {
    const { electionTimeout, runtime, store } = this.context;
    this.stalls.close();
    this.file?.close();
    if (this.#phase !== "abandoned") return store.close?.();
    const done = new AbortController();
    await Promise.race([store.close?.(), sleep(runtime, electionTimeout, done.signal)]).finally(() => done.abort());
  }

  advise(handler: Handler): string {
    return this.#remedy(handler, { index: INDEX, seed: SEED });
  }

  #remedy(handler: Handler, placeholders?: Pick<RemedyOptions, "index" | "seed">): string {
    const { values } = this.context.interpreter.rules;
    return remedyFor(handler, { values, directory: this.file?.directory, ...placeholders });
  }

  #abandon(): void {
    this.#phase = "abandoned";
    this.stalls.abandon();
    this.context.queue.abandon();
  }

  stalled(handler: Handler): void {
    const { context, file } = this;
    if (handler.kind === "command") void file?.note({ index: handler.index, name: handler.name });
    context.notice({
      kind: "handler-stalled",
      message: `${this.fault}, and all calls wait for it. ${CAUSE}. If it does not finish, ${this.#remedy(handler)}`,
    });
    if (this.#phase === "stopping") this.#abandon();
  }

  finished(handler: Handler, ms: number): void {
    if (handler.kind === "command") void this.file?.note(undefined);
    const message = `${nameHandler(handler)} has finished after ${Math.round(ms / 1000)} s, and member ${this.context.id} goes on`;
    this.context.notice({ kind: "slow-call", message });
  }
}
