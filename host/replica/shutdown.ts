/** A replica stops once, for the first of three reasons: a call of the program, its removal, or a failure. */

import { SHARED_CONTEXT } from "../base/system.js";
import { StoppedError } from "../node/errors.js";
import type { Events } from "./events.js";

export class Shutdown {
  /** Resolves when the replica has stopped, for any reason. */
  readonly stopped: Promise<void>;
  readonly #running = new AbortController();
  #resolveStopped = () => {};
  #closing: Promise<void> | undefined;
  #failure: Error | undefined;
  /** Whether the start has ended. Until then, a failure rejects the start, and is no event. */
  #hasStarted = false;

  /** `close` closes the parts. If it is graceful, pending commands get a moment, and a leader hands over. */
  constructor(
    private readonly events: Events,
    private readonly close: (isGraceful: boolean) => Promise<void>,
  ) {
    this.stopped = new Promise((resolve) => {
      this.#resolveStopped = resolve;
    });
  }

  /** Aborted when the stop begins. */
  get signal(): AbortSignal {
    return this.#running.signal;
  }

  get hasBegun(): boolean {
    return this.#closing !== undefined;
  }

  /** Runs the start. If that fails, or a stop comes between, it rejects with everything closed. */
  async guardStart(start: () => Promise<void>): Promise<void> {
    try {
      await start();
      if (this.hasBegun) throw new StoppedError("the replica was stopped before it had started");
    } catch (error) {
      const failure = this.#failure ?? error;
      await this.stop(false).catch(() => undefined);
      throw failure;
    }
    this.#hasStarted = true;
  }

  stop(isGraceful: boolean): Promise<void> {
    if (this.#closing === undefined) {
      // A listener of the signal may call stop(), which must find this call in progress.
      queueMicrotask(() => this.#running.abort());
      this.#closing = SHARED_CONTEXT.runInAsyncScope(() => this.close(isGraceful)).finally(this.#resolveStopped);
    }
    return this.#closing;
  }

  /** Stops the replica, and then reports the first failure. */
  readonly fail = (error: Error): void => {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    const isReported = this.#hasStarted;
    const report = () => {
      if (!isReported) return;
      if (!this.events.has("error")) throw error;
      this.events.emit("error", error);
    };
    this.stop(false).then(report, report);
  };
}
