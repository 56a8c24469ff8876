/** The weighted choice of a run's actions, with a count of the draws that led to an action. */

import type { Random } from "../../base/random.js";
import { type Draw, type Fault, neededFor, SESSION_DRAWS, WEIGHTS, type Weights } from "../faults/faults.js";

/** Number of actions, by draw. */
export type DrawCounts = Record<Draw, number>;

/** Carries out a draw; false if it does not apply now. */
export type Act = () => boolean;

export interface Choice {
  readonly draw: Draw;
  readonly weight: number;
  readonly act: Act;
  /** How often this kind of draw led to an action. */
  taken: number;
}

/** The features of the run. */
export interface ChoiceOptions {
  readonly faults: readonly Fault[];
  readonly weights: Weights;
  /** Whether there are clients with sessions. */
  readonly sessions: boolean;
}

export class WeightedChoice {
  /** The choice for each kind of draw, including those that this run does not have. */
  readonly all: Readonly<Record<Draw, Choice>>;
  readonly #choices: readonly Choice[];
  readonly #total: number;

  constructor({ faults, sessions, weights }: ChoiceOptions, acts: Readonly<Record<Draw, Act>>) {
    const isLeftOut = (draw: Draw) => {
      const fault = neededFor(draw);
      if (fault !== undefined && !faults.includes(fault)) return true;
      return !sessions && SESSION_DRAWS.includes(draw);
    };
    const draws = Object.keys(WEIGHTS) as Draw[];
    const choices = draws.map((draw): Choice => ({ draw, weight: weights[draw], act: acts[draw], taken: 0 }));
    this.all = Object.fromEntries(choices.map((choice) => [choice.draw, choice])) as Record<Draw, Choice>;
    this.#choices = choices.filter(({ draw }) => !isLeftOut(draw));
    this.#total = this.#choices.reduce((sum, { weight }) => sum + weight, 0);
  }

  get counts(): DrawCounts {
    return Object.fromEntries(Object.values(this.all).map(({ draw, taken }) => [draw, taken])) as DrawCounts;
  }

  draw(random: Random): Choice {
    let rest = random.below(this.#total);
    for (const choice of this.#choices) {
      rest -= choice.weight;
      if (rest < 0) return choice;
    }
    throw new Error("the weights do not add up");
  }
}
