/**
 * The interface between a replica and the application's machine. Every kind of machine implements it: plain.ts, durable.ts, and machines in
 * WebAssembly. A kind differs only in its {@link StateStore}; commands and queries are functions of the store's state in all of them.
 */

import { expectFunction, expectObject, expectText, expectWhole, kindOf } from "../base/checks.js";
import type { TimeSlicer } from "../base/time-slicer.js";
import type { Pin } from "./pin.js";
import type { Rules } from "./rules.js";
import type { CallerOf, InputSchema, Inputs, OutputOf } from "./schema.js";
import type { Columns } from "./sqlite/schema/columns.js";
import type { Migrations } from "./sqlite/schema/migration-list.js";
import type { UndoLog } from "./undo/undo-log.js";

export type MaybePromise<T> = T | Promise<T>;

/** The third argument of a query, in a machine that declares `caller`. */
export interface QueryContext<Caller = unknown> {
  /** The caller, as parsed by the machine's `caller` schema. Undefined for a timer, and for a call without a caller. */
  readonly caller?: Caller | undefined;
}

/** The third argument of a command. Its time and its random values are the same on all members. */
export interface CommandContext<Caller = unknown> extends QueryContext<Caller> {
  /** The leader's wall-clock time when it accepted the command, in ms since the Unix epoch. It never decreases. */
  readonly now: number;
  /** The command's position in the log. It is unique, and rises from command to command. */
  readonly index: number;
  /** Returns a random number in [0, 1). Only those who can read the cluster's data can predict it. */
  random(): number;
  /**
   * Returns a new random UUID. Only those who can read the cluster's data can predict it.
   * @example orders.set(context.uuid(), order)
   */
  uuid(): string;
}

// Declared as methods, so that a handler may give its input a narrower type.
interface Handlers<State, Input = unknown, Caller = unknown> {
  command(state: State, input: Input, context: CommandContext<Caller>): unknown;
  query(state: State, input: Input, ...context: never[]): unknown;
  queryWithCaller(state: State, input: Input, context: QueryContext<Caller>): unknown;
  due(state: State): MaybePromise<number | null | undefined>;
  tags(input: Input, context: QueryContext<Caller> & { readonly result: unknown }): readonly string[];
}

/** The commands of a machine, by name. Each may change the state. */
export type Commands<State, Input = unknown, Caller = unknown> = Readonly<
  Record<string, Handlers<State, Input, Caller>["command"]>
>;
/** The queries of a machine, by name. None may change the state. */
export type Queries<State, Input = unknown> = Readonly<Record<string, Handlers<State, Input>["query"]>>;
/**
 * A machine's timers: for each command name, a function that returns the time at which that command is due. These
 * functions must not change the state.
 */
export type Due<State> = Readonly<Record<string, Handlers<State>["due"]>>;
/** The tag functions of a machine, by the name of a command or a query. */
export type Tags = Readonly<Record<string, Handlers<unknown>["tags"]>>;

/** Any handler's name. The intersection keeps the names with a schema from merging into `string`. */
type NameIn<I> = keyof I | (string & {});
/** The handlers in a definition with the schemas `I` of its inputs, and `S` of its callers. */
export type CommandsFor<State, I, S = undefined> = {
  readonly [Name in NameIn<I>]?: Handlers<State, OutputOf<I, Name>, CallerOf<S>>["command"];
};
export type QueriesFor<State, I, S = undefined> = {
  readonly [Name in NameIn<I>]?: Handlers<State, OutputOf<I, Name>, CallerOf<S>>[S extends undefined
    ? "query"
    : "queryWithCaller"];
};

/**
 * Refuses the names of a definition's `due` (`D`) and `inputs` (`I`) that are no handlers. A name of the type `string` is checked only
 * when the program runs.
 */
export interface KnownNames<D extends string, I, C, Q> {
  readonly due?: { readonly [Name in D]?: unknown } & NoInfer<Without<D, keyof C>>;
  readonly inputs?: NoInfer<Without<keyof I, keyof C | keyof Q>>;
}
type Without<Names extends PropertyKey, Known> = string extends Names
  ? unknown
  : { readonly [Name in Exclude<Names, Known>]?: never };

