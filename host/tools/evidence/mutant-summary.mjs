/** The readable part of a report on mutants. The table with a row for each mutant stays in build/evidence/. */

import { tableOfFailures } from "./first-pass.mjs";

/** @import { Figures, Outcome } from "../../../sim/mutants/report.js" */

const ABOUT =
  "A *mutant* is a copy of the source code with one rule removed on purpose. It is *caught* if a check fails on it. " +
  "[The checks](../internals/testing.md#mutants) run in turn, so each one sees only the mutants that no earlier " +
  "check has caught.";
const LIMITS =
  "This shows that the checks work, but not how many unknown bugs they would find: most mutants were written " +
  "together with the check that catches them. Mutants that were added after the commit above are not covered. " +
  "The command below lists each mutant with the check that caught it.";
const HEAD = ["| check | mutants tried | caught | median time to catch | longest |", "|---|---|---|---|---|"];
/** Descriptions of the checks whose names do not explain them. */
const NAMES = new Map([
  ["world", "the simulator of hosts"],
  ["simulator", "the simulator of the core"],
  ["contract", "the scripted scenarios in `tests/contract`"],
  ["tests", "the test files that the mutant names"],
]);

/** @param {number} ms */
const seconds = (ms) => `${(ms / 1000).toFixed(1)} s`;

/**
 * @param {Figures & { outcomes: readonly Outcome[] }} result the output of `npm run mutants -- --json`
 */
export function summarizeMutants({ caught, checks, mutants, outcomes }) {
  const rows = checks.map(
    ({ asked, caught, check, longestMs, medianMs }) =>
      `| ${NAMES.get(check) ?? check} | ${asked} | ${caught} | ${seconds(medianMs)} | ${seconds(longestMs)} |`,
  );
  const survivors = outcomes.filter(({ caughtBy }) => caughtBy === null);
  const paragraphs = [
    `**${caught} of ${mutants} mutants were caught.**`,
    tableOfFailures(
      "mutant",
      survivors.map(({ name, rule }) => [`\`${name}\``, `No check noticed the loss of this rule: ${rule}`]),
    ),
    ABOUT,
    [...HEAD, ...rows].join("\n"),
    LIMITS,
  ];
  return paragraphs.filter((paragraph) => paragraph !== "").join("\n\n");
}
