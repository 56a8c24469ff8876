/** Recognises members whose states differ because of a skip. faulty-code/skip-agreement.ts explains the verdicts. */

import type { ProgramStatus } from "../cluster/peer-status.js";
import type { ProgramContext } from "../context.js";
import type { SkipVerdict } from "../state/interpreter.js";
import { findInSlots, SKIPPED } from "../state/outcome-journal.js";
import { entryIn } from "../state/skip-rules.js";

/**
 * Whether one of this member and a peer skips a command that the other has finished. Their states differ then, and
 * only the operator may choose between them.
 */
export function disputesSkip({ interpreter }: ProgramContext, status: ProgramStatus): boolean {
  const { code, skipped = {}, skipVerdicts = {} } = status;
  const hasApplied = (index: number, seedLow: number) =>
    interpreter.hasOutcome({ seedLow }, index) && !interpreter.skips.has({ seedLow }, index);
  const isSkippedOnlyHere = (index: number, seedLow: number) =>
    interpreter.journal.find({ seedLow }, index) === SKIPPED && index <= (code?.index ?? 0) && !(index in skipped);
  return (
    Object.entries(skipped).some(([index, seed]) => hasApplied(Number(index), seed)) ||
    Object.entries(interpreter.skips.all ?? {}).some(([index, seed]) => isSkippedOnlyHere(Number(index), seed)) ||
    Object.entries(skipVerdicts).some(([key, theirs]) =>
      verdictsContradict(interpreter.verdictOn(...(entryIn(key) ?? [0, 0])), theirs),
    )
  );
}

/** Whether a peer's slots, from the index `first` on, show that it has run a command which this member will skip. */
export function foretellsDispute(
  { interpreter }: ProgramContext,
  { skipped = {} }: ProgramStatus,
  first: number,
  slots: Uint8Array,
): boolean {
  return Object.entries(interpreter.skips.all ?? {}).some(([index, seedLow]) => {
    const checksum = findInSlots(first, slots, { seedLow }, Number(index));
    return checksum !== undefined && checksum !== SKIPPED && !(index in skipped);
  });
}

/** Whether one member has turned a command off at an entry that the other has finished. No digest shows that. */
export function disagreeOnRule(one: ProgramStatus | undefined, other: ProgramStatus | undefined): boolean {
  const verdicts = Object.entries(one?.skipVerdicts ?? {});
  return verdicts.some(([key, verdict]) => verdictsContradict(verdict, other?.skipVerdicts?.[key] ?? "open"));
}

/** Whether one verdict is "off" and the other "finished". */
export function verdictsContradict(one: SkipVerdict, other: SkipVerdict): boolean {
  return one !== "open" && other !== "open" && one !== other;
}