/** The field `tags` of a definition, with the names `T`. Its types follow from the handlers and the schemas. */
export interface TaggedDefinition<T extends string, C, Q, I, S> {
  /**
   * For a query, what it shows; for a command, what it may have changed. After a command, a member reruns only the live queries that share
   * a tag with it. A command or query without an entry matches everything. Put this field after `commands` and `queries`.
   * @example tags: { inbox: (_, { caller }) => [`inbox/${caller?.id}`], send: ({ to }) => [`inbox/${to}`] }
   */
  readonly tags?: TagsFor<T, C, Q, I, S> & NoInfer<Without<T, keyof C | keyof Q>>;
}
type TagsFor<T extends string, C, Q, I, S> = {
  readonly [Name in T]?: (
    input: Name extends keyof I ? OutputOf<I, Name> : InputIn<C, Name> | InputIn<Q, Name>,
    context: QueryContext<CallerOf<S>> & (Name extends keyof Q ? Partial<ResultIn<C, Name>> : ResultIn<C, Name>),
  ) => readonly string[];
};
type InputIn<H, Name> = Name extends keyof H
  ? H[Name] extends (state: never, ...rest: infer Rest) => unknown
    ? Rest[0]
    : never
  : never;
type ResultIn<C, Name> = Name extends keyof C
  ? { readonly result: C[Name] extends (...all: never[]) => infer Result ? Awaited<Result> : never }
  : unknown;

/** The fields that the definitions of all kinds share. */
export interface BaseDefinition<C, Q, State = never, I = Inputs, S = InputSchema> {
  /** The machine's name. Members whose machines have different names refuse each other. */
  readonly name: string;
  /** The version, a whole number from 1 on; default 1. The cluster moves to a higher one when all members have it. */
  readonly version?: number;
  /**
   * The previous version of the machine. It runs until the cluster upgrades to this version, and replays older log
   * entries. If it is omitted, this version runs those commands, and must give the same states and results.
   */
  readonly previous?: Machine;
  readonly commands: C;
  readonly queries?: Q;
  /**
   * A Standard Schema for the input of each named command or query. Inputs are validated before they enter the log, and
   * never on replay.
   */
  readonly inputs?: I;
  /** A Standard Schema for the option `caller` of a call. Handlers get its output as `context.caller`, and the log keeps it. */
  readonly caller?: S;
  /** The timers: for each named command, a function that gives the time in ms at which the leader runs it, if any. */
  readonly due?: Due<State>;
}

/** A validated machine definition. It holds no state, so any number of replicas can share it. */
export interface Machine<State = unknown, C = Commands<State>, Q = Queries<State>, Caller = unknown> {
  readonly name: string;
  /** A string that must match on all members, as the name must; for example, the hash of a `.wasm` file. */
  readonly fingerprint?: string;
  /**
   * A hash of this version's exact code. If it is set, neither another build of this version nor a later version may
   * run in its place.
   */
  readonly codeDigest?: string;
  /** The digest of the bundle from which the machine was loaded. */
  readonly bundle?: string;
  /** Whether that bundle was built by a release without `ClusterVersion.EXACT`. */
  readonly isEarlierBundle?: boolean;
  /** Runs a handler with the clock and the randomness of a pin. Only the code of a bundle can follow one. */
  readonly withPin?: <Result>(pin: Pin, call: () => Result) => Result;
  /** Whether the machine keeps its state in a store of its own, such as a database. */
  readonly isDurable?: boolean;
  /** Whether a command that throws changes nothing. That takes `undoLog`, or a store with `CommandIsolation`. */
  readonly isAtomic?: boolean;
  /** Set for a state of plain data in memory. Its handlers are called through it, even if the machine is not atomic. */
  readonly undoLog?: UndoLog | undefined;
  /** Whether `isAtomic` is only the default, which does not hold for entries below `ClusterVersion.PINNED`. */
  readonly isAtomicByDefault?: boolean;
  /** Set for a strict SQLite machine. The names of the tables that may differ are sorted, and in lower case. */
  readonly strict?: { readonly except: readonly string[] } | undefined;
  /** The list of migrations. Set only for a SQLite machine with the option `migrations`. */
  readonly migrations?: Migrations | undefined;
  /**
   * Set with `migrations`: whether the migrations after `fromVersion` must run one at a time, rather than as one
   * script. Version 0 is a new database.
   */
  readonly needsSteps?: ((fromVersion: number) => boolean) | undefined;
  /** How a durable store's digest is computed while this version is active. */
  readonly digest?: Digest | undefined;
  readonly version: number;
  readonly previous: Machine | undefined;
  readonly commands: C;
  readonly queries: Q;
  readonly inputs?: Inputs | undefined;
  readonly caller?: InputSchema<Caller, unknown> | undefined;
  readonly due?: Due<State> | undefined;
  readonly tags?: Tags | undefined;
  /** A random input generator for each command and query. `simulate` uses these unless it is given its own. */
  readonly generate?: Readonly<Record<string, (random: { below(bound: number): number; float(): number }) => unknown>>;
  /**
   * Creates the initial state when a cluster is bootstrapped with this version.
   * @returns the state to use
   */
  initial?(state: State): MaybePromise<State>;
  /**
   * The tables and columns that `initial` makes in a scratch database. Undefined if the store is not SQLite.
   * @param onOpened is called when that database is open, before `initial` runs
   */
  initialColumns?(directory?: StoreEnvironment["directory"], onOpened?: () => void): Promise<Columns | undefined>;
  /** Turns the state of an older version into one of this version. */
  migrate?(state: unknown, fromVersion: number): MaybePromise<State>;
  openStore(environment: StoreEnvironment): MaybePromise<StateStore<State>>;
}

