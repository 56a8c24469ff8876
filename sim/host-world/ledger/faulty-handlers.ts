/** The handlers of one process, which loop, hang, end the process or take their time when a {@link Defect} says so. It is also the watchdog. */

import type { CommandContext, Machine } from "../../../host/machine/machine.js";
import { INDEX, SEED, type Watchdog } from "../../../host/replica/state/stall-monitor.js";
import type { ChaosTarget } from "../kernel/chaos.js";
import type { ReplicaContext } from "../replicas/context.js";
import type { Oracle } from "./oracle.js";
import type { LedgerSettings } from "./settings.js";

/** The option `stallTimeout`, in worlds with faulty handlers. */
export const STALL_MS = 500;
/** ms after which a supervisor restarts a process whose handler never finishes. */
const SUPERVISOR_MS = 3 * STALL_MS;
/** The name of the error that all handlers throw once their process has ended, so that it acknowledges nothing more. */
export const PROCESS_ENDED = "ProcessEndedError";

/** What a faulty handler does. A number is its time in ms. A handler that cannot wait blocks the process. */
export type Effect = "loops" | "hangs" | "exits" | number;

/** The machine on which the handlers run. */
export interface HandlerHost extends Pick<ChaosTarget, "end" | "pause"> {
  readonly id: number;
  readonly oracle: Oracle;
  readonly skipValues: readonly string[];
  after(ms: number, task: () => void): void;
  stayDown(ms: number): void;
}

export interface HandlerRun {
  readonly host: HandlerHost;
  /** The name of a command or a query, or "due." and that of a timer. */
  readonly name: string;
  readonly bundle: string | undefined;
  /** The command's index in the log; undefined for a query or a timer. */
  readonly index: number | undefined;
  /** The values of METALRAFT_SKIP at the start of the process. */
  readonly skipValues: readonly string[];
}

export interface Defect {
  /** Decides what goes wrong in a run of a handler; undefined if the handler runs as usual. */
  (run: HandlerRun): Effect | undefined;
  neverFinishesOn?(host: HandlerHost): boolean;
}

export interface DefectContext extends ReplicaContext {
  readonly settings: ReplicaContext["settings"] & LedgerSettings;
  readonly defects: Set<Defect>;
  /** The watchdogs' texts and the notices of all members. */
  readonly printed: string[];
  readonly milliseconds: number;
  /** Whether handlers can wait in virtual time: those of a durable machine, unless it has real files. */
  readonly canWait: boolean;
}

type Handler = (state: unknown, input: unknown, context?: Partial<CommandContext>) => unknown;

export class FaultyHandlers implements Watchdog {
  /** The handler that waits at present, and when it began, in ms. */
  waiting: { readonly isCommand: boolean; readonly since: number } | undefined;
  readonly skipValues: readonly string[];
  readonly #texts = [""];
  #shown = { text: 0, index: 0, seed: 0 };
  #hasEnded = false;

  constructor(
    private readonly world: DefectContext,
    private readonly host: HandlerHost,
    private readonly isAlive: () => boolean,
  ) {
    this.skipValues = host.skipValues;
  }

  register(text: string): number {
    return this.#texts.push(text) - 1;
  }

  show(text: number, index: number, seed: number): void {
    this.#shown = { text, index, seed };
  }

  close(): void {}

  infect(machine: Machine): Machine {
    const wrapAll = (handlers: object, prefix = "") => {
      const wrapped = Object.entries(handlers).map(([name, run]) => [name, this.#wrap(prefix + name, machine, run)]);
      return Object.fromEntries(wrapped);
    };
    const { commands, due, queries } = machine;
    return { ...machine, commands: wrapAll(commands), queries: wrapAll(queries), due: due && wrapAll(due, "due.") };
  }

  #wrap(name: string, { bundle, commands }: Machine, handler: Handler): Handler {
    const { host, skipValues, world } = this;
    const wrapped: Handler = (state, input, context) => {
      const run = { host, name, bundle, index: name in commands ? context?.index : undefined, skipValues };
      const [effect] = this.isAlive() ? [...world.defects].flatMap((defect) => defect(run) ?? []) : [];
      const wait = effect === undefined ? undefined : this.#suffer(effect, run);
      if (this.#hasEnded) throw Object.assign(new Error("the process has ended"), { name: PROCESS_ENDED });
      return wait === undefined ? handler(state, input, context) : wait.then(() => handler(state, input, context));
    };
    // A bound function has no source text, which would change the digest of a run.
    return wrapped.bind(null);
  }

  #suffer(effect: Effect, { index }: HandlerRun): Promise<void> | undefined {
    const { host, world } = this;
    if (effect === "loops" || effect === "exits" || !world.canWait) return void this.#block(effect);
    this.waiting = { isCommand: index !== undefined, since: world.milliseconds };
    return new Promise((resolve) => {
      if (effect === "hangs") return host.after(SUPERVISOR_MS, () => host.end("kill"));
      host.after(effect, () => {
        this.waiting = undefined;
        resolve();
      });
    });
  }

  /** Simulates a handler that blocks or ends the process. To its peers, one that is blocked for good has ended. */
  #block(effect: Effect): void {
    const { host, world } = this;
    const { index, seed, text } = this.#shown;
    if (effect !== "exits")
      world.printed.push(`${this.#texts[text]}`.replaceAll(INDEX, `${index}`).replaceAll(SEED, `${seed}`));
    this.#hasEnded = typeof effect !== "number";
    if (typeof effect === "number") host.pause(world.queue.now + 1000 * effect);
    else host.stayDown(effect === "exits" ? 0 : SUPERVISOR_MS);
  }
}
