/** Draws the inputs and callers of one run: from functions, from arbitraries of fast-check, or from schemas. */

import { reasonOf } from "../../../host/base/fs-errors.js";
import { runSchema } from "../../../host/machine/inputs.js";
import { isPromise } from "../../../host/machine/machine.js";
import type { InputSchema } from "../../../host/machine/schema.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import { Random } from "../../base/random.js";
import type { Past } from "../api.js";
import { type Call, copyValue, type Recipe } from "../calls.js";
import { CallEnvironment, isSetting, within } from "../environment/environment.js";
import type { Simulation } from "../options.js";
import { drawArbitrary } from "./arbitraries.js";
import { EarlierCalls } from "./earlier-calls.js";
import type { JsonSchema } from "./json-schema.js";
import { RecordedRandom } from "./recorded-random.js";
import { type DrawContext, drawValue } from "./schema-values.js";
import { CALLER, type Source } from "./sources.js";

/** Ends a generator that asks for a call that has not happened, and a draw for a schema that has no value. */
const NOTHING_YET = Symbol("nothing yet");
const NO_RECIPE: Recipe = { draws: [], links: [], reused: [], isOpen: true };
const NO_LINK = -1;
/** A schema may refuse most draws, as a refinement does. */
const MAX_TRIES = 32;
/** One draw for a schema in so many is undefined. JSON Schema does not tell whether that is allowed. */
const DRAWS_PER_UNDEFINED = 16;

type Drawn = Pick<Call, "input" | "caller" | "recipe">;

/** A mistake in the test, not in the machine. */
export class GeneratorError extends TypeError {}

/** The draw in progress. */
class Drawing {
  readonly links: number[] = [];
  readonly reused: Recipe["reused"][number][] = [];
  shrinks: Recipe["shrinks"];
  isOpen = false;
  isRefused = false;

  constructor(
    readonly now: number,
    readonly planned: Recipe,
  ) {}
}

export class Inputs {
  readonly #earlier: EarlierCalls;
  readonly #random = new RecordedRandom();
  readonly #past: Past;
  readonly #context: DrawContext;
  readonly hasSchemas: boolean;
  #drawing = new Drawing(0, NO_RECIPE);

