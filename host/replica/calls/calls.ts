/** Puts together a replica's commands, queries, live queries and timers. */

import type { Machine } from "../../machine/machine.js";
import type { ReplicaRecord } from "../../member/directory/replica-record.js";
import { STATE_DIFFERS } from "../../member/readiness.js";
import { DEFAULT_KEY_BYTES, type KeySettings } from "../state/deduplication.js";
import type { CallListeners } from "../state/interpreter.js";
import type { StallMonitor } from "../state/stall-monitor.js";
import { CommandEncoder, type RemoteOptions } from "./commands.js";
import type { DeliveryOption } from "./delivery.js";
import { HandlerMonitor, type HandlerMonitorOptions } from "./handler-monitor.js";
import { type CallerOption, CallLimits, type CallOptions } from "./limits.js";
import { type QueriesOptions, type QueryOptions, QueryRunner } from "./queries.js";
import { Scheduler, type SchedulerOptions, type TimerCounts } from "./scheduler.js";
import { Submitter } from "./submitter.js";
import { type CallFunction, Validation } from "./validation.js";
import { Watches } from "./watches.js";

type ByName<Value> = Readonly<Record<string, Value>>;

export interface CallsOptions
  extends Omit<SchedulerOptions, "handlers" | "counts">,
    Pick<HandlerMonitorOptions, "onThrow">,
    Pick<QueriesOptions, "phases" | "onError" | "activationFailure" | "describeOutage"> {
  readonly machine: Machine;
  readonly record: ReplicaRecord;
  /** Counts calls for the metrics. */
  readonly monitor: {
    wrap<Options>(kind: "command" | "query", name: string, call: CallFunction<Options>): CallFunction<Options>;
  };
  readonly stalls: StallMonitor;
  readonly maxPending: number;
  readonly timeout: number;
  readonly electionTimeout: number;
  readonly keys: KeySettings | undefined;
  /** Called when the state has changed. */
  onChange(): void;
}

export interface CallStats extends TimerCounts {
  /** The number of timers that should have run a second ago. Only a leader knows any. */
  readonly overdueTimers: number;
  /** The memory of the idempotency keys, as `keys.maxBytes` counts it. */
  readonly keyBytes: number;
  readonly maxKeyBytes: number;
  readonly liveQueries: number;
}

export class Calls implements CallListeners {
  readonly commands: ByName<CallFunction<RemoteOptions & CallerOption>>;
  readonly queries: ByName<CallFunction<QueryOptions & CallerOption & DeliveryOption>>;
  readonly watch: ByName<(input?: unknown, options?: QueryOptions & CallerOption) => AsyncGenerator<unknown, void>>;
  readonly watches: Watches;
  readonly submitter: Submitter;
  readonly handlers: HandlerMonitor;
  readonly #queryRunner: QueryRunner;
  readonly #options: CallsOptions;
  readonly #encoder: CommandEncoder;
  readonly #counts: TimerCounts = { timerRuns: new Map(), timerErrors: new Map() };
  #scheduler: Scheduler | undefined;

  constructor(options: CallsOptions) {
    const { interpreter, keys, machine, maxPending, monitor, runtime, timeout } = options;
    const limits = new CallLimits(runtime, timeout, maxPending);
    const { versions } = interpreter;
    const undoLog = () => (versions.isAtomic ? versions.machine.undoLog : undefined);
    const handlers = new HandlerMonitor({ ...options, undoLog });
    const submitter = new Submitter({ ...options, versions, limits });
    const queryRunner = new QueryRunner({
      ...options,
      limits,
      handlers,
      hasPrevious: versions.hasEarlierCode,
    });
    const validation = new Validation({ machine, limits, handlers, stalls: options.stalls });
    this.#options = options;
    this.submitter = submitter;
    this.#queryRunner = queryRunner;
    const encoder = new CommandEncoder(submitter, limits, keys, (entry) =>
      options.node.isCorrupt ? undefined : interpreter.deduplication.recall(entry),
    );
    this.#encoder = encoder;
    this.handlers = handlers;
    this.watches = new Watches({ ...options, handlers, queries: queryRunner, validation });
    this.commands = byName(machine.commands, (name) =>
      monitor.wrap("command", name, validation.wrap("command", name, encoder.functionOf(name), encoder.recallOf(name))),
    );
    this.queries = byName(machine.queries, (name) =>
      monitor.wrap("query", name, validation.wrap("query", name, queryRunner.functionOf(name))),
    );
    this.watch = byName(machine.queries, (name) => (input, settings) => this.watches.values(name, input, settings));
  }

  registered(nonce: unknown, session: number): void {
    this.submitter.registered(nonce, session);
    this.#scheduler?.registered(nonce, session);
  }

  changed(): void {
    this.#scheduler?.changed();
    this.#options.onChange();
  }

  /** Fails the commands in flight and the live queries if this member's state has been found wrong. */
  giveUpIfCorrupt(): void {
    if (!this.#options.node.isCorrupt) return;
    this.submitter.giveUp(STATE_DIFFERS);
    this.watches.replaced();
  }

  /** Resolves when the query could run. A local query that follows has the same consistency. */
  confirm(name: string, options: QueryOptions): Promise<unknown> {
    return this.#queryRunner.functionOf(name, "confirm")(undefined, options);
  }

  /** Opens a client's session. See {@link CommandEncoder.openSession}. */
  openSession(session: number, options: CallOptions): Promise<void> {
    return this.#encoder.openSession(session, options);
  }

  stats(): CallStats {
    const { interpreter, keys, runtime } = this.#options;
    const { deduplication, time } = interpreter;
    return {
      ...this.#counts,
      overdueTimers: this.#scheduler?.overdue ?? 0,
      // The log's time stands still while no command arrives.
      keyBytes: deduplication.keyBytesAt(Math.max(time, runtime.timeOfDay())),
      maxKeyBytes: keys?.maxBytes ?? DEFAULT_KEY_BYTES,
      liveQueries: this.watches.size,
    };
  }

  /** Runs the machine's timers during one term as the leader. */
  async runTimers(signal: AbortSignal, term: number): Promise<void> {
    this.#scheduler = new Scheduler({ ...this.#options, handlers: this.handlers, counts: this.#counts }, signal, term);
    await this.#scheduler.run();
  }

  /** Ends the live queries, and rejects all pending calls. */
  close(reason?: string): void {
    this.watches.close();
    this.#queryRunner.close(reason);
    this.submitter.close(reason);
  }
}

function byName<Value>(handlers: object, make: (name: string) => Value): ByName<Value> {
  return Object.freeze(Object.fromEntries(Object.keys(handlers).map((name) => [name, make(name)])));
}
