/**
 * Crashes at every boundary between two effects. A short run is recorded. Then, for every step in which a node emits
 * effects, and for each number of them, the run is repeated up to that step, the node dies after that many effects,
 * faults stop, and the cluster must recover. Every rule is checked all the time.
 *
 * A random crash happens between two flushes, or after a random number of effects (the fault "boundary"). Here, no
 * boundary is left out. The part of the writes in flight that the disk keeps is random for each: usually nothing,
 * otherwise all or a part.
 *
 * A run of S steps costs S * S / 2 steps for each boundary of a step, because each crash starts from the beginning; a
 * step has two or three boundaries. The core's invariants are checked only from the crash on: the recorded run has
 * already checked them before.
 */

import { Random } from "../base/random.js";
import { type Verdict, verdictOf } from "../core-world/checks/verdict.js";
import { WEIGHTS, type Weights } from "../core-world/faults/faults.js";
import { EFFECT_KINDS, type EffectKind } from "../core-world/node/effect-gate.js";
import type { SimulationOptions } from "../core-world/run.js";
import type { Settings } from "../core-world/settings.js";
import type { Step, TraceStep } from "../core-world/step.js";
import type { World } from "../core-world/world.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { V8Core } from "../engines/v8-core.js";
import { recordRun } from "../trace/record.js";
import { Replay } from "../trace/replay.js";
import type { Trace } from "../trace/trace.js";

/** The default weights of the actions, chosen so that much happens in few steps. */
export const DENSE_WEIGHTS: Weights = { ...WEIGHTS, snapshot: 40, time: 90, membership: 8, transfer: 6 };
/** Number of failures after which the search ends, by default. */
const MAX_FAILURES = 8;
/** If a kind of effect occurs in at most this many flushes, none of them is left out. */
const FEW = 8;
/** Exclusive bounds on what a crashing disk keeps: writes in flight, and entries of the next write. */
const MAX_KEPT = 4;
const MAX_TORN = 4;
/** The number of kept writes that stands for all writes in flight. */
const ALL = 1 << 16;

export interface BoundaryOptions extends Omit<SimulationOptions, "liveness" | "tap"> {
  readonly maxFailures?: number;
  /**
   * Tries only the boundaries of every n-th flush, and of the first few with each kind of effect. By default it tries
   * all.
   */
  readonly every?: number;
  /** Called after all boundaries of a step have been tried. */
  readonly onProgress?: (step: number, report: BoundaryReport) => void;
}

/** A boundary after which the cluster broke a rule. */
export interface BoundaryFailure {
  /** The index of the step in the run; the run's length if the run itself broke the rule. */
  readonly step: number;
  /** The node that died, and the number of effects of the step before its death; 0 and 0 if none died. */
  readonly node: number;
  readonly effects: number;
  readonly rule: string;
  readonly detail: string;
  /** The trace that repeats the failure. */
  readonly trace: Trace;
}

export interface BoundaryReport {
  readonly seed: number;
  readonly core: string;
  /** Number of steps of the recorded run. */
  readonly steps: number;
  /** The number of steps in which a node emitted effects and was crashed. */
  flushes: number;
  /** Number of crashes. */
  boundaries: number;
  /**
   * Crashes by the effect before them; "none" if the crash came before the first effect of a step. While nothing
   * fails, all boundaries of a step are tried, or none. So the same number of crashes came right before an effect of
   * each kind.
   */
  readonly behind: Record<EffectKind | "none", number>;
  /** Number of actions in all replays together. */
  actions: number;
  /** The most election timeouts that a cluster needed to recover. */
  slowestRecovery: number;
  readonly failures: BoundaryFailure[];
}

/** Tries all boundaries of a run.
 * @throws {SimulationError} when an option is out of range */
export function tryBoundaries(options: BoundaryOptions): BoundaryReport {
  const { core = new V8Core(), every = 1, maxFailures = MAX_FAILURES, onProgress, ...run } = options;
  const { result, trace } = recordRun({ weights: DENSE_WEIGHTS, ...run, core, liveness: true });
  const report: BoundaryReport = {
    seed: result.seed,
    core: core.sha256,
    steps: trace.steps.length,
    flushes: 0,
    boundaries: 0,
    actions: result.steps,
    slowestRecovery: 0,
    failures: [],
    behind: Object.fromEntries(["none", ...EFFECT_KINDS].map((kind) => [kind, 0])) as BoundaryReport["behind"],
  };
  if (result.rule !== null) {
    const detail = result.violation ?? result.explanation ?? "";
    report.failures.push({ step: trace.steps.length, node: 0, effects: 0, rule: result.rule, detail, trace });
    return report;
  }
  const search = new Search(trace, core, report);
  for (const flush of pick(flushesOf(trace, core), every)) {
    report.flushes++;
    for (let count = 0; count <= flush.effects && report.failures.length < maxFailures; count++) {
      search.dieAt(flush, count);
    }
    if (report.failures.length >= maxFailures) break;
    onProgress?.(flush.step, report);
  }
  return report;
}

