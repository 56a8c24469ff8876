/** The options of `simulate`, as a test sees them. Their types follow from the machine's definition. */

import type { Machine } from "../../host/machine/machine.js";
import type { Replica } from "../../host/replica/api.js";
import type { KeySettings } from "../../host/replica/state/deduplication.js";
import type { Random } from "../base/random.js";
import type { Setting } from "./environment/environment.js";

type AnyHandlers = Readonly<Record<string, (state: never, input: unknown) => unknown>>;
type InputOf<Handler> = Handler extends (state: never, ...rest: infer Rest) => unknown
  ? Rest extends readonly []
    ? unknown
    : Rest[0]
  : never;
/** The output of the handler's schema, if it has one. */
type ValidInputOf<Handler> = "~types" extends keyof Handler
  ? NonNullable<Handler["~types"]> extends { readonly output: infer Output }
    ? Output
    : never
  : InputOf<Handler>;
type ResultOf<Handler> = Handler extends (...args: never) => infer Result ? Awaited<Result> : never;

/** An arbitrary of fast-check. */
export interface Arbitrary<Input> {
  generate(random: never, biasFactor: number | undefined): { readonly value: Input };
}

/** Makes an input for a call. It must draw only from `random`, so that a seed gives the same run. */
export type Generator<Input> = ((random: Random) => Input) | Arbitrary<Input>;

/** The run so far. If no earlier call has what a generator asks for, the generator ends and its call is left out. */
export interface Past<Handlers = AnyHandlers> {
  /** The time of day, in ms since 1970. */
  readonly now: number;
  /**
   * The result of an earlier call, mostly a recent one. Each use picks anew.
   * @example finish: (random, past) => past.result("take").id
   */
  result<Name extends keyof Handlers & string>(name: Name): NonNullable<ResultOf<Handlers[Name]>>;
  /**
   * The input of an earlier call that did not throw.
   * @example cancel: (random, past) => past.input("book").seat
   */
  input<Name extends keyof Handlers & string>(name: Name): NonNullable<InputOf<Handlers[Name]>>;
}

/** The generators, by handler. As a rest parameter, `past` is never undefined, yet each is a {@link Generator}. */
type Generators<Handlers, All> = {
  readonly [Name in keyof Handlers]?: GeneratorWithPast<InputOf<Handlers[Name]>, All>;
};
/** A generator with `past`. The condition makes `Value` resolve first, so `random.pick` keeps an enum's literals. */
type GeneratorWithPast<Value, All> = [Value] extends [unknown]
  ? ((random: Random, ...past: Past<All>[]) => Value) | Arbitrary<Value>
  : never;

/** The command or query that has just run. Its `name` narrows the other fields. */
export type MachineStep<Handlers = AnyHandlers> = {
  [Name in keyof Handlers & string]: {
    readonly name: Name;
    readonly input: ValidInputOf<Handlers[Name]>;
    /** The call's result; undefined if it threw. */
    readonly result: ResultOf<Handlers[Name]> | undefined;
    readonly error: unknown;
    /** `context.now` of the last command. */
    readonly now: number;
  };
}[keyof Handlers & string];

/** The state before the call that an invariant checks, and that call's caller. */
export interface StepContext<State = unknown, Caller = unknown> {
  /** The state before the call. It costs nothing unless a condition reads it. */
  readonly before: State;
  /** The call's caller, as the machine's schema `caller` returned it. */
  readonly caller: Caller | undefined;
}

/** Conditions on a state, by name. `step` is undefined for the first state, and for a migrated one. */
type Conditions<State, C, Q, Caller> = Readonly<
  Record<string, (state: State, step?: (MachineStep<C> | MachineStep<Q>) & StepContext<State, Caller>) => unknown>
>;

/** One call of an example. The fields after `input` give its context. */
export interface ExampleCall {
  readonly name: string;
  readonly input?: unknown;
  readonly caller?: unknown;
  /** The call's `context.now`, as an ISO 8601 time. Default: that of the call before, and at first 2030-01-01. */
  readonly now?: string;
  /** The call's `context.index`. Default: one more than that of the step before. */
  readonly index?: number;
  /** Seeds `context.random()`. Default: the position in the example. */
  readonly seed?: number;
  /** "timer" makes the call run only if it is due. "query" is for a query that has the name of a command. */
  readonly kind?: "timer" | "query";
  /** Set if a schema is meant to refuse the call, so that the refusal causes no warning. */
  readonly invalid?: boolean;
}

