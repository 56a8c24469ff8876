/** Machines whose state is plain data in memory. Their snapshots are automatic. */

import { FieldWriter } from "../base/bytes.js";
import { kindOf } from "../base/checks.js";
import type { TimeSlicer } from "../base/time-slicer.js";
import { ByteReader, concat, streamOf } from "./byte-stream.js";
import { type DataHash, hashInSteps, hashOf } from "./equality.js";
import { HeapMonitor } from "./heap-monitor.js";
import {
  type BaseDefinition,
  type Commands,
  type CommandsFor,
  checkDefinition,
  type KnownNames,
  type Machine,
  type Queries,
  type QueriesFor,
  type StateStore,
  type TaggedDefinition,
  type Undo,
} from "./machine.js";
import type { WithNewFields } from "./new-fields.js";
import { dataKindOf, isIrregular } from "./plain-data.js";
import type { GivenCallerOf, InputSchema, Inputs, NoInputs, WithInputs } from "./schema.js";
import { checkState, decodeState, encodeState } from "./state-codec.js";
import { undoLog } from "./undo/undo-log.js";

/** The frames of a snapshot are joined into pieces of this size. */
const PIECE_BYTES = 256 << 10;
/** The characters of a text that one word of a state's hash covers. */
const BYTES_PER_WORD = 2;
/** A state with more top-level fields is a dictionary, whose keys are data and do not belong in a notice. */
const MAX_NAMED_FIELDS = 256;
/** The `openStore` functions that `defineMachine` has made. A copy of a machine may have another. */
const plainOpeners = new WeakSet<Machine["openStore"]>();

/** Whether a machine's snapshots are known to have the format of state-codec.ts. */
export function hasPlainStore({ openStore }: Machine): boolean {
  return plainOpeners.has(openStore);
}

type StateOf<M extends Machine> = Awaited<ReturnType<M["openStore"]>>["state"];

/** The argument of `defineMachine`: a state in memory, with its commands and queries. */
export interface MachineDefinition<State, C, Q, I = NoInputs, P extends Machine = Machine, S = InputSchema>
  extends BaseDefinition<C, Q, State, I, S> {
  readonly previous?: P;
  /**
   * Whether only a command that returns changes the state; default true. With false, handlers get the state itself:
   * they scan large collections faster, but writes before an error stay, and a replay is checked only by its results.
   */
  readonly atomic?: boolean;
  /** Makes the state of a new cluster. */
  initial(): State;
  /** Turns the state of an older version into one of this version. With `previous`, it is first rehearsed on a copy. */
  migrate?(state: StateOf<P>, fromVersion: number): NoInfer<State>;
}

/**
 * Defines a state machine. Its commands change the state in place, and depend on nothing but the state, their input and
 * their context. A command that throws changes nothing.
 * @throws {TypeError} if a command is `async`, or the initial state is not plain data
 * @example
 * const counter = defineMachine({
 *   name: "counter",
 *   initial: () => ({ count: 0 }),
 *   commands: { add: (state, amount: number) => (state.count += amount) },
 *   queries: { count: (state) => state.count },
 * });
 */
export function defineMachine<
  State,
  C extends Commands<WithNewFields<State, Initial>, never, never>,
  Q extends Queries<WithNewFields<State, Initial>, never> = Record<never, never>,
  I extends Inputs = NoInputs,
  P extends Machine = Machine,
  S extends InputSchema | undefined = undefined,
  Initial = unknown,
  D extends string = string,
  T extends string = string,
>(
  definition: MachineDefinition<
    WithNewFields<State, NoInfer<Initial>>,
    C & CommandsFor<WithNewFields<State, NoInfer<Initial>>, NoInfer<I>, NoInfer<S>>,
    Q & QueriesFor<WithNewFields<State, NoInfer<Initial>>, NoInfer<I>, NoInfer<S>>,
    I,
    P,
    S
  > & { initial(): Initial } & KnownNames<D, I, C, Q> &
    TaggedDefinition<T, C, Q, I, S>,
): Machine<WithNewFields<State, Initial>, WithInputs<C, I>, WithInputs<Q, I>, GivenCallerOf<S>>;
export function defineMachine<State, C extends Commands<State>, Q extends Queries<State>>(
  definition: MachineDefinition<State, C, Q>,
): Machine<State, C, Q> {
  const base = checkDefinition(definition, { initial: true, migrate: false }, ["atomic"]);
  const subject = `machine "${base.name}"`;
  const { atomic = true } = definition;
  if (typeof atomic !== "boolean") throw new TypeError(`atomic of ${subject} is ${kindOf(atomic)}: give true or false`);
  refuseAsync("command", subject, base.commands);
  refuseAsync("query", subject, base.queries);
  refuseAsync("due", subject, base.due ?? {});
  const checked = (state: State, source: string) => {
    if (typeof state !== "object" || state === null) {
      throw new TypeError(
        `${source}() of ${subject} returned ${String(state)}: return an object, which commands can change in place`,
      );
    }
    for (const _ of checkState(state, `${source}() of ${subject}`));
    return state;
  };
  const initial = () =>
    checked(
      undoLog.bypass(() => definition.initial()),
      "initial",
    );
  if (initial() === undoLog.bypass(() => definition.initial())) {
    throw new TypeError(
      `initial() of ${subject} returns the same object each time: make a new one, or replicas would share their state`,
    );
  }
  const machine: Machine<State, C, Q> = {
    ...base,
    isAtomic: atomic,
    undoLog,
    initial,
    openStore: ({ notice, slicer }) =>
      new PlainStore(initial(), subject, slicer, notice && new HeapMonitor(notice, atomic)),
  };
  plainOpeners.add(machine.openStore);
  if (definition.migrate === undefined) return machine;
  return {
    ...machine,
    migrate: (state, from) =>
      checked(undoLog.bypass(() => definition.migrate?.(state, from)) ?? (state as State), "migrate"),
  };
}