export interface Digest {
  /** Names how the digest is computed; empty for the application's own function. Only equal methods compare. */
  readonly method: string;
  /** Whether the machine has asked for it neither with `digest` nor with `strict`. */
  readonly isImplicit?: boolean;
  /** Reads the store's contents in a form that is equal on all members. See `DurableDefinition.digest`. */
  read(store: unknown, resume: () => void): unknown;
}

export interface StoreEnvironment {
  /** The member's id. */
  readonly id: number;
  /** Creates a directory for the store's own files and returns its path; undefined if the replica lives in memory. */
  directory(): Promise<string | undefined>;
  /** Divides long work into time slices, so that other work can run between them. */
  readonly slicer: TimeSlicer;
  /** Whether the member has a log, which can fill an empty store again. */
  readonly hasLog?: boolean | undefined;
  /** Set by `simulate` for a store that is never reopened, copied or compared, so it need not write files. */
  readonly isTransient?: boolean | undefined;
  readonly notice?: ((notice: StoreNotice) => void) | undefined;
}

export interface StoreNotice {
  readonly kind:
    | "indexes-rebuilt"
    | "local-statistics"
    | "migration-ambiguous"
    | "state-too-large"
    | "store-replaced"
    | "vacuum-skipped";
  readonly message: string;
}

/** The state of one replica. The replica makes one call at a time, and waits for each. */
export interface StateStore<State = unknown> {
  state: State;
  /** Set if the state outlives the process. Only then may commands and queries return promises. */
  readonly durability?: Durability;
  /**
   * The state as a stream. No command runs until the stream has ended, or `resume` was called.
   * @param mustBeRegular whether a member may have to read it that knows no irregular values (state-codec.ts)
   */
  snapshot(resume: () => void, mustBeRegular?: boolean): AsyncIterable<Uint8Array>;
  /**
   * The state as bytes that are equal on all members at one index. Without this method, states are not compared.
   * @param digest for a durable store, that of the active version
   */
  comparedState?(resume: () => void, digest?: Digest): AsyncIterable<Uint8Array>;
  /** Hashes the state inside `rehearse`, for a comparison of the results; undefined if that is not possible. */
  hashRehearsed?(state: unknown, digest?: Digest): Promise<string | undefined>;
  /** Roughly how many bytes the last comparison has read, if it gave only their hash. */
  readonly hashedBytes?: number;
  /** By a name such as `table "jobs"`, the hashes of the parts that the last comparison has read, if it has any. */
  comparedParts?: Readonly<Record<string, string>> | undefined;
  /**
   * Runs a migration, and keeps none of its changes. Without this method, a migration is activated untried.
   * @returns undefined if the store could not undo a migration that fails later
   */
  rehearse?(migrate: (state: unknown) => unknown): Promise<Undo | undefined>;
  /** Replaces the state. If the stream throws, the state must stay as it was. */
  restore(snapshot: AsyncIterable<Uint8Array>): Promise<void>;
  /** Closes a durable store, and opens it with the code of another bundle. Snapshots and digests that are being read fail. */
  reopen?(machine: Machine): Promise<void>;
  close?(): MaybePromise<void>;
}

