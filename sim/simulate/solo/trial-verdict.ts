/** Draws the conclusion from the rounds of a trial; see cached-reads.ts. */

import { subjectOf } from "../calls.js";
import { checkAgreement, runnerOf } from "../checks/agreement.js";
import { blameCachedRead, suspectCachedRead } from "../checks/cause.js";
import type { Finding } from "../checks/finding.js";
import type { Read } from "../environment/environment.js";
import { libraryOf, ownerOf } from "../environment/frames.js";
import type { Observation, Prefix } from "./trial-copies.js";

/** The member whose value each round has. */
export const ROUNDS = [1, 2, 3, 1];

const OBSTACLES = {
  marked: "the cache is marked as full before the read",
  waiting: "calls are asynchronous",
  nesting: "a call that interrupts another ends differently",
};

export type Observations = readonly Observation[];
/** By script. */
export type Round = readonly Observations[];

export interface Trial {
  readonly read: Read;
  readonly prefix: Prefix;
  /** Of the innermost copy, which is the first to end the call. Undefined if another trial has interrupted it. */
  first?: Observations | undefined;
  readonly rounds: Round[];
  /** If no copy reaches the read: a round before the value is stored. */
  blank?: Round;
}

export interface Verdict extends Pick<Prefix, "calls"> {
  readonly finding: Finding;
}

/** Fails a read whose value has an effect. */
export function checkRounds({ read, rounds }: Trial): Verdict | undefined {
  const effect = findEffect(rounds[ROUNDS.length - 1] ?? [], rounds);
  return effect && { calls: effect.calls, finding: blameCachedRead(read, effect.finding) };
}

/**
 * Suspects a read if calls end differently before its value is stored.
 * @param playRound runs with the stored value
 */
export async function checkBlank(
  { blank, read }: Trial,
  playRound: () => Promise<Round>,
): Promise<Verdict | undefined> {
  const effect = blank && findEffect(await playRound(), [await playRound(), blank.map(beforeTypeError)]);
  return effect && { calls: effect.calls, finding: suspectCachedRead(read, OBSTACLES.marked) };
}

/**
 * Suspects a read in the user's own code whose trial could not have shown an effect.
 * @param repeated the reads of the call once the cache is full
 */
export function checkConclusive(trial: Trial, repeated: readonly Read[]): Verdict | undefined {
  const { prefix, read } = trial;
  // A function that goes on reading the clock most likely checks an expiry. Members differ in the result of that.
  const mayBeExpiry =
    read.aspect === "clock" &&
    repeated.some((again) => again.aspect === "clock" && ownerOf(again.trace) === ownerOf(read.trace));
  const obstacle = libraryOf(read.trace) === undefined && !mayBeExpiry ? obstacleOf(trial) : undefined;
  return obstacle === undefined ? undefined : { calls: prefix.calls, finding: suspectCachedRead(read, obstacle) };
}

/** Such an error only shows that a setup is half done. */
function beforeTypeError(script: Observations): Observations {
  const at = script.findIndex(({ outcome }) => "error" in outcome && String(outcome.error).startsWith("TypeError"));
  return at < 0 ? script : script.slice(0, at);
}

function obstacleOf({ blank, prefix, read, rounds }: Trial): string | undefined {
  const [first = [], control = []] = [blank ?? rounds[0], rounds.at(-1)];
  // A script without a spare store has not run.
  if (first.some((script) => script.at(-1)?.isLate ?? true)) return OBSTACLES.waiting;
  if (!blank) return first.some((script, at) => compare(script, control[at] ?? [], 1)) ? OBSTACLES.nesting : undefined;
  // A time or an id differs from none. A random number often decides as none does.
  if (read.aspect !== "random" || typeof read.value !== "number") return undefined;
  return prefix.steps === undefined ? OBSTACLES.marked : `the read needs a migrated state, or ${OBSTACLES.marked}`;
}

/** The shortest script in which a round differs from the control, before the first round does. That has the control's value. */
function findEffect(controls: Round, rounds: readonly Round[]): Verdict | undefined {
  const verdicts = controls.flatMap((control, script) => {
    const [noise, ...effects] = rounds.map((round, at) => compare(control, round[script] ?? [], at + 1));
    return effects.flatMap((effect) => (effect && effect.step < (noise?.step ?? control.length) ? effect : []));
  });
  return verdicts.sort((one, other) => one.calls.length - other.calls.length)[0];
}

/** The first difference between member 1 and another. */
export function compare(
  one: Observations,
  other: Observations,
  member: number,
): (Verdict & { step: number }) | undefined {
  const on = (id: number, seen: Observation) => ({ ...seen, runner: runnerOf(id) });
  for (const [step, first] of one.entries()) {
    const [last, second = first] = [first.calls.at(-1), other[step]];
    const finding = checkAgreement(last ? subjectOf(last) : "initial()", on(1, first), on(member, second));
    if (finding !== undefined) return { calls: first.calls, finding, step };
  }
  return undefined;
}
