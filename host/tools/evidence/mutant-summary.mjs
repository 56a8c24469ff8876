/** The readable part of a report on mutants. The table with a row for each mutant stays in build/evidence/. */

const ABOUT =
  "A *mutant* is a copy of the source code with one rule removed on purpose. It is *caught* if a check fails on it. " +
  "[The checks](../internals/testing.md#mutants) run in turn, so each one sees only the mutants that no earlier " +
  "check has caught.";
const LIMITS =
  "This shows that the checks work, but not how many unknown bugs they would find: most mutants were written " +
  "together with the check that catches them. Mutants that were added after the commit above are not covered. " +
  "The command below lists each mutant with the check that caught it.";
const HEAD = ["| check | mutants tried | caught | median time to catch | longest |", "|---|---|---|---|---|"];
const TOTAL = /^\d+ of \d+/;
const CHECK = /^(.+): (\d+) of the (\d+) .*? (\S+ s) by the median, (\S+ s) at most/;
/** Descriptions of the checks whose names do not explain them. */
const NAMES = new Map([
  ["world", "the simulator of hosts"],
  ["simulator", "the simulator of the core"],
  ["contract", "the scripted scenarios in `tests/contract`"],
  ["tests", "the test files that the mutant names"],
]);

/**
 * @param {string} output that of host/tools/mutants.mjs: a table, an empty line, the total, and a line for each check
 */
export function summarizeMutants(output) {
  const [total = "", ...lines] = (output.trim().split("\n\n").at(-1) ?? "").split("\n");
  const rows = lines.map((line) => {
    const [, check, caught, tried, median, longest] = CHECK.exec(line) ?? [];
    if (check === undefined) throw new Error(`this line does not summarize a check: ${line}`);
    return `| ${NAMES.get(check) ?? check} | ${tried} | ${caught} | ${median} | ${longest} |`;
  });
  return [`**${TOTAL.exec(total)?.[0]} mutants were caught.**`, ABOUT, [...HEAD, ...rows].join("\n"), LIMITS].join(
    "\n\n",
  );
}