/** Brings back the state from the time of a migration's dry run, after the real migration has failed. */
export type Undo = () => Promise<void>;

export interface Durability {
  /** The index of the last transaction; 0 before the first. */
  appliedIndex(): Promise<number>;
  /** Calls `apply`, and stores its changes together with the index: all or nothing. */
  transaction(index: number, apply: () => MaybePromise<void>, kind?: TransactionKind): MaybePromise<unknown>;
  /** Whether a command's error is a failure of this member's store, which other members do not share. */
  isFatal(error: unknown): boolean;
  /**
   * Set if each entry gets a `transaction` of its own. A commit that the store refuses is then the outcome of that command. The store may
   * roll an entry back, and call its `apply` again.
   */
  readonly isolation?: CommandIsolation | undefined;
}

/**
 * The kind of a transaction in a store with {@link CommandIsolation}. A rehearsal is a migration that is rolled back.
 * "verbatim" is for an entry of cluster version 1: its statements reach the driver unchanged. "stepwise"
 * is a migration that runs the scripts of `migrations` one by one, as each rehearsal does. "bootstrap" does so in a new
 * database, and "trial bootstrap" in one that only checks the list.
 */
export type TransactionKind =
  | "command"
  | "migration"
  | "rehearsal"
  | "verbatim"
  | "stepwise"
  | "bootstrap"
  | "trial bootstrap";

export interface CommandIsolation {
  /** Lets the store commit the transactions of `apply` together. They are stored when this resolves. */
  batch<Result>(apply: () => Promise<Result>): Promise<Result>;
  /** Undoes the running command, so that its transaction stores nothing but its index. */
  undoCommand(): void;
  /** Gives SQL the clock and the randomness of the running handler, until its transaction ends. */
  pin(pin: Pin): void;
  /** Reopens the store if its connection cannot follow the rules of the next entries. Call it between two entries. */
  followRules(rules: Rules): Promise<void> | undefined;
  /** Runs a query, which cannot write. */
  read(query: () => unknown): Promise<unknown>;
  /** Whether the store has contents from before the replica's first start. */
  isFirstState(): boolean;
  /** Rejects if an index is damaged. Commands continue meanwhile. */
  verifyIndexes(): Promise<void>;
  /** Marks the store as malformed, so that the next start rebuilds it, unless a snapshot is restored first. */
  markMalformed(): Promise<void>;
  /** Makes the next restore of a snapshot keep the store's present contents in another file. */
  keepAside(): void;
  /** The database's name and release, such as "SQLite 3.53.0". */
  release(): string;
}

/** The longest name of a handler, because names are stored with a length of one byte. */
const MAX_NAME_BYTES = 255;
const MAX_VERSION = 0xffffffff;
const BASE_FIELDS = ["name", "version", "previous", "commands", "queries", "inputs", "caller", "due", "tags"];

/**
 * Checks the fields that all kinds share, and fills in their defaults.
 * @param functions the further fields of this kind, each a function, and whether it is required
 * @param others the further fields that the caller checks
 * @throws {TypeError | RangeError} that names the field
 */
