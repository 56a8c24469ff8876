/**
 * Faults of the core's simulator as written on a command line, and how their factors change how often each is drawn.
 */

import { type FaultMix, type FaultWords, formatFaultList, parseFaultList } from "../../base/fault-list.js";
import { FAULT_DRAWS, FAULTS, type Fault, USUAL_FAULTS, type Weights } from "./faults.js";

const isDrawn = (fault: Fault) => FAULT_DRAWS.some((draw) => draw === fault);

const WORDS: FaultWords<Fault> = {
  faults: FAULTS,
  sets: { none: [], usual: USUAL_FAULTS, all: FAULTS },
  unknown: (name) => `there is no fault "${name}": choose among ${FAULTS.join(", ")}`,
  // Faults that are not drawn themselves come with whatever is drawn.
  rateless: FAULTS.filter((fault) => !isDrawn(fault)),
};

/** Weights are integers. If a factor leads to a fraction, all weights are multiplied by this. */
const FINER = 1000;

/**
 * Reads a list of faults: names separated by commas, each with an optional factor; or "all", "usual", "none".
 * @throws {FaultListError} that says what is wrong in the list
 * @example
 * const mix = parseFaultMix("usual,drop:10");
 */
export function parseFaultMix(list: string): FaultMix<Fault> {
  return parseFaultList(list, WORDS);
}

/**
 * Formats a mix of faults as the list that `parseFaultMix` reads.
 * @example
 * console.log(formatFaultMix(parseFaultMix("drop:10,crash")));
 */
export function formatFaultMix(mix: FaultMix<Fault>): string {
  return formatFaultList(mix, WORDS);
}

/**
 * How often each action is drawn in a run with a mix.
 * @param weights the weights without any factor
 * @example
 * const weights = weightsOf(parseFaultMix("usual,drop:10"), settle({ seed: 1, steps: 1000 }).settings.weights);
 */
export function weightsOf(mix: FaultMix<Fault>, weights: Weights): Weights {
  const factorOf = (draw: string) => mix.get(draw as Fault) ?? 1;
  const products = Object.entries(weights).map(([draw, weight]) => [draw, weight * factorOf(draw)] as const);
  const times = products.every(([, product]) => Number.isInteger(product)) ? 1 : FINER;
  const whole = (product: number) => (product === 0 ? 0 : Math.max(1, Math.round(product * times)));
  return Object.fromEntries(products.map(([draw, product]) => [draw, whole(product)])) as Weights;
}
