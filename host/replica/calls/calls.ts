/** Puts together a replica's commands, queries, live queries and timers. */

import type { Machine } from "../../machine/machine.js";
import type { KeySettings } from "../state/deduplication.js";
import { CommandEncoder, type RemoteOptions } from "./commands.js";
import { KeyLimiter } from "./key-limiter.js";
import { CallLimits, type CallOptions } from "./limits.js";
import { type QueriesOptions, type QueryOptions, QueryRunner } from "./queries.js";
import { Scheduler, type SchedulerOptions } from "./scheduler.js";
import { Submitter } from "./submitter.js";
import { type Caller, Validation } from "./validation.js";
import { Watches } from "./watches.js";

type ByName<Value> = Readonly<Record<string, Value>>;

export interface CallsOptions extends SchedulerOptions, Pick<QueriesOptions, "replayEnd" | "onError"> {
  readonly machine: Machine;
  /** Counts calls for the metrics. */
  readonly monitor: {
    wrap<Options>(kind: "command" | "query", name: string, caller: Caller<Options>): Caller<Options>;
  };
  readonly maxPending: number;
  readonly timeout: number;
  readonly keys: KeySettings | undefined;
}

export class Calls {
  readonly commands: ByName<Caller<RemoteOptions>>;
  readonly queries: ByName<Caller<QueryOptions>>;
  readonly watch: ByName<(input?: unknown, options?: QueryOptions) => AsyncGenerator<unknown, void>>;
  readonly watches: Watches;
  readonly submitter: Submitter;
  readonly #queryRunner: QueryRunner;
  readonly #options: CallsOptions;
  readonly #encoder: CommandEncoder;
  #scheduler: Scheduler | undefined;

  constructor(options: CallsOptions) {
    const { interpreter, keys, forwarding, machine, maxPending, monitor, node, runtime, timeout } = options;
    const limits = new CallLimits(runtime, timeout, maxPending);
    const submitter = new Submitter({ node, forwarding, versions: interpreter.versions, limits, runtime });
    const queryRunner = new QueryRunner({ ...options, limits, hasPrevious: machine.previous !== undefined });
    const validation = new Validation(machine, limits, timeout, runtime);
    this.#options = options;
    this.submitter = submitter;
    this.#queryRunner = queryRunner;
    this.#encoder = new CommandEncoder(submitter, keys);
    this.watches = new Watches(queryRunner, validation, runtime);
    this.commands = byName(machine.commands, (name) =>
      monitor.wrap("command", name, validation.wrap("command", name, this.#encoder.caller(name))),
    );
    this.queries = byName(machine.queries, (name) =>
      monitor.wrap("query", name, validation.wrap("query", name, queryRunner.caller(name))),
    );
    this.watch = byName(machine.queries, (name) => (input, settings) => this.watches.values(name, input, settings));
    forwarding.keyLimiter = new KeyLimiter(node, interpreter);
    interpreter.client = submitter;
    interpreter.onChanged = () => {
      this.watches.changed();
      this.#scheduler?.changed();
    };
  }

  /** Resolves when the query could run. A local query that follows has the same consistency. */
  confirm(name: string, options: QueryOptions): Promise<unknown> {
    return this.#queryRunner.caller(name, "confirm")(undefined, options);
  }

  /** See {@link CommandEncoder.openSession}. */
  openSession(session: number, options: CallOptions): Promise<void> {
    return this.#encoder.openSession(session, options);
  }

  /** The leader's work during one term. */
  async runTimers(signal: AbortSignal, term: number): Promise<void> {
    if (!hasTimers(this.#options.machine)) return;
    this.#scheduler = new Scheduler(this.#options, signal, term);
    await this.#scheduler.run();
  }

  /** Ends the live queries, and rejects all pending calls. */
  close(reason?: string): void {
    this.watches.close();
    this.#queryRunner.close(reason);
    this.submitter.close(reason);
  }
}

function hasTimers({ due, previous }: Machine): boolean {
  return due !== undefined || (previous !== undefined && hasTimers(previous));
}

function byName<Value>(handlers: object, make: (name: string) => Value): ByName<Value> {
  return Object.freeze(Object.fromEntries(Object.keys(handlers).map((name) => [name, make(name)])));
}
