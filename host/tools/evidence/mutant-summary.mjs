/** The readable part of a report on mutants. The table with a row for each mutant stays in build/evidence/. */

const LIMITS =
  "Each mutant removes one rule that we know of, and most were written together with the check that catches them. So " +
  "this shows that the checks work, and not how many unknown bugs they would find. Mutants that were added after " +
  "that commit are not covered. The command below prints each mutant with the check that caught it.";

/**
 * @param {string} output that of host/tools/mutants.mjs: a table, an empty line, the total, and a line for each check
 */
export function summarizeMutants(output) {
  const [total, ...checks] = (output.trim().split("\n\n").at(-1) ?? "").split("\n");
  const survivors = checks.some((line) => line.startsWith("survivors")) ? "" : " None survived.";
  return [`Mutants: ${total}.${survivors}`, checks.map((line) => `- ${line}`).join("\n"), LIMITS].join("\n\n");
}
