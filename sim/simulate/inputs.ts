/** Draws the inputs of one run from the user's generators: functions, or arbitraries of fast-check. */

import { reasonOf } from "../../host/base/fs-errors.js";
import type { Outcome } from "../../host/replica/state/outcome.js";
import { Random } from "../base/random.js";
import type { Past } from "./api.js";
import { drawArbitrary } from "./arbitraries.js";
import { type Call, copyValue, type Recipe } from "./calls.js";
import { CallEnvironment, isSetting, within } from "./environment/environment.js";
import type { Simulation } from "./options.js";
import { RecordedRandom } from "./recorded-random.js";

/** A link goes to one of so many latest calls. Old ids must come up, but recent ones are more often still valid. */
const REACHES = [1, 2, 4, 8, Number.POSITIVE_INFINITY];
/** Ends a generator that asks for a call that has not happened. */
const NOTHING_YET = Symbol("nothing yet");
const NO_RECIPE: Recipe = { draws: [], links: [], isOpen: true };

/** The values of earlier calls of one name, in the order of the calls. */
interface Values {
  readonly ids: number[];
  readonly values: unknown[];
}

/** A mistake in the test, not in the machine. */
export class GeneratorError extends TypeError {}

export class Inputs {
  readonly #earlier = new Map<string, Record<"input" | "result", Values>>();
  readonly #random = new RecordedRandom();
  readonly #past: Past;
  /** The draw in progress. */
  #drawing = { now: 0, recipe: NO_RECIPE, links: NO_RECIPE.links, isOpen: false };

  constructor(private readonly simulation: Simulation) {
    const { commands, queries } = simulation.machine;
    for (const name of Object.keys({ ...commands, ...queries }))
      this.#earlier.set(name, { input: { ids: [], values: [] }, result: { ids: [], values: [] } });
    const now = () => {
      this.#drawing.isOpen = true;
      return this.#drawing.now;
    };
    this.#past = {
      result: (name) => this.#follow("result", name),
      input: (name) => this.#follow("input", name),
      get now() {
        return now();
      },
    };
  }

  /** Offers a call to later generators, unless it threw. */
  completed({ id, input, name }: Call, outcome: Outcome): void {
    const earlier = this.#earlier.get(name);
    if (earlier === undefined || !("result" in outcome)) return;
    keep(earlier.input, id, input);
    keep(earlier.result, id, outcome.result);
  }

  /** The call with the input that it has in this run; undefined if a call that it needs has not happened. */
  resolve<Planned extends Call>(call: Planned, now: number): Planned | undefined {
    if (call.recipe?.isOpen !== true) return call;
    const drawn = this.draw(call.name, new Random(call.seed).fork(), now, call.recipe);
    return drawn && { ...call, ...drawn };
  }

  /** Draws before the run. An input that depends on the past stays open. */
  plan(name: string, random: Random, now: number): Pick<Call, "input" | "recipe"> {
    return this.draw(name, random, now) ?? { input: undefined, recipe: NO_RECIPE };
  }

  /**
   * @param random for the choices that the recipe lacks
   * @returns a copy of the input, so that a generator may return the same object twice
   * @throws {GeneratorError} also if the generator reads a clock, or any randomness but its own
   */
  draw(name: string, random: Random, now: number, recipe = NO_RECIPE): Pick<Call, "input" | "recipe"> | undefined {
    const generator = this.simulation.generate[name];
    const caller = `generate.${name}`;
    const environment = new CallEnvironment(this.simulation, { member: 1, caller, now, seed: 0 });
    this.#random.begin(random, recipe.draws);
    this.#drawing = { now, recipe, links: NO_RECIPE.links, isOpen: false };
    let input: unknown;
    let shrinks: Recipe["shrinks"];
    try {
      within(environment, () => {
        if (typeof generator === "function") input = generator(this.#random, this.#past);
        else if (generator !== undefined) {
          const { simpler, value } = drawArbitrary(generator, this.#random, recipe.shrinks?.path);
          input = value;
          shrinks = { path: recipe.shrinks?.path ?? [], offered: simpler };
        }
      });
    } catch (error) {
      if (error === NOTHING_YET) return undefined;
      throw new GeneratorError(`${caller} threw: ${reasonOf(error)}`, { cause: error });
    }
    const read = environment.reads.find(({ aspect }) => !isSetting(aspect));
    if (read !== undefined) {
      throw new GeneratorError(
        `${caller} reads ${read.source}, so the same seed would give another run: use its arguments, as in ` +
          "(random, past) => past.now + random.below(1000)",
      );
    }
    const { isOpen, links } = this.#drawing;
    try {
      return { input: copyValue(input, caller), recipe: { draws: this.#random.draws(), links, shrinks, isOpen } };
    } catch (error) {
      throw new GeneratorError(reasonOf(error), { cause: error });
    }
  }

  #follow(part: "input" | "result", name: string): NonNullable<unknown> {
    const earlier = this.#earlier.get(name)?.[part];
    if (earlier === undefined)
      throw new TypeError(`past.${part}("${name}") names no call: there are ${[...this.#earlier.keys()].join(", ")}`);
    const { ids, values } = earlier;
    const { links, recipe } = this.#drawing;
    const { source } = this.#random;
    const link = recipe.links[links.length];
    const at =
      link === undefined
        ? ids.length - 1 - source.below(Math.min(ids.length, source.pick(REACHES)))
        : ids.lastIndexOf(link);
    if (at < 0) throw NOTHING_YET;
    this.#drawing.links = [...links, ids[at] as number];
    this.#drawing.isOpen = true;
    return copyValue(values[at]) as NonNullable<unknown>;
  }
}

function keep({ ids, values }: Values, id: number, value: unknown): void {
  if (value === undefined || value === null) return;
  ids.push(id);
  values.push(value);
}
