/** Draws the inputs and callers of one run: from functions, from arbitraries of fast-check, or from schemas. */

import { describeError, reasonOf } from "../../../host/base/fs-errors.js";
import { runSchema } from "../../../host/machine/inputs.js";
import { isPromise } from "../../../host/machine/machine.js";
import type { InputSchema } from "../../../host/machine/schema.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import { Random } from "../../base/random.js";
import type { Past } from "../api.js";
import { CALLER, type Call, copyValue, isRefusal, type Recipe } from "../calls.js";
import { type InputPart, noteRefusal, partOf } from "../checks/input-parts.js";
import { showRefusal } from "../checks/outcomes.js";
import { CallEnvironment, isSetting, within } from "../environment/environment.js";
import type { Simulation } from "../options.js";
import { drawArbitrary } from "./arbitraries.js";
import { EarlierCalls, isIdKey, type Series } from "./earlier-calls.js";
import type { JsonSchema } from "./json-schema.js";
import { RecordedRandom } from "./recorded-random.js";
import { type DrawContext, drawValue } from "./schema-values.js";
import type { Source } from "./sources.js";

/** Thrown to end a generator that asks for a call that has not happened, or a draw for a schema without a value. */
const NOTHING_YET = Symbol("nothing yet");
const NO_RECIPE: Recipe = { draws: [], links: [], reused: [], isOpen: true };
const NO_LINK = -1;
const INITIAL_STATE = -2;
/** The origin of a value that is taken from the initial state, and not from an earlier call. */
const INITIAL = "the initial state";
const FRESH = "a new value";
/** The choices for the share of a run's reused values that come from the initial state. */
const INITIAL_SHARES = [0.05, 0.25, 0.5, 0.8];
/** The tries to reuse an earlier value, which may not fit the field's pattern or range. */
const MAX_REUSE_TRIES = 3;
/** Of the calls that reuse an id, one in this many does not come from the caller who created it. */
const CALLS_PER_STRANGER = 4;
/** The most draws for one input, because a schema may refuse most of them, as a refinement does. */
const MAX_TRIES = 32;
/** One draw for a schema in this many is undefined. JSON Schema does not tell whether that is allowed. */
const DRAWS_PER_UNDEFINED = 16;

type Drawn = Pick<Call, "input" | "caller" | "recipe">;

/** A generator has failed: a mistake in the test, not in the machine. */
export class GeneratorError extends TypeError {}

/** The state of the draw of one call's input and caller, while it is in progress. */
class Drawing {
  readonly links: number[] = [];
  readonly reused: Recipe["reused"][number][] = [];
  /** The parts of the value that no accepted value has had yet. */
  parts: InputPart[] = [];
  /** The caller of the earlier call from which this one has taken its id. */
  owner: { readonly caller: unknown; readonly isOfId: boolean } | undefined;
  shrinks: Recipe["shrinks"];
  isOpen = false;
  isRefused = false;
  /** Whether the input is complete, and the caller is being drawn. */
  isCaller = false;

  constructor(
    readonly name: string,
    readonly now: number,
    readonly planned: Recipe,
  ) {}
}

export class Inputs {
  readonly #earlier: EarlierCalls;
  readonly #random = new RecordedRandom();
  readonly #past: Past;
  readonly #context: DrawContext;
  /** The caller of each call, by the call's id. */
  readonly #callers = new Map<number, unknown>();
  /** By recipe, the parts of a drawn input and caller that wait for the outcome of their call. */
  readonly #pending = new Map<Recipe | undefined, { input: InputPart[]; caller: InputPart[] }>();
  readonly hasSchemas: boolean;
  /** The number of commands that were refused since the last one that succeeded. */
  refusalsInARow = 0;
  #initialShare: number | undefined;
  #drawing = new Drawing("", 0, NO_RECIPE);

