/**
 * Makes a trace of the host world that breaks a rule as short as possible. First it cuts off the time after the
 * violation, then it removes whole kinds of faults and all faults of a node. Then comes delta debugging of the faults,
 * and chaos injects its faults earlier.
 */

import { type CoreModule, shippedCore } from "../../host/core/module.js";
import { DeltaDebugging, runSearchAsync, type Search, type Shrunk } from "../base/delta-debugging.js";
import { TraceError } from "../trace/json-lines.js";
import type { Injection } from "./kernel/script.js";
import { replayHostTrace } from "./replay.js";
import type { HostCode } from "./settings.js";
import type { HostTrace } from "./trace.js";

/** The default budget for shrinking, in events of all replays together: some minutes. */
const MAX_EVENTS = 5_000_000;
/** The cost of a replay in addition to its events, in events. */
const REPLAY_COST = 200;
/** The fractions of a run's time after which the shrinker tries to stop the faults. */
const PARTS = [0, 1 / 16, 1 / 8, 1 / 4, 1 / 2, 3 / 4];
/** The fractions of a run's time into which the shrinker tries to compress its faults. */
const HASTES = [1 / 8, 1 / 2];
const MIN_TIME = 100_000;
/** The longest trace in which all pairs of faults are tried for removal. */
const MAX_PAIRED = 24;

export interface HostShrinkOptions extends HostCode {
  /** The number of events that all replays together may use. */
  readonly maxEvents?: number;
  /** Receives the number of remaining faults. */
  readonly onProgress?: (faults: number, replays: number) => void;
}

/**
 * Shrinks a trace that breaks a rule on a core.
 * @throws {TraceError} if it breaks none there
 */
export async function shrinkHostTrace(
  trace: HostTrace,
  core: CoreModule = shippedCore(),
  { maxEvents = MAX_EVENTS, onProgress, ...code }: HostShrinkOptions = {},
): Promise<Shrunk<HostTrace>> {
  const replay = (candidate: HostTrace) => replayHostTrace(candidate, core, code);
  // From now on, a run ends with the violation.
  const { trace: start } = await replay(trace);
  if (start.rule === null) throw new TraceError("the trace breaks no rule with this core: there is nothing to shrink");
  const shrinker = new Shrinker(start, { maxCost: maxEvents, maxPaired: MAX_PAIRED, onProgress });
  await runSearchAsync(shrinker.search(), async (candidate) => {
    const { result, trace: taken } = await replay(candidate);
    return { trace: taken, cost: result.steps + REPLAY_COST };
  });
  return shrinker.result;
}

class Shrinker extends DeltaDebugging<HostTrace, Injection> {
  *search(): Search<HostTrace> {
    yield* this.#cutTail();
    yield* this.#leaveOutKinds();
    do yield* this.leaveOutPieces();
    while (
      !this.isSpent &&
      ((yield* this.#cutTail()) ||
        (yield* this.#hasten()) ||
        (yield* this.leaveOutNeedless()) ||
        (yield* this.leaveOutPairs()))
    );
  }

  protected partsOf({ injections }: HostTrace): readonly Injection[] {
    return injections;
  }

  protected withParts(injections: readonly Injection[]): HostTrace {
    return { ...this.trace, injections };
  }

  /** Makes faults stop earlier. Returns whether that made the time shorter. */
  *#cutTail(): Search<HostTrace, boolean> {
    const { end } = this.trace;
    for (const part of PARTS) {
      const at = Math.floor(end.at * part);
      const sooner = this.withParts(this.trace.injections.filter((one) => one.at <= at));
      if (yield* this.accepts({ ...sooner, end: { steps: 0, at } })) return this.trace.end.at < end.at;
    }
    return false;
  }

  /** Makes all faults of chaos come earlier, because with few faults left, much happens in between. Returns whether it
   * did. */
  *#hasten(): Search<HostTrace, boolean> {
    const { end, injections } = this.trace;
    if (end.at < MIN_TIME) return false;
    for (const part of HASTES) {
      const sooner = (at: number) => Math.floor(at * part);
      const hastened = this.withParts(injections.map((one) => ({ ...one, at: sooner(one.at) })));
      if (yield* this.accepts({ ...hastened, end: { steps: 0, at: sooner(end.at) } })) {
        return this.trace.end.at < end.at;
      }
    }
    return false;
  }

  /** Removes all faults of a kind, and all faults of a node. */
  *#leaveOutKinds(): Search<HostTrace> {
    for (const kind of new Set(this.trace.injections.map(({ fault }) => fault))) {
      yield* this.leaveOut(({ fault }) => fault !== kind);
    }
    for (const id of new Set(this.trace.injections.map(({ node }) => node))) {
      yield* this.leaveOut(({ node, to }) => node !== id && to !== id);
    }
  }
}