/** A cluster run, as a failure prints it. With only a seed, the run is drawn from the options. */
export interface ClusterExample {
  /** The run's calls and faults. */
  readonly steps?: readonly object[];
  readonly cluster?: object;
  readonly seed: number;
}

/** The steps of a solo run, or a cluster run. */
export type Example = readonly (ExampleCall | "upgrade")[] | ClusterExample;

/** The simulated surroundings of a program that `simulate` runs beside each replica. */
export interface ProgramContext<Outside = unknown> {
  /** The world that all processes of the run share. */
  readonly outside: Outside;
  /** A seeded source of random numbers, with another sequence in each process. */
  readonly random: Random;
  /** Waits in virtual time. The process may pause or die meanwhile. */
  sleep(ms: number, options?: { readonly signal?: AbortSignal }): Promise<void>;
}

/** The options of `simulate`, with generators. For options without them, use `Partial<SimulateOptions>`. */
export interface SimulateOptions<State = unknown, C = AnyHandlers, Q = AnyHandlers, Outside = unknown, Caller = unknown>
  extends GivenOptions<State, C, Q, Outside, Caller> {
  readonly generate: Generators<C, C & Q> & Generators<Q, C & Q>;
}

export interface GivenOptions<State = unknown, C = AnyHandlers, Q = AnyHandlers, Outside = unknown, Caller = unknown> {
  /** The inputs, by name of the command or query. Only those that are named here are called. Default: see `fromSchemas`. */
  readonly generate?: (Generators<C, C & Q> & Generators<Q, C & Q>) | undefined;
  /** Whether all calls get inputs from their schemas, beside those of `generate`. Default: true without `generate` and `program`. */
  readonly fromSchemas?: boolean | undefined;
  /** The callers, for a machine that declares `caller`. Default: they come from that schema. */
  readonly caller?: GeneratorWithPast<Caller | undefined, C & Q> | undefined;
  /** Conditions on the state, by name. Each must hold at first and after every call: false or an error fails it. */
  readonly invariants?: Conditions<State, C, Q, Caller>;
  /** Conditions by name. Each must be true at least once in all runs, which shows that the generators reach it. */
  readonly sometimes?: Conditions<State, C, Q, Caller>;
  /** Runs that earlier failures have printed. They are replayed before any random run. */
  readonly examples?: readonly Example[];
  /** Makes the world that all processes of a cluster run share. */
  readonly outside?: () => Outside;
  /** Runs in each process of a cluster run, and pauses and dies with it. */
  readonly program?: (
    replica: Replica<{ readonly commands: C; readonly queries: Q }>,
    context: ProgramContext<Outside>,
  ) => unknown;
  /** Conditions by name. Each must hold at the end of a cluster run, when the faults have stopped. */
  readonly atEnd?: Readonly<Record<string, (state: State, outside: Outside) => unknown>>;
  /**
   * Returns the state as plain data, which is how a failure shows it. Members of a durable machine are compared by it. A state in memory
   * is always compared whole.
   */
  readonly view?: (state: State) => unknown;
  /** The seed that decides all runs. Default 1. */
  readonly seed?: number;
  /**
   * The number of cluster runs. More runs also lengthen the solo search. Default: as many as fit `seconds`, or else 2, and 1 with
   * `sqliteStore`. With a `program` or an upgrade it is 20, and more until every kind of fault has occurred.
   */
  readonly runs?: number;
  /** A budget of real time: no run starts after it. */
  readonly seconds?: number;
  /** The size of the cluster, 1 to 7. Default: mostly 3, sometimes 5. */
  readonly members?: number;
  /** The faults to inject: "all" (the default), "none", or names with optional factors, as in "power,partition:3". */
  readonly faults?: string | readonly string[];
  /** The option `keys` of your real members, with which a program's idempotency keys expire. Default: never. */
  readonly keys?: KeySettings | undefined;
  /** Settings that your real members all share, so that the simulated ones do too. */
  readonly alike?: readonly Setting[];
  /** The module that exports the machine. Members also load it each in a thread, so they differ in a value that a module keeps. */
  readonly machineFile?: string | URL;
  /** Reads on which no state or result depends, as a warning names them: "Date.now() in startTime". */
  readonly harmlessReads?: readonly string[];
  /**
   * The directory of the deployed bundle, or else the machine before an upgrade or an edit. Runs start with it. Default: the machine that
   * a typed `.wasm` file carries.
   */
  readonly upgradeFrom?: string | URL | Pick<Machine, "name" | "version"> | undefined;
}
