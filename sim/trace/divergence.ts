/**
 * Finds where two runs diverge: the first step after which something differs between them, either between two traces,
 * or between two cores with the same trace. It compares the digest of all effects and the bytes of every arena.
 *
 * Hashing arenas after every step costs more than the steps themselves. So both runs are first compared at a few
 * points, which brackets the step. Then they are repeated and compared more closely within the bracket, until the
 * bracket is a single step.
 */

import { isInstance } from "../../host/base/realms.js";
import { InvariantViolation } from "../base/violation.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { Replay } from "./replay.js";
import type { Trace } from "./trace.js";

/** The number of points at which two runs are compared in one round of narrowing down the step. */
const MAX_WORDS = 64;

/** One of the two runs that are compared. */
export interface Side {
  readonly trace: Trace;
  readonly core: CoreUnderTest;
}

/** The first step after which two runs differ. */
export interface Divergence {
  /** The step's position in the traces, from 0 on; -1 if they differ before the first step. */
  readonly at: number;
  /** The differences, in words. */
  readonly differences: readonly string[];
}

/**
 * Finds where two runs diverge; null if they are equal to the end of the longer one. Cores with a different layout of
 * the arena, or other constants in it, differ before anything happens; then only effects are compared.
 */
export function findDivergence(one: Side, other: Side): Divergence | null {
  const atOnce = firstDifference(one, other, { from: -1, to: -1, stride: 1, arenas: true });
  const arenas = atOnce === null || one.core.sha256 === other.core.sha256;
  return bisect(one, other, arenas);
}

function bisect(one: Side, other: Side, arenas: boolean): Divergence | null {
  const length = Math.max(one.trace.steps.length, other.trace.steps.length);
  let same = -1;
  let stride = Math.max(1, Math.ceil(length / MAX_WORDS));
  let parted = firstDifference(one, other, { from: -1, to: length - 1, stride, arenas });
  if (parted === null) return null;
  while (stride > 1) {
    same = Math.max(same, parted.at - stride);
    stride = Math.max(1, Math.ceil(stride / MAX_WORDS));
    const closer = firstDifference(one, other, { from: same, to: parted.at, stride, arenas });
    if (closer === null) throw new Error("two runs differ, but not when they are repeated");
    parted = closer;
  }
  return parted;
}

interface Bracket {
  readonly from: number;
  readonly to: number;
  readonly stride: number;
  /** Whether the nodes' arenas are compared, beside the effects. */
  readonly arenas: boolean;
}

/** Does both runs, and compares them at every `stride`th step of a bracket, and at its end. */
function firstDifference(one: Side, other: Side, bracket: Bracket): Divergence | null {
  const first = new Walk(one);
  const second = new Walk(other);
  const found = compare(first, second, bracket);
  first.close();
  second.close();
  return found;
}

function compare(first: Walk, second: Walk, { arenas, from, stride, to }: Bracket): Divergence | null {
  for (let at = -1; at <= to; at++) {
    if (at >= 0) {
      first.step(at);
      second.step(at);
    }
    if (at < from || ((at - from) % stride !== 0 && at !== to)) continue;
    const differences = differencesOf(first.picture(arenas), second.picture(arenas));
    if (differences.length > 0) return { at, differences };
  }
  return null;
}

/** Everything about a run that can be compared with another, as texts by name. */
type Picture = ReadonlyMap<string, string>;

class Walk {
  readonly #side: Side;
  readonly #replay: Replay;
  /** How the run ended, if it did. */
  #end = "";

  constructor(side: Side) {
    this.#side = side;
    this.#replay = new Replay(side.trace, side.core);
  }

  step(at: number): void {
    const step = this.#side.trace.steps[at];
    if (this.#end !== "") return;
    if (step === undefined) {
      this.#end = "its trace ends";
      return;
    }
    try {
      if (!this.#replay.take(step)) this.#end = this.#side.trace.exact ? "the step does not apply" : "";
    } catch (error) {
      if (!(error instanceof InvariantViolation || isInstance(error, WebAssembly.RuntimeError))) throw error;
      this.#end = error instanceof InvariantViolation ? `${error.rule}: ${error.detail}` : error.message;
    }
  }

  close(): void {
    this.#replay.world.close();
  }

  picture(withArenas: boolean): Picture {
    const { digest, nodes } = this.#replay.world;
    const effects = [
      ["all effects so far", digest.hex()],
      ["how it goes on", this.#end],
    ] as const;
    if (!withArenas) return new Map(effects);
    const arenas = nodes.map(
      (node) => [`the arena of ${node.id}`, node.isUp ? node.core.arenaHash() : "down"] as const,
    );
    return new Map([...arenas, ...effects]);
  }
}

function differencesOf(one: Picture, other: Picture): string[] {
  const differing = [...one].filter(([name, value]) => other.get(name) !== value);
  return differing.map(([name, value]) => `${name}: ${value || "on"} and ${other.get(name) || "on"}`);
}