  constructor(private readonly simulation: Simulation) {
    const { calls, caller } = simulation.sources;
    this.hasSchemas = [...calls.values(), caller].some((source) => source?.schema !== undefined);
    this.#earlier = new EarlierCalls(this.hasSchemas);
    const now = () => {
      this.#drawing.isOpen = true;
      return this.#drawing.now;
    };
    this.#context = { random: this.#random, now, reuse: (fresh, key, fits) => this.#reuse(fresh, key, fits) };
    this.#past = {
      result: (name) => this.#follow("result", name),
      input: (name) => this.#follow("input", name),
      get now() {
        return now();
      },
    };
  }

  /** Offers a call to later ones, unless it threw. */
  completed({ caller, id, input, name, recipe }: Call, outcome: Outcome): void {
    if (!("result" in outcome)) return;
    this.#earlier.add(id, name, "result", outcome.result);
    this.#earlier.add(id, name, "input", input, recipe?.reused);
    this.#earlier.add(id, name, "caller", caller, recipe?.reused);
  }

  /** The call with the input that it has in this run; undefined if a call that it needs has not happened. */
  resolve<Planned extends Call>(call: Planned, now: number): Planned | undefined {
    if (call.recipe?.isOpen !== true) return call;
    const drawn = this.draw(call.name, new Random(call.seed).fork(), now, call.recipe);
    return drawn && { ...call, ...drawn };
  }

  /** Draws before the run. An input that depends on the past stays open. */
  plan(name: string, random: Random, now: number): Drawn {
    const isOpen = this.simulation.sources.calls.get(name)?.schema !== undefined;
    return (isOpen ? undefined : this.draw(name, random, now)) ?? { input: undefined, recipe: NO_RECIPE };
  }

  /**
   * @param random for the choices that the recipe lacks
   * @returns copies, so that a generator may return the same object twice
   * @throws {GeneratorError} also if a generator reads a clock, or any randomness but its own
   */
  draw(name: string, random: Random, now: number, planned = NO_RECIPE): Drawn | undefined {
    const { machine, sources } = this.simulation;
    for (let tries = planned.draws.length === 0 ? MAX_TRIES : 1; tries > 0; tries--) {
      const drawing = new Drawing(now, planned);
      this.#drawing = drawing;
      this.#random.begin(random, planned.draws);
      try {
        const input = this.#drawFrom(sources.calls.get(name) ?? {}, name, machine.inputs?.[name]);
        const caller = sources.caller && this.#drawFrom(sources.caller, CALLER, machine.caller);
        const { isOpen, isRefused, links, reused, shrinks } = drawing;
        // The run itself skips a refused call, and notes the reason.
        if (isRefused && tries > 1) continue;
        return { input, caller, recipe: { draws: this.#random.draws(), links, reused, shrinks, isOpen } };
      } catch (error) {
        if (error !== NOTHING_YET) throw error;
        if (!drawing.isRefused) break;
      }
    }
    return undefined;
  }

  #drawFrom({ generator, schema }: Source, name: string, validator: InputSchema | undefined): unknown {
    if (schema !== undefined && (generator === undefined || this.#random.below(2) === 1))
      return this.#drawForSchema(schema, name, validator as InputSchema);
    const what = name === CALLER ? "caller" : `generate.${name}`;
    const environment = this.#environment(what);
    let value: unknown;
    try {
      value = within(environment, () => this.#generate(generator, name !== CALLER));
    } catch (error) {
      throw error === NOTHING_YET ? error : new GeneratorError(`${what} threw: ${reasonOf(error)}`, { cause: error });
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

  #drawForSchema(schema: JsonSchema, name: string, validator: InputSchema): unknown {
    const { unmet } = this.simulation.coverage;
    const isUndefined = this.#random.below(DRAWS_PER_UNDEFINED) === DRAWS_PER_UNDEFINED - 1;
    // A call need not have a caller.
    if (isUndefined && name === CALLER) return undefined;
    try {
      const value = isUndefined ? undefined : copyValue(drawValue(schema, this.#context));
      // A replay gets no further try.
      if (this.#drawing.planned.draws.length > 0) return value;
      const result = within(this.#environment(name), () => runSchema(validator, value));
      // A draw cannot wait, so an asynchronous schema gets one try.
      if (isPromise(result)) Promise.resolve(result).catch(() => undefined);
      else if (result.issues !== undefined) this.#drawing.isRefused = true;
      return value;
    } catch (error) {
      if (unmet.has(name)) unmet.set(name, reasonOf(error));
      this.#drawing.isRefused = true;
      throw NOTHING_YET;
    }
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
    this.#drawing.isOpen = true;
    return copyValue(value) as NonNullable<unknown>;
  }

  /** A value follows its call while a run is shrunk. If that call is removed, the value stays: it is still a valid input. */
  #reuse<Value>(fresh: Value, key: string, fits: ((value: Value) => boolean) | undefined): Value {
    const { links, planned, reused } = this.#drawing;
    const before = planned.reused[links.length];
    const link = planned.links[links.length];
    const donor = links.findLast((each) => each !== NO_LINK);
    const [series, id = NO_LINK] =
      fits === undefined || link !== undefined
        ? [before && this.#earlier.at(before.path), link]
        : this.#earlier.choose(typeof fresh, key, this.#random.source, donor);
    const value = (series?.of(id) ?? before?.value) as Value;
    const isReused = typeof value === typeof fresh && fits?.(value) === true;
    if (isReused) reused[links.length] = { path: series?.path ?? before?.path ?? "", value };
    links.push(isReused ? id : NO_LINK);
    this.#drawing.isOpen ||= isReused;
    return isReused ? value : fresh;
  }
}
