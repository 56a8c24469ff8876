/** The calls of a cluster run by id: the planned ones, and those that timers and programs make. */

import type { Machine } from "../../../host/machine/machine.js";
import { type Call, copyValue } from "../calls.js";
import { seedOfCall } from "./plan.js";

/** The lowest id of an unplanned command. Its id follows from its index, so all members find the same one. */
const FIRST_COMMAND_ID = 1 << 18;
const FIRST_QUERY_ID = 1 << 19;
/** The most timers that fire in a run: a periodic timer would never catch up with a jump of a month. */
const MAX_TIMERS = 200;

export class CallTable {
  /** The timers that have run, each with its virtual time in ms. */
  readonly timers = new Map<Call, number>();
  readonly #calls = new Map<number, Call>();
  #timerLimit = MAX_TIMERS;
  #nextQueryId = FIRST_QUERY_ID;

  constructor(
    private readonly seed: number,
    private readonly clock: { readonly milliseconds: number },
  ) {}

  get mayRunTimers(): boolean {
    return this.timers.size < this.#timerLimit;
  }

  allowMoreTimers(): void {
    this.#timerLimit = this.timers.size + MAX_TIMERS;
  }

  add<Added extends Call>(call: Added): Added {
    this.#calls.set(call.id, call);
    return call;
  }

  get(id: number): Call {
    return this.#calls.get(id) as Call;
  }

  nextQueryId(): number {
    return this.#nextQueryId++;
  }

  /** Registers the call of a timer or a program. `index` is a command's index in the log; undefined for a query. */
  unplanned({ due }: Machine, name: string, input: unknown, index: number | undefined): Call {
    const id = index === undefined ? this.nextQueryId() : FIRST_COMMAND_ID + index;
    if (this.#calls.has(id)) return this.get(id);
    const kind = index === undefined ? "query" : "command";
    const isTimer = kind === "command" && input === undefined && due?.[name] !== undefined;
    const call = this.add<Call>({ kind, id, name, input: copyValue(input), seed: seedOfCall(this.seed, id), isTimer });
    if (isTimer) this.timers.set(call, this.clock.milliseconds);
    return call;
  }
}