/** A step of a run in which a node emits effects. */
interface Flush {
  readonly step: number;
  readonly node: number;
  readonly effects: number;
  /** The distinct kinds of the effects. */
  readonly kinds: readonly EffectKind[];
}

/** Chooses every n-th flush, and those with rare kinds of effects. */
function pick(flushes: readonly Flush[], every: number): Flush[] {
  const picked = new Map<EffectKind, number>();
  return flushes.filter(({ kinds }, i) => {
    const isPicked = i % every === 0 || kinds.some((kind) => (picked.get(kind) ?? 0) < FEW);
    if (isPicked) for (const kind of kinds) picked.set(kind, (picked.get(kind) ?? 0) + 1);
    return isPicked;
  });
}

/** Repeats a run and counts the effects of its steps; at most one node emits effects in each. */
function flushesOf({ settings, steps }: Trace, core: CoreUnderTest): Flush[] {
  const replay = new Replay({ settings: unasked(settings) }, core);
  const { nodes } = replay.world;
  const flushes: Flush[] = [];
  let before = nodes.map(({ gate }) => ({ ...gate.passed }));
  for (const [step, one] of steps.entries()) {
    replay.take(one);
    const now = nodes.map(({ gate }) => ({ ...gate.passed }));
    for (const [i, { id }] of nodes.entries()) {
      const counts = EFFECT_KINDS.map((kind) => (now[i]?.[kind] ?? 0) - (before[i]?.[kind] ?? 0));
      const effects = counts.reduce((sum, count) => sum + count, 0);
      const kinds = EFFECT_KINDS.filter((_, kind) => counts[kind] !== 0);
      if (effects > 0) flushes.push({ step, node: id, effects, kinds });
    }
    before = now;
  }
  replay.world.close();
  return flushes;
}

/** Settings of a run that does not check the core's invariants, because the recorded run has. */
function unasked(settings: Settings): Settings {
  return { ...settings, askInvariants: false };
}

class Search {
  readonly #random: Random;

  constructor(
    readonly trace: Trace,
    readonly core: CoreUnderTest,
    readonly report: BoundaryReport,
  ) {
    this.#random = new Random(trace.settings.seed);
  }

  /** Lets a node die after a number of effects of a step, and checks that the cluster recovers. */
  dieAt({ node, step }: Flush, effects: number): void {
    const { core, report, trace } = this;
    const death: Step = { do: "BOUNDARY", node, effects, ...this.#drawKept() };
    const replay = new Replay({ settings: unasked(trace.settings) }, core);
    const { world } = replay;
    const { before, verdict } = verdictOf(replay.run, trace.settings, () => {
      for (let i = 0; i < step; i++) replay.take(this.#stepAt(i));
      world.askInvariants = trace.settings.askInvariants;
      replay.take({ step: death, hold: false });
      replay.take(this.#stepAt(step));
    });
    this.#count(world, node, effects);
    report.actions += world.steps;
    report.slowestRecovery = Math.max(report.slowestRecovery, verdict.recovery?.timeouts ?? 0);
    if (verdict.rule !== null) this.#fail({ step, node, effects }, verdict.rule, verdict, before.digest, death);
  }

  #drawKept(): { readonly keep: number; readonly torn: number } {
    const random = this.#random;
    const torn = random.below(MAX_TORN + 1);
    if (random.oneIn(2)) return { keep: 0, torn: 0 };
    return { keep: random.oneIn(2) ? ALL : random.below(MAX_KEPT), torn };
  }

  #stepAt(i: number): TraceStep {
    const step = this.trace.steps[i];
    if (step === undefined) throw new RangeError(`the run has no step ${i}`);
    return step;
  }

  #count(world: World, node: number, effects: number): void {
    const { report } = this;
    const { gate } = world.node(node);
    report.boundaries++;
    report.behind[gate.last ?? "none"]++;
    if (effects > 0 && gate.last === null) throw new Error(`node ${node} let out no effect, and had ${effects}`);
  }

  #fail(at: Omit<Flush, "kinds">, rule: string, verdict: Verdict, digest: string, death: Step): void {
    const { report, trace } = this;
    const steps = [...trace.steps.slice(0, at.step), { step: death, hold: false }, this.#stepAt(at.step)];
    const detail = verdict.violation ?? verdict.explanation ?? "";
    report.failures.push({ ...at, rule, detail, trace: { ...trace, digest, rule, steps } });
  }
}
