/** A call of a command or a query, as solo runs and cluster runs both have it. */

import { copyData } from "../../host/machine/codec.js";
import type { CommandContext } from "../../host/machine/machine.js";
import { Pin, type RandomSource } from "../../host/machine/pin.js";
import { NEWEST_CLUSTER_VERSION, rulesOf } from "../../host/replica/state/cluster-version.js";
import type { Outcome } from "../../host/replica/state/outcome.js";
import { Random } from "../base/random.js";

/** How a generator made an input. Shrinking edits this and asks the generator again, so it gets only inputs that the generator can make. */
export interface Recipe {
  /** The generator's random choices. */
  readonly draws: readonly number[];
  /** The ids of the earlier calls whose results or inputs the generator has used. */
  readonly links: readonly number[];
  /** For each link of a schema's input: the value taken, and its path in the earlier call ("": the initial state). */
  readonly reused: readonly ({ readonly path: string; readonly value: unknown } | undefined)[];
  /** Set for a fast-check arbitrary: the simpler values that shrinking has taken, and how many it now offers. */
  readonly shrinks?: { readonly path: readonly number[]; readonly offered: number } | undefined;
  /** Whether the input must be made again when the call runs: it depends on the past, or the recipe was edited. */
  readonly isOpen: boolean;
}

export interface Arguments {
  readonly input: unknown;
  readonly caller?: unknown;
}

/** A call of a command or a query in a run. Its arguments are those before the machine's schemas have seen them. */
export interface Call extends Arguments {
  readonly kind: "command" | "query";
  /** The call's id, which is unique in a run. */
  readonly id: number;
  readonly name: string;
  /** The 32-bit seed of `context.random()`, so that the call draws the same numbers when others are removed. */
  readonly seed: number;
  /** How a generator made the input; undefined for the calls of timers, programs and examples. */
  readonly recipe?: Recipe | undefined;
  /** Whether a timer in the machine's `due` has asked for the call. */
  readonly isTimer?: boolean;
  /** Whether an example expects a schema to refuse the call. */
  readonly invalid?: boolean | undefined;
}

/** The name under which the generator of callers is listed among those of commands and queries. */
export const CALLER = "the caller";

/** The deepest value that is copied directly. A deeper one goes through the codec, which also refuses a cycle. */
const MAX_QUICK_DEPTH = 12;
const NOT_QUICK = Symbol("needs the codec");

/** Names a call in a message, such as `command "push"`. */
export function subjectOf({ kind, name }: Pick<Call, "kind" | "name">): string {
  return `${kind} "${name}"`;
}

/** The advice, for a message, on how to give a call a generator. */
export function adviceFor(name: string): string {
  if (name === CALLER) return "Add the option { caller: (random) => … }";
  return `Add the options { generate: { ${name}: (random) => … }, fromSchemas: true }`;
}

/** Makes `context.random` for a call. The generator is created at the first draw, as most commands draw nothing. */
export function lazyRandom(seed: number, onFirstDraw?: () => void): () => number {
  let random: Random | undefined;
  return () => {
    if (random === undefined) onFirstDraw?.();
    random ??= new Random(seed);
    return random.float();
  };
}

/** The pin of a command, of `initial` or of a migration. It depends on no cluster, so that solo runs can repeat it. */
export class SimulatedPin extends Pin {
  constructor(
    { index, now, seed }: { readonly index: number; readonly now: number; readonly seed: number },
    private readonly onDraw?: () => void,
  ) {
    super("simulate", { index, seedLow: seed, seedHigh: 0, time: now }, rulesOf(NEWEST_CLUSTER_VERSION));
  }

  override bytes(source: RandomSource, length: number): Uint8Array {
    this.onDraw?.();
    return super.bytes(source, length);
  }
}

/** The context of a command. `random` is apart from the pin, as in a replica. */
export function contextWith(pin: Pin, index: number, now: number, random: () => number): CommandContext {
  return { index, now, random, uuid: () => pin.uuid("context.uuid") };
}

export function resultOf(outcome: Outcome): unknown {
  return "result" in outcome ? outcome.result : undefined;
}

/** Whether a call has thrown, or a command has returned one of the usual refusals. Nobody gets the result of a timer. */
export function isRefusal({ isTimer, kind }: Call, outcome: Outcome): boolean {
  if ("error" in outcome) return true;
  if (kind === "query" || isTimer === true) return false;
  if (typeof outcome.result !== "object" || outcome.result === null) return outcome.result === false;
  const { error, ok, success } = outcome.result as Record<string, unknown>;
  return ok === false || success === false || (Boolean(error) && Object.keys(outcome.result).length === 1);
}

/**
 * Copies an input or a result. The usual shapes skip the codec, which would take most of a solo run's time.
 * @throws {DataError}
 */
export function copyValue(value: unknown, subject = "", root = "input"): unknown {
  try {
    return quickCopy(value, MAX_QUICK_DEPTH);
  } catch {
    return copyData(value, subject, root);
  }
}

function quickCopy(value: unknown, depth: number): unknown {
  if (typeof value === "function" || typeof value === "symbol" || depth === 0) throw NOT_QUICK;
  if (typeof value !== "object" || value === null) return value;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Array.prototype) return (value as unknown[]).map((item) => quickCopy(item, depth - 1));
  if (prototype === Date.prototype) return new Date((value as Date).getTime());
  if (prototype !== Object.prototype) throw NOT_QUICK;
  const copy: Record<string, unknown> = { ...value };
  for (const key in copy) {
    const item = copy[key];
    if (typeof item !== "string" && typeof item !== "number") copy[key] = quickCopy(item, depth - 1);
  }
  return copy;
}
