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

/**
 * The calls made so far in this run. If a generator asks for something that no earlier call has, the generator ends,
 * and its own call is skipped.
 */
export interface Past<Handlers = AnyHandlers> {
  /** The time of day, in ms since 1970. */
  readonly now: number;
  /**
   * The result of a random earlier call, usually a recent one. Each use picks again.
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

/** A saved run: either the steps of a solo run, or a recorded cluster run. */
export type Example = readonly (ExampleCall | "upgrade")[] | ClusterExample;

/** The simulated environment of the `program` that `simulate` runs with each replica. */
export interface ProgramContext<Outside = unknown> {
  /** The value returned by the option `outside`: a mock of external systems, shared by all processes of the run. */
  readonly outside: Outside;
  /** A seeded source of random numbers, with another sequence in each process. */
  readonly random: Random;
  /** Waits in virtual time. The process may pause or die meanwhile. */
  sleep(ms: number, options?: { readonly signal?: AbortSignal }): Promise<void>;
}

/** The options of `simulate`, with `generate` required. To leave it out, use `Partial<SimulateOptions>`. */
export interface SimulateOptions<State = unknown, C = AnyHandlers, Q = AnyHandlers, Outside = unknown, Caller = unknown>
  extends GivenOptions<State, C, Q, Outside, Caller> {
  readonly generate: Generators<C, C & Q> & Generators<Q, C & Q>;
}

export interface GivenOptions<State = unknown, C = AnyHandlers, Q = AnyHandlers, Outside = unknown, Caller = unknown> {
  /** The inputs, by name of the command or query. Only those that are named here are called. Default: see `fromSchemas`. */
  readonly generate?: (Generators<C, C & Q> & Generators<Q, C & Q>) | undefined;
  /**
   * Whether to call every command and query with inputs from its schema, in addition to those of `generate`. Default:
   * true if neither `generate` nor `program` is set.
   */
  readonly fromSchemas?: boolean | undefined;
  /** Generates callers, for a machine that declares `caller`. Default: generated from that schema. */
  readonly caller?: GeneratorWithPast<Caller | undefined, C & Q> | undefined;
  /** Conditions on the state, by name. Each must hold at first and after every call: false or an error fails it. */
  readonly invariants?: Conditions<State, C, Q, Caller>;
  /** Conditions by name. Each must be true at least once in all runs, which shows that the generators reach it. */
  readonly sometimes?: Conditions<State, C, Q, Caller>;
  /** Runs that earlier failures have printed. They are replayed before any random run. */
  readonly examples?: readonly Example[];
  /** Creates a mock of external systems, such as a mail server, that all processes of a cluster run share. */
  readonly outside?: () => Outside;
  /** Runs in each process of a cluster run, and pauses and dies with it. */
  readonly program?: (
    replica: Replica<{ readonly commands: C; readonly queries: Q }>,
    context: ProgramContext<Outside>,
  ) => unknown;
  /** Conditions by name. Each must hold at the end of a cluster run, when the faults have stopped. */
  readonly atEnd?: Readonly<Record<string, (state: State, outside: Outside) => unknown>>;
  /**
   * Converts the state to plain data, for failure reports and for comparing the members of a durable machine. An
   * in-memory state is always compared in full.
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
  /**
   * The `keys` option of your production replicas, so that idempotency keys expire in the simulation too. Default: they
   * never expire.
   */
  readonly keys?: KeySettings | undefined;
  /**
   * Settings that are identical on all your production members ("timeZone", "locale", "rowOrder"). The simulation does
   * not vary them.
   */
  readonly alike?: readonly Setting[];
  /**
   * The path or URL of the module that exports the machine. Some members also load it in their own worker threads,
   * which exposes module-level values that differ between processes.
   */
  readonly machineFile?: string | URL;
  /**
   * The directory of the machine's bundle, as for `startReplica`. Its code runs in place of the machine's, so commands
   * may use `Date.now()`, `Math.random()` and the like. Build it before each test.
   */
  readonly bundle?: string | URL | undefined;
  /**
   * Nondeterministic reads that affect no state or result, and should cause no warning. Name them as the warning does:
   * "Date.now() in startTime", or "cache in the module".
   */
  readonly harmlessReads?: readonly string[];
  /**
   * Tests an upgrade: runs start with this code, which is the deployed bundle's directory or the earlier machine.
   * Default: the previous version embedded in a typed `.wasm` file.
   */
  readonly upgradeFrom?: string | URL | Pick<Machine, "name" | "version"> | undefined;
}