export function checkDefinition<C, Q, State>(
  definition: BaseDefinition<C, Q, State> & { readonly tags?: Tags },
  functions: Readonly<Record<string, boolean>>,
  others: readonly string[] = [],
) {
  expectObject("the definition of a machine", definition);
  const { caller, commands, due, inputs, name, previous, queries = {} as Q, tags, version = 1 } = definition;
  expectText("the name of a machine", name);
  const what = `machine "${name}"`;
  expectKnownFields(what, definition, [...BASE_FIELDS, ...Object.keys(functions), ...others]);
  for (const [field, isRequired] of Object.entries(functions)) {
    if (isRequired) expectObject(what, definition, [field]);
    else expectFunction(`${field} of ${what}`, Reflect.get(definition, field));
  }
  expectWhole(`the version of ${what}`, version, 1, MAX_VERSION);
  if (previous !== undefined) {
    expectMachine(`previous of ${what}`, previous);
    if (previous.name !== name || previous.version >= version) {
      const found = `version ${previous.version} of "${previous.name}"`;
      throw new RangeError(
        `previous of ${what} is ${found}: give a machine of the same name and a version below ${version}`,
      );
    }
  }
  checkHandlers("commands", what, commands);
  checkHandlers("queries", what, queries);
  const names = Object.keys({ ...commands, ...queries } as object);
  if (inputs !== undefined) checkInputs(what, inputs, names);
  if (caller !== undefined) expectSchema(`caller of ${what}`, caller);
  if (due !== undefined) {
    checkHandlers("due", what, due);
    expectNames("due", what, due, "command", Object.keys(commands as object));
  }
  if (tags !== undefined) {
    checkHandlers("tags", what, tags);
    expectNames("tags", what, tags, "command or query", names);
  }
  return { name, version, previous, commands, queries, inputs, caller, due, tags };
}

/** Throws a TypeError unless the value is a machine, as `defineMachine` and the like return. */
export function expectMachine(what: string, value: unknown): void {
  if (typeof (value as Partial<Machine> | undefined)?.openStore === "function") return;
  throw new TypeError(`${what} is ${kindOf(value)}: give a machine, as defineMachine returns it`);
}

/** Throws a TypeError if an object has a field that is not listed. A mistyped field would be ignored otherwise. */
export function expectKnownFields(what: string, value: object, fields: readonly string[]): void {
  for (const field of Object.keys(value)) {
    if (!fields.includes(field)) throw new TypeError(`${what} has no field ${field}: there are ${fields.join(", ")}`);
  }
}

/** The handler of a name; never a member of `Object.prototype`. */
export function handlerOf<Handler>(handlers: Readonly<Record<string, Handler>>, name: string): Handler | undefined {
  return Object.hasOwn(handlers, name) ? handlers[name] : undefined;
}

/** Calls a query of a machine. Only a machine that declares `caller` gives it a context. */
export function callQuery(machine: Machine, name: string, state: unknown, input: unknown, caller?: unknown): unknown {
  const query = machine.queries[name] as Handlers<unknown>["query"];
  if (machine.caller === undefined) return query.call(machine.queries, state, input);
  return query.call(machine.queries, state, input, { caller } as never);
}

export function isPromise(value: unknown): value is Promise<unknown> {
  return typeof value === "object" && value !== null && typeof (value as Promise<unknown>).then === "function";
}

function checkInputs(what: string, inputs: Inputs, names: readonly string[]): void {
  expectObject(`inputs of ${what}`, inputs);
  expectNames("inputs", what, inputs, "command or query", names);
  for (const [name, schema] of Object.entries(inputs)) expectSchema(`inputs.${name} of ${what}`, schema);
}

function expectSchema(what: string, schema: InputSchema): void {
  if (typeof schema?.["~standard"]?.validate === "function") return;
  throw new TypeError(`${what} is ${kindOf(schema)}: give a Standard Schema, such as one of zod, valibot or ArkType`);
}

function expectNames(field: string, what: string, value: object, kind: string, names: readonly string[]): void {
  const unknown = Object.keys(value).find((name) => !names.includes(name));
  if (unknown === undefined) return;
  throw new TypeError(`${field}.${unknown} of ${what} names no ${kind}: there are ${names.join(", ")}`);
}

function checkHandlers(field: string, what: string, handlers: unknown): void {
  expectObject(`${field} of ${what}`, handlers);
  for (const [name, handler] of Object.entries(handlers as object)) {
    if (typeof handler !== "function") {
      throw new TypeError(`${field}.${name} of ${what} is ${kindOf(handler)}: give a function`);
    }
    if (new TextEncoder().encode(name).length > MAX_NAME_BYTES) {
      throw new RangeError(`${field}.${name} of ${what} has a name of more than ${MAX_NAME_BYTES} bytes: shorten it`);
    }
  }
}
