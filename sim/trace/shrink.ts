/**
 * Makes a trace that breaks a rule as short as possible, by delta debugging of its steps. First it removes whole kinds
 * of steps and whole nodes, because most faults of a run have nothing to do with the broken rule. Afterwards it
 * simplifies steps, and removes a few at random.
 */

import {
  DeltaDebugging,
  type Outcome,
  runSearch,
  type Search,
  type Shrunk as ShrunkTrace,
} from "../base/delta-debugging.js";
import { Random } from "../base/random.js";
import { nodesOf } from "../core-world/settings.js";
import type { TraceStep } from "../core-world/step.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { TraceError } from "./json-lines.js";
import { rerecord } from "./record.js";
import type { Trace } from "./trace.js";

/** The default budget for shrinking, in actions of all replays together: about a minute. */
const MAX_ACTIONS = 6_000_000;

/** The cost of a replay in addition to its actions, in actions. */
const REPLAY_COST = 200;
/** The shortest election jitter that a plan allows, in ms. */
const MIN_JITTER = 1;
/** The name of the rule that an endless flush breaks. */
const ENDLESS = "termination";
const ENDLESS_COST = 100_000;
/** How many times the shrinker tries to remove a few random steps. */
const TRIES = 600;
const MAX_AT_RANDOM = 8;
/** The longest trace in which all pairs of steps are tried for removal. */
const MAX_PAIRED = 120;

export type Shrunk = ShrunkTrace<Trace>;

export interface ShrinkOptions {
  /** The number of actions that all replays together may use. */
  readonly maxActions?: number;
  /** Receives the number of remaining steps. */
  readonly onProgress?: (steps: number, replays: number) => void;
}

/**
 * Shrinks a trace that breaks a rule on a core.
 * @throws {TraceError} if it breaks none there
 */
export function shrinkTrace(trace: Trace, core: CoreUnderTest, options: ShrinkOptions = {}): Shrunk {
  const { trace: start } = rerecord(trace, core);
  if (start.rule === null) throw new TraceError("the trace breaks no rule with this core: there is nothing to shrink");
  const shrinker = new Shrinker(start, options);
  runSearch(shrinker.search(), (candidate) => replay(candidate, core));
  return shrinker.result;
}

function replay(candidate: Trace, core: CoreUnderTest): Outcome<Trace> {
  const { replayed, trace } = rerecord(candidate, core);
  return { trace, cost: replayed.world.steps + (trace.rule === ENDLESS ? ENDLESS_COST : REPLAY_COST) };
}

class Shrinker extends DeltaDebugging<Trace, TraceStep> {
  readonly #random = new Random(0);

  constructor(start: Trace, { maxActions: maxCost = MAX_ACTIONS, onProgress }: ShrinkOptions) {
    super(start, { maxCost, maxPaired: MAX_PAIRED, onProgress });
  }

  *search(): Search<Trace> {
    yield* this.#straighten();
    yield* this.#leaveOutKinds();
    // A simplification may make other steps unnecessary.
    do yield* this.leaveOutPieces();
    while (
      !this.isSpent &&
      ((yield* this.#simplify()) ||
        (yield* this.leaveOutNeedless()) ||
        (yield* this.leaveOutPairs()) ||
        (yield* this.#leaveOutSome()))
    );
  }

  protected partsOf({ steps }: Trace): readonly TraceStep[] {
    return steps;
  }

  protected withParts(steps: readonly TraceStep[]): Trace {
    return { ...this.trace, steps };
  }

  /** Removes chance from timers, so that removing steps does not change when the remaining timers fire. */
  *#straighten(): Search<Trace> {
    const { settings } = this.trace;
    const capacity = { ...settings.capacity, electionJitter: MIN_JITTER };
    yield* this.accepts({ ...this.trace, settings: { ...settings, capacity } });
  }

  /** Removes all steps of a kind, and everything that happens to a node. */
  *#leaveOutKinds(): Search<Trace> {
    for (const name of new Set(this.trace.steps.map(({ step }) => step.do))) {
      yield* this.leaveOut(({ step }) => step.do !== name);
    }
    for (let id = nodesOf(this.trace.settings); id > 0; id--) yield* this.leaveOut(({ step }) => !concerns(step, id));
  }

  /** Removes a few random steps. Returns whether that made the trace shorter. */
  *#leaveOutSome(): Search<Trace, boolean> {
    const { length } = this;
    for (let i = 0; i < TRIES && !this.isSpent; i++) {
      const drawn = new Set<number>();
      const count = 2 + this.#random.below(MAX_AT_RANDOM - 1);
      while (drawn.size < Math.min(count, length)) drawn.add(this.#random.below(length));
      if (yield* this.leaveOut((_, at) => !drawn.has(at))) return true;
    }
    return false;
  }

  /** Simplifies single steps. Returns whether that made the trace shorter. */
  *#simplify(): Search<Trace, boolean> {
    const { length } = this;
    for (let at = 0; at < this.length && !this.isSpent; at++) {
      const { steps } = this.trace;
      const one = steps[at];
      const simple = one === undefined ? null : simpler(one);
      if (simple !== null) yield* this.accepts(this.withParts(steps.with(at, simple)));
    }
    return this.length < length;
  }
}

/** Bytes of the shortest command of a client. */
const SHORTEST = 8;
/** A number that no message has, so that a step finds its message by its position among those of its kind. */
const FIRST_OF_KIND = 0;

/** A simpler step: messages do not overtake each other, commands are short, crashes lose everything, flushes follow. */
function simpler({ hold, step }: TraceStep): TraceStep | null {
  if ("at" in step && step.at > 0) return { hold, step: { ...step, nth: FIRST_OF_KIND, at: 0 } };
  if (step.do === "PROPOSE" && step.length > SHORTEST) return { hold: false, step: { ...step, length: SHORTEST } };
  if ("keep" in step && step.keep + step.torn > 0) return { hold, step: { ...step, keep: 0, torn: 0 } };
  return hold ? { hold: false, step } : null;
}

function concerns(step: TraceStep["step"], id: number): boolean {
  if ("node" in step) return step.node === id;
  return "from" in step && (step.from === id || step.to === id);
}