  constructor(private readonly simulation: Simulation) {
    const { calls, caller } = simulation.sources;
    this.hasSchemas = [...calls.values(), caller].some((source) => source?.schema !== undefined);
    this.#earlier = new EarlierCalls(this.hasSchemas);
    const now = () => {
      this.#drawing.isOpen = true;
      return this.#drawing.now;
    };
    this.#context = {
      random: this.#random,
      now,
      enter: (parent, step) => {
        const part = parent && partOf(parent.children, step);
        if (part?.isAccepted === false) this.#drawing.parts.push(part);
        return part;
      },
      reuse: (fresh, key, fits) => this.#reuse(fresh, key, fits),
    };
    this.#past = {
      result: (name) => this.#follow("result", name),
      input: (name) => this.#follow("input", name),
      get now() {
        return now();
      },
    };
  }

  /** Offers a completed call's input and result to later calls, unless it threw. */
  completed(call: Call, outcome: Outcome): void {
    const { caller, id, input, name, recipe } = call;
    const isRefused = isRefusal(call, outcome);
    if (call.kind === "command") this.refusalsInARow = isRefused ? this.refusalsInARow + 1 : 0;
    this.#random.world?.completed(name, isRefused);
    const parts = this.#pending.get(recipe);
    if (parts !== undefined) {
      // A machine may refuse a kind of caller by design.
      for (const part of parts.caller) part.isAccepted = true;
      for (const part of parts.input) part.isAccepted ||= !isRefused || part.isConstant;
      if (isRefused) noteRefusal(parts.input, () => `the call ${showRefusal(outcome)}`);
    }
    if (!("result" in outcome)) return;
    if (caller !== undefined && !isRefused) this.#callers.set(id, caller);
    this.#earlier.add(id, name, "result", outcome.result);
    this.#earlier.add(id, name, "input", input, recipe?.reused, isRefused);
    this.#earlier.add(id, name, "caller", caller, recipe?.reused);
  }

  /** Notes that a schema has refused a call. The verdict of an asynchronous schema is not known before. */
  refused({ recipe }: Call, argument: "input" | "caller", error: unknown): void {
    noteRefusal(this.#pending.get(recipe)?.[argument] ?? [], () => reasonOf(error));
  }

  /** The call with the input that it has in this run; undefined if a call that it needs has not happened. */
  resolve<Planned extends Call>(call: Planned, now: number): Planned | undefined {
    if (call.recipe?.isOpen !== true) return call;
    const drawn = this.draw(call.name, new Random(call.seed).fork(), now, call.recipe);
    return drawn && { ...call, ...drawn };
  }

  /** Draws an input before the run. One that depends on the past stays open, and is drawn when the call runs. */
  plan(name: string, random: Random, now: number): Drawn {
    const isOpen = this.simulation.sources.calls.get(name)?.schema !== undefined;
    return (
      (isOpen ? undefined : this.draw(name, random, now, NO_RECIPE, true)) ?? { input: undefined, recipe: NO_RECIPE }
    );
  }

  /**
   * Draws the input and the caller of a call.
   * @param random for the choices that the recipe lacks
   * @param isEarly whether the run has yet to begin
   * @returns copies, so that a generator may return the same object twice
   * @throws {GeneratorError} also if a generator reads a clock, or any randomness but its own
   */
  draw(name: string, random: Random, now: number, planned = NO_RECIPE, isEarly = false): Drawn | undefined {
    const { machine, sources } = this.simulation;
    for (let tries = planned.draws.length === 0 ? MAX_TRIES : 1; tries > 0; tries--) {
      const drawing = new Drawing(name, now, planned);
      this.#drawing = drawing;
      this.#random.begin(random, planned.draws);
      try {
        const input = this.#drawFrom(sources.calls.get(name) ?? {}, name, machine.inputs?.[name]);
        const inputParts = drawing.parts;
        drawing.parts = [];
        drawing.isCaller = true;
        const caller = sources.caller && this.#drawCaller(sources.caller, !isEarly, tries === 1);
        const { isOpen, isRefused, links, reused, shrinks } = drawing;
        // The run itself skips a refused call, and notes the reason.
        if (isRefused && tries > 1) continue;
        const recipe = { draws: this.#random.draws(), links, reused, shrinks, isOpen };
        if (inputParts.length + drawing.parts.length > 0)
          this.#pending.set(recipe, { input: inputParts, caller: drawing.parts });
        return { input, caller, recipe };
      } catch (error) {
        if (error !== NOTHING_YET) throw error;
        if (!drawing.isRefused && (!drawing.isCaller || isEarly)) break;
      }
    }
    return undefined;
  }

  /**
   * Draws a call's caller. A generator has the last word, because a test may count on its callers.
   * @param mayLack whether the call goes without a caller if the generator waits for an earlier call. The first login has none
   */
  #drawCaller(source: Source, mayLack: boolean, isLastTry: boolean): unknown {
    const { name, owner } = this.#drawing;
    const random = this.#random;
    const stranger = random.world?.isOpenToAll(name) === true ? CALLS_PER_STRANGER - 1 : undefined;
    if (source.schema !== undefined && random.suggest(CALLS_PER_STRANGER, stranger) < CALLS_PER_STRANGER - 1 && owner)
      return copyValue(owner.caller);
    const drawsBefore = random.draws().length;
    try {
      return this.#drawFrom(source, CALLER, this.simulation.machine.caller);
    } catch (error) {
      if (error !== NOTHING_YET || !mayLack || source.schema !== undefined) throw error;
      // Another try can end differently only if the generator has drawn a number.
      if (!isLastTry && random.draws().length > drawsBefore) throw error;
      this.#drawing.isOpen = true;
      return undefined;
    }
  }

  /** Notes the caller of a linked call as the owner. An input's first id decides, or else its first reused text. */
  #noteOwner(link: number, isOfId: boolean): void {
    const [caller, { owner }] = [this.#callers.get(link), this.#drawing];
    if (caller !== undefined && (owner === undefined || (isOfId && !owner.isOfId)))
      this.#drawing.owner = { caller, isOfId };
  }

  #drawFrom({ generator, schema }: Source, name: string, validator: InputSchema | undefined): unknown {
    if (schema !== undefined && (generator === undefined || this.#random.below(2) === 1))
      return this.#drawForSchema(schema, name, validator as InputSchema, generator === undefined);
    const what = name === CALLER ? "caller" : `generate.${name}`;
    const environment = this.#environment(what);
    let value: unknown;
    try {
      value = within(environment, () => this.#generate(generator, name !== CALLER));
    } catch (error) {
      throw error === NOTHING_YET
        ? error
        : new GeneratorError(`${what} threw: ${describeError(error)}`, { cause: error });
    }
    const read = environment.reads.find(({ aspect }) => !isSetting(aspect));
    if (read !== undefined) {
      throw new GeneratorError(
        `${what} reads ${read.source}, so the same seed would give another run: use its arguments, as in ` +
          "(random, past) => past.now + random.below(1000)",
      );
    }
    try {
      return copyValue(value, what);
    } catch (error) {
      throw new GeneratorError(reasonOf(error), { cause: error });
    }
  }

  #generate(generator: Source["generator"], isShrunk: boolean): unknown {
    if (typeof generator !== "object") return generator?.(this.#random, this.#past);
    const path = isShrunk ? this.#drawing.planned.shrinks?.path : undefined;
    const { simpler, value } = drawArbitrary(generator, this.#random, path);
    if (isShrunk) this.#drawing.shrinks = { path: path ?? [], offered: simpler };
    return value;
  }

  /** Draws a value for a schema. `tracksParts` is false if a generator may supply the parts that these draws miss. */
  #drawForSchema(schema: JsonSchema, name: string, validator: InputSchema, tracksParts: boolean): unknown {
    const { parts, unmet } = this.simulation.coverage;
    const isReplay = this.#drawing.planned.draws.length > 0;
    const isUndefined = this.#random.below(DRAWS_PER_UNDEFINED) === DRAWS_PER_UNDEFINED - 1;
    const whole = tracksParts && !isReplay && !isUndefined ? this.#context.enter({ children: parts }, name) : undefined;
    // A call need not have a caller.
    if (isUndefined && name === CALLER) return undefined;
    try {
      const value = isUndefined ? undefined : copyValue(drawValue(schema, this.#context, whole));
      // A replay gets no further try.
      if (isReplay) return value;
      const result = within(this.#environment(name), () => runSchema(validator, value));
      // A draw cannot wait, so an asynchronous schema gets one try.
      if (isPromise(result)) Promise.resolve(result).catch(() => undefined);
      else if (result.issues !== undefined) this.#refuse(() => result.issues[0]?.message);
      return value;
    } catch (error) {
      if (unmet.has(name)) unmet.set(name, describeError(error));
      this.#refuse(() => reasonOf(error));
      throw NOTHING_YET;
    }
  }

  #refuse(explain: () => string | undefined): void {
    this.#drawing.isRefused = true;
    noteRefusal(this.#drawing.parts, () => `the schema refuses it (${explain()})`);
  }

  #environment(caller: string): CallEnvironment {
    return new CallEnvironment(this.simulation, { member: 1, caller, now: this.#drawing.now, seed: 0 });
  }

  #follow(part: "input" | "result", name: string): NonNullable<unknown> {
    const series = this.#earlier.at(`${name}.${part} whole`);
    if (series === undefined) {
      const names = Object.keys({ ...this.simulation.machine.commands, ...this.simulation.machine.queries });
      if (!names.includes(name))
        throw new TypeError(`past.${part}("${name}") names no call: there are ${names.join(", ")}`);
    }
    const { links, planned } = this.#drawing;
    const id = planned.links[links.length] ?? series?.choose(this.#random.source) ?? NO_LINK;
    const value = series?.of(id);
    if (value === undefined) throw NOTHING_YET;
    links.push(id);
    this.#noteOwner(id, true);
    this.#drawing.isOpen = true;
    return copyValue(value) as NonNullable<unknown>;
  }

  /** Reuses an earlier call's value, or else returns `fresh`. If shrinking removes that call, the value stays. */
  #reuse<Value>(fresh: Value, key: string, fits: ((value: Value) => boolean) | undefined): Value {
    const { links, planned, reused } = this.#drawing;
    const [link, before] = [planned.links[links.length], planned.reused[links.length]];
    for (
      let tries = link === undefined && this.#random.world === undefined ? MAX_REUSE_TRIES : 1;
      fits !== undefined && tries > 0;
      tries--
    ) {
      const [series, id = NO_LINK, fallback] =
        link === undefined
          ? this.#chooseOrigin(typeof fresh, key)
          : [before && this.#earlier.at(before.path), link, before?.value];
      const value = (series?.of(id) ?? fallback) as Value;
      if (typeof value !== typeof fresh || !fits(value)) continue;
      const [path, isId] = [series?.path ?? before?.path ?? "", key === "" || isIdKey(key)];
      // A call that names an earlier caller, as the receiver of a message, seldom comes from that caller.
      if (this.#callers.size > 0 && (isId || typeof value === "string") && !path.includes(".caller"))
        this.#noteOwner(id, isId);
      reused[links.length] = { path, value };
      links.push(id);
      this.#drawing.isOpen = true;
      return value;
    }
    links.push(NO_LINK);
    return fresh;
  }

  #chooseOrigin(type: string, key: string): [Series | undefined, link: number | undefined, initial?: unknown] {
    const { source: random, world } = this.#random;
    const { isCaller, name } = this.#drawing;
    const drawInitial = () => this.simulation.initialValues.choose(type, key, random);
    this.#initialShare ??= random.pick(INITIAL_SHARES);
    const initial = random.float() < this.#initialShare ? drawInitial() : undefined;
    const choose = () => (initial === undefined ? this.#choosePath(type, key) : INITIAL);
    const path = world?.originOf(`${isCaller ? CALLER : name} ${key}`, choose) ?? choose();
    if (path === INITIAL) return [undefined, INITIAL_STATE, initial ?? drawInitial()];
    const series = this.#earlier.at(path);
    return [series, series?.choose(random)];
  }

  /** Chooses where a field's value comes from: the path of a series, or {@link FRESH}. */
  #choosePath(type: string, key: string): string {
    const { source: random, world } = this.#random;
    if (world !== undefined) {
      const returned = this.#earlier.returned(type, key, world);
      if (returned !== undefined && !world.oneIn(4)) return returned.path;
      const isUser = this.#drawing.isCaller || this.simulation.sources.caller?.schema?.properties?.[key] !== undefined;
      if (isUser ? world.isSmall(key) : world.oneIn(isIdKey(key) ? 4 : 2)) return FRESH;
    }
    return this.#earlier.choose(type, key, random)?.path ?? FRESH;
  }
}
