/** The outboxes of a replica, and the wait for their items before it gives up the lead on purpose. */

import { sleep } from "../../base/runtime.js";
import { SHARED_CONTEXT } from "../../base/system.js";
import type { ProgramContext } from "../context.js";
import type { StallMonitor } from "../state/stall-monitor.js";
import { type OutboxPorts, settingsOf } from "./options.js";
import { Outbox } from "./outbox.js";

/** The longest wait for items in flight. It leaves time to stop within the 10 s after which Docker kills a process. */
const DRAIN_MS = 4000;

interface OutboxesOptions {
  readonly stalls: StallMonitor;
  readonly isDevelopment: boolean;
  stampTime(): number | undefined;
  onFailure(error: Error): void;
}

export class Outboxes {
  readonly byQuery = new Map<string, Outbox>();
  /** The number of calls of `whileDrained` in progress. */
  #drains = 0;

  constructor(
    private readonly context: ProgramContext,
    private readonly options: OutboxesOptions,
  ) {}

  open(options: object, ports: OutboxPorts): void {
    const settings = settingsOf(options, this.context.machine);
    const earlier = this.byQuery.get(settings.pending);
    if (earlier === undefined) {
      const outbox = new Outbox(settings, ports, this.context, this.options.stalls, () => this.#time());
      this.byQuery.set(settings.pending, outbox);
      const run = () => ports.whileLeader((signal, token) => outbox.run(signal, token));
      SHARED_CONTEXT.runInAsyncScope(run).catch(this.options.onFailure);
    } else if (this.options.isDevelopment) earlier.settings = settings;
    else {
      const hint = "call outbox() once. For hot reloading, start the replica with the option development";
      throw new TypeError(`query "${settings.pending}" already has an outbox: ${hint}`);
    }
  }

  wake(): void {
    for (const outbox of this.byQuery.values()) outbox.wake();
  }

  /** Waits for the items in flight, if there are any, and then runs the action. No item begins until it has ended. */
  async whileDrained<Value>(action: () => Promise<Value>): Promise<Value> {
    const { runtime, signal, standing } = this.context;
    const attempts = [...this.byQuery.values()].flatMap(({ inFlight }) => inFlight);
    this.#drains++;
    try {
      // An unfit leader may be unable to record an item, and the cluster needs its successor.
      if (attempts.length > 0 && !signal.aborted && standing().handsOverTo === undefined) {
        const drained = new AbortController();
        void Promise.all(attempts).then(() => drained.abort());
        await sleep(runtime, DRAIN_MS, drained.signal);
      }
      return await action();
    } finally {
      this.#drains--;
      this.wake();
    }
  }

  #time(): number | undefined {
    const time = this.#drains === 0 ? this.options.stampTime() : undefined;
    return time === undefined ? undefined : Math.max(time, this.context.interpreter.time);
  }
}