function refuseAsync(kind: string, subject: string, handlers: object): void {
  for (const [name, handler] of Object.entries(handlers)) {
    if (/^\[object Async/.test(Object.prototype.toString.call(handler)))
      throw asyncError(`${kind} "${name}" of ${subject}`);
  }
}

export function asyncError(what: string): TypeError {
  return new TypeError(
    `${what} is async, and must have finished when it returns: do the waiting before the call and pass its result in the input, or use ` +
      "defineDurableMachine",
  );
}

class PlainStore<State> implements StateStore<State> {
  hashedBytes = 0;
  comparedParts: Record<string, string> | undefined;

  constructor(
    public state: State,
    private readonly subject: string,
    private readonly slicer: TimeSlicer,
    private readonly heap?: HeapMonitor,
  ) {}

  /** Streams the state. Commands wait only while it is encoded, not while it is written. Heartbeats continue. */
  async *snapshot(resume: () => void, mustBeRegular = false): AsyncGenerator<Uint8Array> {
    const { heap, state, subject, slicer } = this;
    let viewBytes = 0;
    const onObject = (object: object) => {
      viewBytes += heap?.viewBytesOf(object) ?? 0;
    };
    const hint = ". A command must take that value out of the state";
    const shared = await slicer.finish(checkState(state, subject, { hint, onObject }));
    if (mustBeRegular && [...shared].some(isIrregular)) {
      throw new Error(
        `the state of ${subject} has a Buffer, or an array with a hole or an extra property, which the snapshots of ` +
          "earlier releases cannot hold: upgrade metalraft on all members",
      );
    }
    const frames: Uint8Array[] = [];
    for (const frame of encodeState(state, shared)) {
      frames.push(frame);
      if (!slicer.hasTime()) await slicer.next();
    }
    const bytes = frames.reduce((sum, { length }) => sum + length, 0);
    if (heap !== undefined) await slicer.finish(heap.check(state, shared, bytes, viewBytes));
    resume();
    yield* joinFrames(frames);
  }

  async hashRehearsed(state: unknown): Promise<string> {
    const { high, low } = await this.slicer.finish(hashInSteps(state as object));
    return `${high} ${low}`;
  }

  async *comparedState(): AsyncGenerator<Uint8Array> {
    const state = this.state as Record<string, unknown>;
    const fields = dataKindOf(state) === "Object" ? Object.keys(state) : [];
    const children = fields.length > 0 && fields.length <= MAX_NAMED_FIELDS ? new Map<unknown, DataHash>() : undefined;
    const { high, low, words } = await this.slicer.finish(hashInSteps(state, children));
    const partOf = (field: string) => {
      const hash = children?.get(state[field]) ?? hashOf(state[field]);
      return [`field ${JSON.stringify(field)}`, `${hash.high} ${hash.low}`];
    };
    this.comparedParts = children && Object.fromEntries(fields.map(partOf));
    this.hashedBytes = BYTES_PER_WORD * words;
    const hash = new FieldWriter(8);
    hash.u32(low >>> 0);
    hash.u32(high >>> 0);
    yield hash.take();
  }

  async rehearse(migrate: (state: unknown) => unknown): Promise<Undo> {
    const pieces: Uint8Array[] = [];
    for await (const piece of this.snapshot(() => undefined)) pieces.push(piece);
    const copy = new PlainStore(this.state, this.subject, this.slicer);
    await copy.restore(streamOf(pieces));
    await migrate(copy.state);
    return () => this.restore(streamOf(pieces));
  }

  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const { slicer } = this;
    this.state = (await decodeState(new ByteReader(snapshot), () =>
      slicer.hasTime() ? undefined : slicer.next(),
    )) as State;
  }
}

/** Joins frames into pieces. It empties the list, so that its memory is freed as the pieces are written. */
function* joinFrames(frames: Uint8Array[]): Generator<Uint8Array> {
  while (frames.length > 0) {
    let count = 0;
    for (let bytes = 0; bytes < PIECE_BYTES && count < frames.length; count++) bytes += frames[count]?.length ?? 0;
    yield concat(frames.splice(0, count));
  }
}
